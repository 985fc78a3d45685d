//! The test cases of the exercise `rescue`. The age of every heartbeat differs from the timeout by at least a minute.
//! So no claim expires merely because real time passes during a test.

use crate::homework::schedule::{Arg, CaseStep, Random, Replica, Schedule, grader, learner};
use crate::homework::sql::{LOOK, install_look_gate};
use crate::homework::trace::noted;

const MINUTE_MS: i64 = 60_000;
const LIMIT_MIN: i64 = 4;
const RANDOM_SCHEDULES: u64 = 10;
const HEARTBEAT: &str = "update slot set heartbeat_at = clock_timestamp() where id = 1 returning id";
const FINISH: &str = "update slot set state = 'done' where id = 1";
const EDIT: &str = "update slot set claimed_by = 'B (offline)' where id = 1";

/// Adds a slot that worker B claimed an hour ago. B's last heartbeat was `silent_min` minutes ago.
fn slot(id: i64, state: &str, silent_min: i64) -> CaseStep {
    let sql = format!(
        "insert into slot values ({id}, '{state}', 'B', 'token-{id}', clock_timestamp() - interval '1 hour', \
         clock_timestamp() - interval '{silent_min} min')"
    );
    CaseStep::Sql(noted(
        &sql,
        &format!("adds tick {id} ({state}), whose worker B has been silent for {silent_min} min"),
    ))
}

fn args(limit_min: i64, clock_ahead_min: i64) -> Vec<Arg> {
    vec![Arg::Int(limit_min * MINUTE_MS), Arg::Clock(clock_ahead_min * MINUTE_MS)]
}

fn rescue() -> CaseStep {
    CaseStep::Submit("A", args(LIMIT_MIN, 0))
}

fn rescue_without_waiting(by: Replica) -> Vec<CaseStep> {
    vec![CaseStep::Send(by, args(LIMIT_MIN, 0), None), CaseStep::Settle(learner(by)), CaseStep::Answer(learner(by))]
}

pub(super) fn schedules() -> Vec<Schedule> {
    let (dead, alive) = (|id| slot(id, "claimed", LIMIT_MIN + 1), |id| slot(id, "claimed", LIMIT_MIN - 1));
    let with_clock = |ahead_min| vec![dead(1), alive(2), CaseStep::Submit("A", args(LIMIT_MIN, ahead_min))];
    let worker = grader("B");
    let open_heartbeat = |end| {
        let start = vec![
            dead(1),
            dead(2),
            CaseStep::Begin(worker),
            CaseStep::SendOwn("B", noted(HEARTBEAT, "sends a heartbeat for tick 1")),
            CaseStep::Answer(worker),
        ];
        [start, rescue_without_waiting("A"), vec![end, rescue()]].concat()
    };
    let two_rescuers = [
        vec![dead(1), CaseStep::Begin(learner("A")), rescue(), dead(2)],
        rescue_without_waiting("C"),
        vec![CaseStep::Commit(learner("A"))],
    ];
    let after_read = |sql, note| {
        vec![
            dead(1),
            install_look_gate("slot"),
            CaseStep::Send("A", args(LIMIT_MIN, 0), Some(LOOK)),
            CaseStep::Sql(noted(sql, note)),
            CaseStep::Pass("A"),
            CaseStep::Answer(learner("A")),
        ]
    };
    let mut all = vec![
        Schedule::new("1", "a worker has died", vec![dead(1), rescue()]),
        Schedule::new("2", "a worker is slow, but sends heartbeats", vec![alive(1), rescue()]),
        Schedule::new("3", "a tick was finished long ago", vec![slot(1, "done", 31), rescue()]),
        Schedule::new("4", "several dead claims, rescued twice", vec![dead(1), alive(2), dead(3), rescue(), rescue()]),
        Schedule::new("5", "the replica that runs your statement has a clock that is 10 minutes ahead", with_clock(10)),
        Schedule::new(
            "5-2",
            "the replica that runs your statement has a clock that is 10 minutes behind",
            with_clock(-10),
        ),
        Schedule::new("6", "a heartbeat is not committed yet", open_heartbeat(CaseStep::Commit(worker))),
        Schedule::new("6-2", "a worker dies during a heartbeat", open_heartbeat(CaseStep::Rollback(worker))),
        Schedule::new("7", "two replicas rescue abandoned ticks at the same time", two_rescuers.concat()),
        Schedule::new(
            "8",
            "a heartbeat arrives while your statement runs",
            after_read(HEARTBEAT, "sends a heartbeat for tick 1"),
        ),
        Schedule::new(
            "8-2",
            "the worker finishes while your statement runs",
            after_read(FINISH, "marks tick 1 as done"),
        ),
        Schedule::new(
            "9",
            "a dead claim's row is edited while your statement runs",
            after_read(EDIT, "renames the worker of tick 1"),
        ),
    ];
    all.extend((1..=RANDOM_SCHEDULES).map(random_series));
    all
}

fn random_series(seed: u64) -> Schedule {
    let mut random = Random::from_seed(seed);
    let steps = (1..=15).map(|id| {
        let minutes = 2 * random.between(1, 5);
        match random.between(1, 10) {
            1..=5 => slot(id, random.choose(&["claimed", "claimed", "done"]), minutes - 1),
            6 => CaseStep::Elapse(minutes * MINUTE_MS),
            _ => CaseStep::Submit("A", args(minutes, 0)),
        }
    });
    Schedule::new(format!("seed-{seed}"), "a random series", steps.collect())
}
