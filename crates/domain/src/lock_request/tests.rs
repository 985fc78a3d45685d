use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::Operation::*;
use super::*;

const REDIS: Endpoint = Endpoint::Redis(1);

#[test]
fn commands_and_scripts_are_read_with_their_key_and_lease() {
    for (text, operation, lease_ms) in [
        ("set job 7 ex 2 nx", Take, Some(2000)),
        ("SETNX job 7", Take, None),
        ("SET job nx XX PX 300", SetExpiry, Some(300)),
        ("UNLINK job", Release, None),
        ("EVAL if ours then redis.call(\"del\", KEYS[1]) return 1 end 1 job 7", Release, None),
        ("EVAL return redis.call('pexpire', KEYS[1], ARGV[2]) 1 job 1 900", SetExpiry, Some(900)),
        ("EVALSHA 5f 1 job 7", PossibleRelease, None),
    ] {
        let expected = LockRequest { kind: LockKind::Key, name: "job".to_owned(), operation, lease_ms };
        assert_eq!(LockRequest::read(REDIS, text), Some(expected), "{text}");
    }
}

#[test]
fn statements_of_one_lock_have_one_name() {
    for (text, name, operation) in [
        ("SELECT pg_try_advisory_lock($1::bigint); -- 77", "77", Take),
        ("BEGIN; select pg_advisory_unlock(77) as freed", "77", Release),
        ("select pg_advisory_lock(1,hashtext($1)) -- job", "1, hashtext(job)", Take),
        ("insert into locks(name, owner) values ($2, $1) -- a, job", "job in locks", Take),
        ("update locks set until = $1 where until <= now() and name = $2 returning 1 -- 9, job", "job in locks", Take),
        ("update locks set locked = true where name='job' and not locked", "job in locks", Take),
        ("update locks set until = now() + '5s' where owner = 'a' and name = 'job'", "job in locks", SetExpiry),
        ("update locks set until = now() where name = 'job'", "job in locks", Release),
        ("update jobs set status=$1 where status=$2 and name=$3 -- running, idle, job", "job in jobs", Take),
        ("update jobs set ended_at = now(), running = $1 where name = 'job' -- f", "job in jobs", Release),
        ("delete from \"locks\" where name = 'job';", "job in locks", Release),
        ("UPDATE shedlock SET lock_until = $1 WHERE name = $2 -- 9, job", "job in shedlock", ReleaseAfterMinimum),
        ("UPDATE shedlock SET lock_until = 9 WHERE name = 'job' AND lock_until > 5", "job in shedlock", SetExpiry),
    ] {
        let read = LockRequest::read(Endpoint::Postgres, text).expect(text);
        assert_eq!((read.name.as_str(), read.operation), (name, operation), "{text}");
    }
}

#[test]
fn other_requests_are_not_guessed_at() {
    for (store, text) in [
        (REDIS, "EVALSHA 5f 1 job 7 2000"),
        (REDIS, "SET job 7 NX GET"),
        (REDIS, "EVAL redis.call('del', KEYS[2]) return 1 end 2 job queue"),
        (Endpoint::Postgres, "delete from locks where name = 'job' and until < now()"),
        (Endpoint::Postgres, "update invoices set paid = true where id = 7"),
        (Endpoint::Postgres, "select id from jobs where pg_try_advisory_lock(id)"),
    ] {
        assert_eq!(LockRequest::read(store, text), None, "{text}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_text_is_read_or_passed_over(
        text in r"(SET|EVAL|update é set|insert into|select pg_advisory_lock\()( where | values | -- | 1 | EX |[$0-9é(),=':; ]){0,30}",
    ) {
        for store in [REDIS, Endpoint::Postgres] {
            prop_assert!(LockRequest::read(store, &text).is_none_or(|read| read.lease_ms.is_none_or(|ms| ms >= 0)));
        }
    }
}
