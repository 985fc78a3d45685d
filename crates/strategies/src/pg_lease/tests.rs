//! The statements of `pg-lease` and its variants, run on the model of the store.

use domain::event::CommandName;
use domain::setup::Clock;

use super::{LeaseStatement, LeaseTables, PgLease};
use crate::testing::*;

/// Drives an attempt by delivering `replies` at the given times. Returns the last statement that the strategy sent.
fn statement(setup: &Setup, variant: Option<&'static str>, token: &str, replies: &[(u64, Reply)]) -> LeaseStatement {
    let mut driver = FakeDriver::<PgLease>::new(setup, variant);
    driver.due_with(Token(token.to_owned()), 0);
    for (now, reply) in replies {
        driver.at(*now).reply(reply.clone());
        driver.entered();
        driver.fire_timer();
    }
    driver.sent.last().unwrap().2.clone()
}

fn acquire(variant: Option<&'static str>, token: &str) -> LeaseStatement {
    statement(&setup(), variant, token, &[])
}

fn renew(variant: Option<&'static str>, token: &str) -> LeaseStatement {
    statement(&Setup { renew: true, ..setup() }, variant, token, &[(2000, granted(1))])
}

fn release(variant: Option<&'static str>, token: &str) -> LeaseStatement {
    statement(&setup(), variant, token, &[(3950, granted(1))])
}

/// Applies each statement to the store model at the given time. Returns how many rows each statement changed.
fn affected_rows(store: &mut LeaseTables, commands: &[(u64, LeaseStatement)]) -> Vec<u64> {
    let affected = |reply| match reply {
        Reply::Rows { affected, .. } => affected,
        other => panic!("{other:?}"),
    };
    commands.iter().map(|(at, statement)| affected(statement.apply(store, At(*at)))).collect()
}

#[test]
fn pg_lease_excludes_renews_expires_and_releases() {
    let mut store = LeaseTables::default();
    let commands = [
        (0, acquire(None, "a")),
        (2999, acquire(None, "b")),
        (2999, renew(None, "b")),
        (2000, renew(None, "a")),
        (4999, release(None, "b")),
        (5000, renew(None, "a")),
        (5000, acquire(None, "b")),
        (5001, release(None, "a")),
        (5002, release(None, "b")),
        (5002, release(None, "b")),
        (5003, acquire(None, "a")),
    ];
    assert_eq!(affected_rows(&mut store, &commands), [1, 0, 0, 1, 0, 0, 1, 0, 1, 0, 1]);
    assert_eq!(store.epochs["s"], 3);
    assert_eq!(store.locks["s"].expires_at, 8003);
}

#[test]
fn replica_clock_takes_a_lock_that_is_still_held() {
    for (setup, variant) in [(setup(), Some("replica-clock")), (Setup { clock: Clock::Replica, ..setup() }, None)] {
        let mut ahead = statement(&setup, variant, "b", &[]);
        assert_eq!(ahead.wire().params.last(), Some(&Param::WallClock));
        ahead.replica_clock_ahead_ms = Some(4000);
        let mut store = LeaseTables::default();
        assert_eq!(affected_rows(&mut store, &[(0, acquire(None, "a")), (100, ahead)]), [1, 1]);
    }
}

#[test]
fn no_owner_check_releases_and_extends_the_lock_of_another() {
    let variant = Some("no-owner-check");
    let mut store = LeaseTables::default();
    let commands =
        [(0, acquire(None, "a")), (10, renew(variant, "b")), (20, release(variant, "b")), (21, acquire(None, "c"))];
    assert_eq!(affected_rows(&mut store, &commands), [1, 1, 1, 1]);
}

#[test]
fn host_token_lets_in_two_processes_on_one_host() {
    let variant = Some("host-token");
    let mut store = LeaseTables::default();
    let commands =
        [(0, acquire(variant, "a")), (10, acquire(variant, "b")), (20, renew(variant, "a")), (30, renew(variant, "b"))];
    assert_eq!(affected_rows(&mut store, &commands), [1, 1, 1, 1]);
    assert_eq!(store.locks["s"].token, Some(Token("host-a".to_owned())));
    let stranger = acquire(None, "c");
    assert_eq!(affected_rows(&mut store, &[(40, stranger)]), [0], "another token is refused");
}

#[test]
fn timeout_as_granted_enters_without_knowing() {
    let mut driver = FakeDriver::<PgLease>::new(&setup(), Some("timeout-as-granted"));
    driver.due();
    assert_eq!(short(&driver.at(1200).reply(Reply::Unknown)), ["discard", "enter until 3950"]);
}

#[test]
fn leads_on_ignores_its_deadline_and_failed_renewals() {
    let mut driver = FakeDriver::<PgLease>::new(&Setup { renew: true, ..setup() }, Some("leads-on"));
    driver.due();
    assert_eq!(short(&driver.reply(granted(1))), ["enter until ever"]);
    driver.entered();
    driver.at(2000).fire_timer();
    assert_eq!(short(&driver.at(2200).reply(Reply::Unknown)), ["discard"]);
    assert_eq!(short(&driver.at(9000).fire_timer()), ["send renew again"]);
    assert!(driver.reply(rows(0)).is_empty());
    assert_eq!(driver.strategy.state(), "working");
    assert_eq!(short(&driver.work_ended(WorkEnd::Done)), ["effect until ever"]);
}

/// Each SQL text must have one placeholder per parameter, numbered from `$1` without gaps and cast to a type.
#[test]
fn every_sql_text_matches_its_parameters() {
    let variants = PgLease::info().variants.iter().map(|variant| Some(variant.name)).chain([None]);
    for variant in variants {
        for clock in [Clock::Store, Clock::Replica] {
            let plain = Setup { clock, ..setup() };
            let renewing = Setup { renew: true, ..plain.clone() };
            let asks = [
                statement(&plain, variant, "a", &[]),
                statement(&renewing, variant, "a", &[(2000, granted(1))]),
                statement(&plain, variant, "a", &[(1001, Reply::Unknown), (1002, rows(0)), (1003, rows(1))]),
            ];
            let prepared = PgLease::new(&plain, variant, "host-a").sessions().remove(0).prepare;
            for statement in asks {
                let wire = statement.wire();
                assert!(prepared.contains(&wire.text), "{variant:?}: {} was not prepared", wire.name);
                for n in 1..=wire.params.len() {
                    let typed = ["text", "bigint", "timestamptz"].map(|of| format!("${n}::{of}"));
                    let shown = format!("${n}");
                    assert!(
                        wire.text.contains(&shown),
                        "{variant:?} {clock:?}: {} lacks ${n}:\n{}",
                        wire.name,
                        wire.text
                    );
                    assert!(typed.iter().any(|one| wire.text.contains(one)), "{shown} has no type: {}", wire.text);
                }
                assert!(!wire.text.contains(&format!("${}", wire.params.len() + 1)), "{variant:?}: {}", wire.text);
                assert_eq!(wire.text.contains("clock_timestamp()"), statement.replica_clock_ahead_ms.is_none());
            }
        }
    }
}

#[test]
fn pages_show_the_sql_that_is_sent() {
    let info = PgLease::info();
    for variant in info.variants.iter().map(Some).chain([None]) {
        let prepared = PgLease::new(&setup(), variant.map(|variant| variant.name), "h").sessions().remove(0).prepare;
        let shown: Vec<_> = [CommandName::Acquire, CommandName::Renew, CommandName::Release]
            .map(|name| info.command(variant, name).unwrap())
            .to_vec();
        assert_eq!(prepared, shown, "{variant:?}");
    }
}
