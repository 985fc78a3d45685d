//! The test cases of the exercise `fence`. An epoch is a fencing token: a number that grows with each grant of a lock.

use std::collections::BTreeMap;

use crate::homework::conditions::{Condition, MANY_ROWS, both_before_write, look_alike_names};
use crate::homework::test_case::{Arg, CaseStep, Random, Replica, TestCase, grader, learner};
use crate::homework::trace::with_note;

const RANDOM_CASE_COUNT: u64 = 40;
/// The number of grants and writes in a randomly generated test case.
const RANDOM_CASE_STEPS: usize = 40;

/// Grants the lock to `holder` by writing the lock's row directly.
fn grant(lock: &str, epoch: i64, holder: &str) -> CaseStep {
    let sql = format!(
        "insert into lock (name, epoch, token, holder, expires_at) \
         values ('{lock}', {epoch}, '{holder}-{epoch}', '{holder}', clock_timestamp() + interval '1 min') \
         on conflict (name) do update set epoch = excluded.epoch, token = excluded.token, holder = excluded.holder, \
         expires_at = excluded.expires_at"
    );
    CaseStep::Sql(with_note(&sql, &format!("gives {holder} the lock “{lock}”, with fencing token {epoch}")))
}

/// The grader takes over the lock on behalf of replica `replica`.
fn take_over(replica: Replica) -> CaseStep {
    let sql = format!(
        "update lock set epoch = epoch + 1, holder = '{replica}', token = '{replica}-' || (epoch + 1), \
         expires_at = clock_timestamp() + interval '1 min' where name = 'settle'"
    );
    CaseStep::SendGraderSql(replica, with_note(&sql, "takes the lock over, with the next fencing token"))
}

fn args(lock: &str, slot: &str, epoch: i64, replica: &str) -> Vec<Arg> {
    let cents = 1200 + slot.len() as i64;
    vec![Arg::text(lock), Arg::text(slot), Arg::Int(epoch), Arg::Int(cents), Arg::text(replica)]
}

fn write(replica: Replica, slot: &str, epoch: i64) -> CaseStep {
    CaseStep::Submit(replica, args("settle", slot, epoch, replica))
}

pub fn test_cases() -> Vec<TestCase> {
    let mut cases = vec![
        TestCase::new("1", "the current holder writes", vec![grant("settle", 1, "A"), write("A", "s1", 1)]),
        TestCase::new(
            "2",
            "the current holder writes twice",
            vec![grant("settle", 1, "A"), write("A", "s1", 1), write("A", "s2", 1)],
        )
        .with_condition(Condition::Repeated),
        TestCase::new(
            "3",
            "A's late write arrives after B, the newer holder, has written",
            vec![grant("settle", 1, "A"), grant("settle", 2, "B"), write("B", "s1", 2), write("A", "s2", 1)],
        ),
        TestCase::new(
            "4",
            "A's late write arrives after B's takeover and before B's first write",
            vec![grant("settle", 1, "A"), grant("settle", 2, "B"), write("A", "s1", 1), write("B", "s2", 2)],
        ),
        TestCase::new(
            "5",
            "A's lease expired hours ago, and there is no newer holder",
            vec![grant("settle", 1, "A"), CaseStep::Elapse(24 * 3_600_000), write("A", "s1", 1)],
        ),
        TestCase::new(
            "6",
            "A acquires the lock twice, then writes with the older fencing token",
            vec![grant("settle", 1, "A"), grant("settle", 3, "A"), write("A", "s1", 1), write("A", "s2", 3)],
        )
        .with_condition(Condition::SameReplica),
        TestCase::new(
            "7",
            "fencing tokens of different locks are independent",
            vec![
                grant("settle", 5, "A"),
                grant("dispatch", 2, "B"),
                write("A", "s1", 2),
                write("A", "s2", 5),
                CaseStep::Submit("B", args("dispatch", "s3", 2, "B")),
                grant("d_spatch", 9, "C"),
                CaseStep::Submit("C", args("d_spatch", "s4", 2, "C")),
            ],
        )
        .with_condition(Condition::OtherLocks),
        TestCase::new(
            "7-2",
            "two different locks use the same tick name",
            vec![
                grant("settle", 5, "A"),
                grant("dispatch", 2, "B"),
                write("A", "s1", 5),
                CaseStep::Submit("B", args("dispatch", "s1", 2, "B")),
                CaseStep::Submit("B", args("dispatch", "s2", 2, "B")),
                write("A", "s2", 5),
            ],
        )
        .with_condition(Condition::OtherLocks),
        TestCase::new(
            "8",
            "A writes with a fencing token that nobody ever got",
            vec![grant("settle", 2, "A"), write("A", "s1", 7)],
        ),
        TestCase::new(
            "8-2",
            "A writes with fencing tokens 2^53 and 2^53 + 1, which are equal as floats",
            vec![grant("settle", (1 << 53) + 1, "A"), write("A", "s1", 1 << 53), write("A", "s2", (1 << 53) + 1)],
        )
        .with_condition(Condition::LookAlikeTokens),
        TestCase::new("9", "a lock that nobody ever took", vec![write("A", "s1", 1)]),
        TestCase::new(
            "10",
            "B takes over before A's write is committed",
            vec![
                grant("settle", 1, "A"),
                CaseStep::Begin(learner("A")),
                write("A", "s1", 1),
                take_over("B"),
                CaseStep::WaitUntilDoneOrBlocked(grader("B")),
                CaseStep::Commit(learner("A")),
                CaseStep::ReadReply(grader("B")),
                write("A", "s2", 1),
                write("B", "s3", 2),
            ],
        )
        .with_condition(Condition::RivalAfterRead),
    ];
    let during_takeover = |name: &str, title: &str, end: CaseStep| {
        let steps = vec![
            grant("settle", 1, "A"),
            CaseStep::Begin(grader("B")),
            take_over("B"),
            CaseStep::ReadReply(grader("B")),
            CaseStep::Send("A", args("settle", "s1", 1, "A"), None),
            CaseStep::WaitUntilDoneOrBlocked(learner("A")),
            end,
            CaseStep::ReadReply(learner("A")),
        ];
        TestCase::new(name, title, steps)
    };
    cases.extend([
        during_takeover("11-1", "A writes during B's takeover, and B then commits", CaseStep::Commit(grader("B")))
            .with_condition(Condition::RivalUncommitted),
        during_takeover("11-2", "A writes during B's takeover, and B then rolls back", CaseStep::Rollback(grader("B")))
            .with_condition(Condition::RivalUncommitted),
        TestCase::new(
            "12",
            "the lock holder sends two writes concurrently",
            vec![
                grant("settle", 1, "A"),
                CaseStep::Begin(learner("A")),
                write("A", "s1", 1),
                CaseStep::Send("C", args("settle", "s2", 1, "A"), None),
                CaseStep::WaitUntilDoneOrBlocked(learner("C")),
                CaseStep::Commit(learner("A")),
                CaseStep::ReadReply(learner("C")),
            ],
        )
        .with_condition(Condition::RivalAfterRead),
        TestCase::new(
            "12-2",
            "two writes of the holder have both checked the lock before either is inserted",
            [
                vec![grant("settle", 1, "A")],
                both_before_write(("A", args("settle", "s1", 1, "A")), ("C", args("settle", "s2", 1, "A"))),
            ]
            .concat(),
        )
        .with_condition(Condition::BothBeforeWrite),
        TestCase::new(
            "13",
            "locks with similar names",
            vec![
                grant("settle", 5, "A"),
                grant("SETTLE", 6, "A"),
                grant("settle ", 7, "A"),
                grant("settle-2", 8, "A"),
                grant("set", 9, "A"),
                write("A", "s1", 6),
                write("A", "s2", 7),
                write("A", "s3", 8),
                write("A", "s4", 9),
                write("A", "s5", 5),
                CaseStep::Submit("A", args("s_t%", "s6", 5, "A")),
            ],
        )
        .with_condition(Condition::LookAlikeNames),
        look_alike_locks(),
        many_locks(),
    ]);
    cases.extend((1..=RANDOM_CASE_COUNT).map(random_series));
    cases
}

fn many_locks() -> TestCase {
    let sql =
        format!("insert into lock select 'job-' || n, n, 'A-' || n, 'A', now() from generate_series(1, {MANY_ROWS}) n");
    let lock = Arg::Text(format!("job-{MANY_ROWS}"));
    let args = vec![lock, Arg::text("s1"), Arg::Int(MANY_ROWS), Arg::Int((1 << 53) + 1), Arg::text("A")];
    let steps =
        vec![CaseStep::Sql(with_note(&sql, &format!("gives A {MANY_ROWS} locks"))), CaseStep::Submit("A", args)];
    TestCase::new("14", "two thousand locks, and a very large amount", steps).with_condition(Condition::ManyRows)
}

/// Each lock has another epoch, so a statement that looks at the wrong lock rejects a current write.
fn look_alike_locks() -> TestCase {
    let names = look_alike_names();
    let locks = || (1..).zip(&names);
    let grants = locks().map(|(epoch, name)| grant(name, epoch, "A"));
    let writes = locks().map(|(epoch, name)| CaseStep::Submit("A", args(name, &format!(" Slot-{epoch} "), epoch, "A")));
    TestCase::new(
        "13-2",
        "A writes under several locks whose names differ only a little",
        grants.chain(writes).collect(),
    )
    .with_condition(Condition::LookAlikeNames)
}

/// Generates random grants and writes on three locks. Some writes carry a stale epoch, or one that was never granted. A
/// granted epoch is only used by its holder. Slots are numbered per lock.
fn random_series(seed: u64) -> TestCase {
    const LOCKS: [&str; 3] = ["settle", "dispatch", "digest"];
    const REPLICAS: [Replica; 3] = ["A", "B", "C"];
    let mut random = Random::from_seed(seed);
    let (mut epochs, mut slots, mut holders) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    let steps = (0..RANDOM_CASE_STEPS).map(|_| {
        let (lock, replica) = (random.choose(&LOCKS), random.choose(&REPLICAS));
        let epoch = epochs.entry(lock).or_insert(0);
        if random.percent(30) {
            *epoch += random.between(1, 3);
            holders.insert((lock, *epoch), replica);
            return grant(lock, *epoch, replica);
        }
        let used_epoch = if random.percent(60) { *epoch } else { (*epoch + random.between(-3, 2)).max(0) };
        let writer = holders.get(&(lock, used_epoch)).copied().unwrap_or(replica);
        let slot = slots.entry(lock).or_insert(0);
        *slot += 1;
        CaseStep::Submit(writer, args(lock, &format!("slot-{slot}"), used_epoch, writer))
    });
    TestCase::random(seed, steps.collect())
}
