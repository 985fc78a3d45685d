//! The test cases of the exercise `rescue`.

use crate::homework::conditions::{
    Condition, LOOK_ALIKE_NUMBERS, MANY_ROWS, NEAR_LIMIT_MS, UNEVEN_DURATIONS_MS, ZONES, ZONES_AT_END_OF_SUMMER,
    both_before_write, in_zones, rival_after_read,
};
use crate::homework::test_case::{Arg, CaseStep, Random, Replica, TestCase, grader, learner};
use crate::homework::timing_window::align_to_tenth;
use crate::homework::trace::with_note;

const MINUTE_MS: i64 = 60_000;
/// A worker counts as dead if its last heartbeat is older than this.
const SILENCE_LIMIT_MINUTES: i64 = 4;
const RANDOM_CASE_COUNT: u64 = 10;
const HEARTBEAT_SQL: &str = "update slot set heartbeat_at = clock_timestamp() where id = 1 returning id";
const FINISH_SQL: &str = "update slot set state = 'done' where id = 1";
const RENAME_WORKER_SQL: &str = "update slot set claimed_by = 'B (offline)' where id = 1";

/// Adds a slot that worker B claimed an hour ago. B's last heartbeat was `silent_minutes` minutes ago.
fn insert_slot(id: i64, state: &str, silent_minutes: i64) -> CaseStep {
    let sql = format!(
        "insert into slot values ({id}, '{state}', 'B', 'token-{id}', clock_timestamp() - interval '1 hour', \
         clock_timestamp() - interval '{silent_minutes} min')"
    );
    CaseStep::Sql(with_note(
        &sql,
        &format!("adds tick {id} ({state}), whose worker B has been silent for {silent_minutes} min"),
    ))
}

fn args(limit_minutes: i64, clock_ahead_minutes: i64) -> Vec<Arg> {
    vec![Arg::Int(limit_minutes * MINUTE_MS), Arg::Clock(clock_ahead_minutes * MINUTE_MS)]
}

fn rescue() -> CaseStep {
    CaseStep::Submit("A", args(SILENCE_LIMIT_MINUTES, 0))
}

fn rescue_without_waiting(replica: Replica) -> Vec<CaseStep> {
    vec![
        CaseStep::Send(replica, args(SILENCE_LIMIT_MINUTES, 0), None),
        CaseStep::WaitUntilDoneOrBlocked(learner(replica)),
        CaseStep::ReadReply(learner(replica)),
    ]
}

pub(super) fn test_cases() -> Vec<TestCase> {
    let (dead_claim, live_claim) = (
        |id| insert_slot(id, "claimed", SILENCE_LIMIT_MINUTES + 1),
        |id| insert_slot(id, "claimed", SILENCE_LIMIT_MINUTES - 1),
    );
    let with_clock = |ahead_minutes| {
        vec![dead_claim(1), live_claim(2), CaseStep::Submit("A", args(SILENCE_LIMIT_MINUTES, ahead_minutes))]
    };
    let worker = grader("B");
    let open_heartbeat = |end| {
        let start = vec![
            dead_claim(1),
            dead_claim(2),
            CaseStep::Begin(worker),
            CaseStep::SendGraderSql("B", with_note(HEARTBEAT_SQL, "sends a heartbeat for tick 1")),
            CaseStep::ReadReply(worker),
        ];
        [start, rescue_without_waiting("A"), vec![end, rescue()]].concat()
    };
    let two_rescuers = [
        vec![dead_claim(1), CaseStep::Begin(learner("A")), rescue(), dead_claim(2)],
        rescue_without_waiting("C"),
        vec![CaseStep::Commit(learner("A"))],
    ];
    let call = |replica| (replica, args(SILENCE_LIMIT_MINUTES, 0));
    let after_read = |sql, note| {
        [vec![dead_claim(1)], rival_after_read("slot", call("A"), vec![CaseStep::Sql(with_note(sql, note))])].concat()
    };
    let rescue_in = |zones: &[&str]| {
        in_zones(
            zones,
            vec![
                dead_claim(1),
                live_claim(2),
                rescue(),
                dead_claim(3),
                CaseStep::Submit("B", args(SILENCE_LIMIT_MINUTES, 0)),
            ],
        )
    };
    let large_ids = LOOK_ALIKE_NUMBERS.into_iter().flat_map(|[first, second]| [dead_claim(first), live_claim(second)]);
    let mut cases = vec![
        TestCase::new("1", "a worker has died", vec![dead_claim(1), rescue()]),
        TestCase::new("2", "a worker is slow, but sends heartbeats", vec![live_claim(1), rescue()]),
        TestCase::new("3", "a tick was finished long ago", vec![insert_slot(1, "done", 31), rescue()]),
        TestCase::new(
            "4",
            "several dead claims, rescued twice",
            vec![dead_claim(1), live_claim(2), dead_claim(3), rescue(), rescue()],
        ),
        TestCase::new("5", "the replica that runs your statement has a clock that is 10 minutes ahead", with_clock(10))
            .with_condition(Condition::WrongClock),
        TestCase::new(
            "5-2",
            "the replica that runs your statement has a clock that is 10 minutes behind",
            with_clock(-10),
        )
        .with_condition(Condition::WrongClock),
        TestCase::new("6", "a heartbeat is not committed yet", open_heartbeat(CaseStep::Commit(worker)))
            .with_condition(Condition::RivalUncommitted),
        TestCase::new("6-2", "a worker dies during a heartbeat", open_heartbeat(CaseStep::Rollback(worker)))
            .with_condition(Condition::RivalUncommitted),
        TestCase::new("7", "two replicas rescue abandoned ticks at the same time", two_rescuers.concat())
            .with_condition(Condition::RivalUncommitted),
        TestCase::new(
            "7-2",
            "two replicas have both picked the dead claim before either writes",
            [vec![dead_claim(1)], both_before_write(call("A"), call("C"))].concat(),
        )
        .with_condition(Condition::BothBeforeWrite),
        TestCase::new(
            "8",
            "a heartbeat arrives while your statement runs",
            after_read(HEARTBEAT_SQL, "sends a heartbeat for tick 1"),
        )
        .with_condition(Condition::RivalAfterRead),
        TestCase::new(
            "8-2",
            "the worker finishes while your statement runs",
            after_read(FINISH_SQL, "marks tick 1 as done"),
        )
        .with_condition(Condition::RivalAfterRead),
        TestCase::new(
            "9",
            "a dead claim's row is edited while your statement runs",
            after_read(RENAME_WORKER_SQL, "renames the worker of tick 1"),
        )
        .with_condition(Condition::RowRewritten),
        TestCase::new("10", "sessions in New York and Tokyo", rescue_in(&ZONES[..2]))
            .with_condition(Condition::TimeZones),
        TestCase::new(
            "10-2",
            "daylight saving time is about to end for A, and has just ended for B",
            rescue_in(&ZONES_AT_END_OF_SUMMER[..2]),
        )
        .with_condition(Condition::EndOfSummerTime),
    ];
    cases.extend((1..).zip(UNEVEN_DURATIONS_MS).map(near_limit_case));
    cases.push(many_dead_claims_case());
    let steps = large_ids.chain([rescue()]).collect();
    cases.push(
        TestCase::new("12-2", "large ids that differ only at one end", steps).with_condition(Condition::LookAlikeNames),
    );
    cases.extend((1..=RANDOM_CASE_COUNT).map(random_series));
    cases
}

fn near_limit_case((number, limit_ms): (u8, i64)) -> TestCase {
    let dead_ms = limit_ms + 5;
    let alive_ms = limit_ms - NEAR_LIMIT_MS;
    let sql = format!(
        "insert into slot select id, 'claimed', 'B', 'token-' || id, now() - interval '1 year', \
         clock_timestamp() - ms * interval '1 ms' from (values (1, {dead_ms}), (2, {alive_ms})) as silent (id, ms)"
    );
    let steps = vec![
        align_to_tenth(),
        CaseStep::Sql(with_note(&sql, &format!("adds tick 1, silent for {dead_ms} ms, and tick 2, for {alive_ms} ms"))),
        CaseStep::Submit("A", vec![Arg::Int(limit_ms), Arg::Clock(0)]),
    ];
    let title = format!("heartbeats close to each side of a limit of {limit_ms} ms");
    let condition = if i32::try_from(limit_ms).is_ok() { Condition::UnevenTimes } else { Condition::LongTime };
    TestCase::new(format!("11-{number}"), title, steps).with_condition(condition)
}

fn many_dead_claims_case() -> TestCase {
    let sql = format!(
        "insert into slot select n, 'claimed', 'B', 'token-' || n, now() - interval '1 year', \
         now() - n * interval '1 hour' from generate_series(1, {MANY_ROWS}) n; analyze slot"
    );
    let steps = vec![CaseStep::Sql(with_note(&sql, &format!("adds {MANY_ROWS} dead claims"))), rescue()];
    TestCase::new("12", "two thousand dead claims", steps).with_condition(Condition::ManyRows)
}

fn random_series(seed: u64) -> TestCase {
    let mut random = Random::from_seed(seed);
    let steps = (1..=15).map(|id| {
        let minutes = 2 * random.between(1, 5);
        match random.between(1, 10) {
            1..=5 => insert_slot(id, random.choose(&["claimed", "claimed", "done"]), minutes - 1),
            6 => CaseStep::Elapse(minutes * MINUTE_MS),
            _ => CaseStep::Submit("A", args(minutes, 0)),
        }
    });
    TestCase::random(seed, steps.collect())
}
