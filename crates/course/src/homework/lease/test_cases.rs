//! The test cases of the exercise `lease`. An epoch is a fencing token: a number that grows with each grant of a lock.

use crate::homework::conditions::{
    Call, Condition, MANY_ROWS, NEAR_LIMIT_MS, UNEVEN_DURATIONS_MS, ZONES, ZONES_AT_END_OF_SUMMER, both_before_write,
    in_zones, look_alike_names, rival_uncommitted,
};
use crate::homework::sql::{AFTER_READ_GATE, install_after_read_gate};
use crate::homework::test_case::{Arg, CaseStep, Random, Replica, TestCase, learner};
use crate::homework::timing_window::align_to_tenth;
use crate::homework::trace::with_note;

const RANDOM_CASE_COUNT: u64 = 15;
/// The number of lock requests in a randomly generated test case.
const RANDOM_CASE_STEPS: usize = 25;
/// The lease duration that most test cases use, in milliseconds.
const LEASE_MS: i64 = 30_000;

fn args(lock: &str, holder: &str, request_number: usize, lease_ms: i64, clock_ahead_ms: i64) -> Vec<Arg> {
    let token = format!("{:08x}", (request_number as u64 + 1).wrapping_mul(2_654_435_761) as u32);
    vec![Arg::text(lock), Arg::text(holder), Arg::Text(token), Arg::Int(lease_ms), Arg::Clock(clock_ahead_ms)]
}

fn call(replica: Replica, number: usize) -> Call {
    (replica, args("settle", replica, number, LEASE_MS, 0))
}

/// The replica asks for the lock `settle` and waits for the answer.
fn take(replica: Replica, number: usize, lease_ms: i64) -> CaseStep {
    CaseStep::Submit(replica, args("settle", replica, number, lease_ms, 0))
}

/// Like [`take`], but does not wait for the answer.
fn send_take(replica: Replica, number: usize) -> CaseStep {
    CaseStep::Send(replica, args("settle", replica, number, LEASE_MS, 0), None)
}

/// Inserts a lease that expires in `ttl_ms`, which may be negative.
fn insert_lease(lock: &str, epoch: i64, ttl_ms: i64) -> CaseStep {
    let sql = format!(
        "insert into lease values ('{lock}', 'Z', 'before', {epoch}, clock_timestamp() + {ttl_ms} * interval '1 ms')"
    );
    CaseStep::Sql(with_note(&sql, &format!("gives Z the lease “{lock}”, with fencing token {epoch}")))
}

/// B takes over an expired lease, and then takes a lock that has no row.
fn with_wrong_clock(name: &str, title: &str, ahead_ms: i64) -> TestCase {
    let take = |lock, number| CaseStep::Submit("B", args(lock, "B", number, LEASE_MS, ahead_ms));
    let steps = vec![insert_lease("settle", 7, -1000), take("settle", 1), take("dispatch", 2)];
    TestCase::new(name, title, steps).with_condition(Condition::WrongClock)
}

pub fn test_cases() -> Vec<TestCase> {
    let mut cases = vec![
        TestCase::new("1", "the lock was never taken", vec![align_to_tenth(), take("A", 1, LEASE_MS)]),
        TestCase::new(
            "2",
            "replicas ask for locks that are still held; two of these locks expire in 600 ms and 1.5 s",
            vec![
                take("A", 1, LEASE_MS),
                take("B", 2, LEASE_MS),
                take("A", 3, LEASE_MS),
                align_to_tenth(),
                insert_lease("dispatch", 7, 600),
                CaseStep::Submit("B", args("dispatch", "B", 4, LEASE_MS, 0)),
                insert_lease("digest", 7, 1500),
                CaseStep::Submit("B", args("digest", "B", 5, LEASE_MS, 0)),
            ],
        ),
        TestCase::new(
            "2-2",
            "B asks shortly before the lease ends",
            vec![align_to_tenth(), insert_lease("settle", 7, NEAR_LIMIT_MS), take("B", 1, LEASE_MS)],
        )
        .with_condition(Condition::UnevenTimes),
        TestCase::new(
            "2b",
            "leases of 500, 1500, 90 000 and 1 ms",
            [500, 1500, 90_000, 1]
                .into_iter()
                .enumerate()
                .map(|(number, ms)| CaseStep::Submit("A", args(&format!("lock-{number}"), "A", number, ms, 0)))
                .collect(),
        )
        .with_condition(Condition::UnevenTimes),
        TestCase::new(
            "3",
            "A takes over two expired leases with fencing token 7: one expired 1 s ago, the other 1 ms ago",
            vec![
                align_to_tenth(),
                insert_lease("settle", 7, -1000),
                take("A", 1, LEASE_MS),
                insert_lease("dispatch", 7, -1),
                CaseStep::Submit("A", args("dispatch", "A", 2, LEASE_MS, 0)),
            ],
        ),
        TestCase::new(
            "4",
            "an expired row with fencing token 2^53 + 1",
            vec![insert_lease("settle", (1 << 53) + 1, -1000), take("A", 1, LEASE_MS)],
        ),
        TestCase::new(
            "5",
            "A holds the lock, and B's clock is ahead by more than the lease",
            vec![take("A", 1, LEASE_MS), CaseStep::Submit("B", args("settle", "B", 2, LEASE_MS, LEASE_MS + 1500))],
        )
        .with_condition(Condition::WrongClock),
        TestCase::new(
            "6",
            "A's clock is an hour behind",
            vec![CaseStep::Submit("A", args("settle", "A", 1, LEASE_MS, -3_600_000)), take("B", 2, LEASE_MS)],
        )
        .with_condition(Condition::WrongClock),
        with_wrong_clock("6-2", "B's clock is an hour behind, and the lease has expired", -3_600_000),
        with_wrong_clock("6-3", "B's clock is an hour ahead, and the lease has expired", 3_600_000),
        TestCase::new(
            "7",
            "A acquires a lease long after A's transaction began",
            vec![CaseStep::Begin(learner("A")), CaseStep::Wait(150), take("A", 1, 100), CaseStep::Commit(learner("A"))],
        )
        .with_condition(Condition::OldTransaction),
        TestCase::new(
            "8",
            "the previous lease expires after A's transaction began",
            vec![
                // Begin the transaction before inserting the lease. This guarantees that the lease expires after the
                // transaction began, even on a busy machine.
                CaseStep::Begin(learner("A")),
                insert_lease("settle", 7, 80),
                CaseStep::Wait(130),
                take("A", 1, LEASE_MS),
                CaseStep::Commit(learner("A")),
            ],
        )
        .with_condition(Condition::OldTransaction),
        time_zone_case("9", "sessions in three time zones", ZONES).with_condition(Condition::TimeZones),
        time_zone_case(
            "10",
            "daylight saving time is about to end in A's time zone, and has just ended in B's",
            ZONES_AT_END_OF_SUMMER,
        )
        .with_condition(Condition::EndOfSummerTime),
    ];
    let during_take = |name: &str, title: &str, begin: Option<CaseStep>, end: CaseStep| {
        let steps = [rival_uncommitted(call("A", 1), call("B", 2), end), vec![take("C", 3, LEASE_MS)]].concat();
        TestCase::new(name, title, begin.into_iter().chain(steps).collect())
    };
    let (commit, rollback) = (CaseStep::Commit(learner("A")), CaseStep::Rollback(learner("A")));
    cases.extend([
        during_take(
            "11-1",
            "A takes a lock that has no row yet, and B asks for it before A commits",
            None,
            commit.clone(),
        )
        .with_condition(Condition::RivalUncommitted),
        during_take("11-2", "A takes a new lock, B asks for it, and A rolls back", None, rollback.clone())
            .with_condition(Condition::RivalUncommitted),
        during_take(
            "12-1",
            "A takes over an expired lease, and B asks for it before A commits",
            Some(insert_lease("settle", 7, -1000)),
            commit,
        )
        .with_condition(Condition::RivalUncommitted),
        during_take(
            "12-2",
            "A takes over an expired lease, B tries to acquire it, and A rolls back",
            Some(insert_lease("settle", 7, -1000)),
            rollback,
        )
        .with_condition(Condition::RivalUncommitted),
        TestCase::new(
            "13",
            "B waits for A's transaction, and A's lease expires before A commits",
            vec![
                insert_lease("settle", 7, -1000),
                CaseStep::Begin(learner("A")),
                take("A", 1, 150),
                send_take("B", 2),
                CaseStep::WaitUntilDoneOrBlocked(learner("B")),
                CaseStep::Wait(250),
                CaseStep::Commit(learner("A")),
                CaseStep::ReadReply(learner("B")),
                take("C", 3, LEASE_MS),
            ],
        )
        .with_condition(Condition::RivalUncommitted),
        TestCase::new(
            "14",
            "two replicas with the same name ask for the lock",
            vec![
                CaseStep::Submit("A", args("settle", "node-1", 1, LEASE_MS, 0)),
                CaseStep::Submit("B", args("settle", "node-1", 2, LEASE_MS, 0)),
            ],
        ),
        TestCase::new(
            "14-2",
            "A asks for the same lock twice in one transaction",
            vec![
                CaseStep::Begin(learner("A")),
                take("A", 1, LEASE_MS),
                take("A", 2, LEASE_MS),
                CaseStep::Commit(learner("A")),
            ],
        ),
        TestCase::new(
            "14-3",
            "the replica's name and its token have capitals and spaces",
            vec![CaseStep::Submit(
                "A",
                vec![
                    Arg::text("settle"),
                    Arg::text(" Node-a "),
                    Arg::text(" 7F-3a "),
                    Arg::Int(LEASE_MS),
                    Arg::Clock(0),
                ],
            )],
        ),
        TestCase::new(
            "15",
            "the table has other locks, both held and expired",
            vec![
                insert_lease("dispatch", 3, 60_000),
                insert_lease("digest", 5, -60_000),
                insert_lease("SETTLE", 9, -60_000),
                take("A", 1, LEASE_MS),
                CaseStep::Submit("B", args("dispatch", "B", 2, LEASE_MS, 0)),
                CaseStep::Submit("B", args("digest", "B", 3, LEASE_MS, 0)),
            ],
        )
        .with_condition(Condition::OtherLocks),
        TestCase::new(
            "15-2",
            "locks with similar names",
            vec![
                insert_lease("settle ", 3, -60_000),
                insert_lease("settle-2", 3, -60_000),
                insert_lease("set", 3, -60_000),
                take("A", 1, LEASE_MS),
                CaseStep::Submit("B", args("s_t%", "B", 2, LEASE_MS, 0)),
            ],
        )
        .with_condition(Condition::OtherLocks),
        TestCase::new(
            "15-3",
            "A takes several locks whose names differ only a little",
            (1..)
                .zip(&look_alike_names())
                .map(|(n, name)| CaseStep::Submit("A", args(name, "A", n, LEASE_MS, 0)))
                .collect(),
        )
        .with_condition(Condition::LookAlikeNames),
        TestCase::new(
            "16",
            "B reads an expired lease, and A asks for the lock before B updates the row",
            vec![
                insert_lease("settle", 7, -1000),
                install_after_read_gate("lease"),
                CaseStep::Send("B", args("settle", "B", 1, LEASE_MS, 0), Some(AFTER_READ_GATE)),
                // If B's statement has locked the row already, A waits for it.
                send_take("A", 2),
                CaseStep::WaitUntilDoneOrBlocked(learner("A")),
                CaseStep::OpenGate("B"),
                CaseStep::ReadReply(learner("A")),
                CaseStep::ReadReply(learner("B")),
                take("C", 3, LEASE_MS),
            ],
        )
        .with_condition(Condition::RivalAfterRead),
    ]);
    cases.extend(shared_condition_cases());
    cases.extend((1..=RANDOM_CASE_COUNT).map(random_series));
    cases
}

fn shared_condition_cases() -> [TestCase; 3] {
    let both_read_steps = [vec![insert_lease("settle", 7, -1000)], both_before_write(call("A", 1), call("B", 2))];
    let uneven_lease_steps =
        (1..).zip(UNEVEN_DURATIONS_MS).flat_map(|(number, ms)| [take("A", number, ms), CaseStep::Elapse(4 * LEASE_MS)]);
    let sql = format!(
        "insert into lease select 'job-' || n, 'Z', 'before', n, now() - interval '1 s' from generate_series(1, {MANY_ROWS}) n"
    );
    let many_locks_steps = vec![
        CaseStep::Sql(with_note(&sql, &format!("adds {MANY_ROWS} expired leases"))),
        CaseStep::Submit("A", args(&format!("job-{MANY_ROWS}"), "A", 1, LEASE_MS, 0)),
    ];
    [
        TestCase::new("16-2", "A and B have both read an expired lease before either writes", both_read_steps.concat())
            .with_condition(Condition::BothBeforeWrite),
        TestCase::new("17", "A takes its own expired lease again, for up to a month", uneven_lease_steps.collect())
            .with_condition(Condition::UnevenTimes),
        TestCase::new("18", "two thousand locks", many_locks_steps).with_condition(Condition::ManyRows),
    ]
}

/// Builds a test case in which three replicas in different time zones take the lock in turn. In each round, a second
/// replica asks for the lock while the lease is valid, and again after it has expired.
fn time_zone_case(name: &str, title: &str, zones: [&str; 3]) -> TestCase {
    const REPLICAS: [Replica; 3] = ["A", "B", "C"];
    let mut steps = in_zones(&zones, Vec::new());
    let mut number = 0;
    let mut take_next = |steps: &mut Vec<CaseStep>, replica: Replica| {
        number += 1;
        steps.push(take(replica, number, LEASE_MS));
    };
    for holder in 0..3 {
        for next in [1, 2] {
            let (first, second) = (REPLICAS[holder], REPLICAS[(holder + next) % 3]);
            take_next(&mut steps, first);
            take_next(&mut steps, second);
            steps.push(CaseStep::Elapse(LEASE_MS + 1000));
            take_next(&mut steps, second);
            steps.push(CaseStep::Elapse(LEASE_MS + 1000));
        }
    }
    TestCase::new(name, title, steps)
}

/// Builds a test case in which three replicas acquire locks at random while leases expire. Some requests run in a
/// transaction that began earlier.
fn random_series(seed: u64) -> TestCase {
    const LOCKS: [&str; 3] = ["settle", "dispatch", "digest"];
    const REPLICAS: [Replica; 3] = ["A", "B", "C"];
    let mut random = Random::from_seed(seed);
    let mut steps = vec![CaseStep::Set(learner("B"), "TimeZone", "America/New_York".to_owned())];
    for number in 0..RANDOM_CASE_STEPS {
        let (lock, replica) = (random.choose(&LOCKS), random.choose(&REPLICAS));
        let args = args(lock, replica, number, random.between(1, 500), random.between(-5000, 5000));
        let in_transaction = random.percent(30);
        if in_transaction {
            steps.push(CaseStep::Begin(learner(replica)));
        }
        if random.percent(25) {
            steps.push(CaseStep::Wait(random.between(1, 4) as u64));
        }
        steps.push(CaseStep::Submit(replica, args));
        if in_transaction {
            steps.push(if random.percent(80) {
                CaseStep::Commit(learner(replica))
            } else {
                CaseStep::Rollback(learner(replica))
            });
        }
        if random.percent(40) {
            steps.push(CaseStep::Elapse(random.between(1, 400)));
        }
    }
    TestCase::random(seed, steps)
}
