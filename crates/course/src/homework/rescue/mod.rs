//! The exercise in which the learner writes a SQL statement that requeues slots claimed by dead workers.

mod judge;
mod schedules;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::reason::{BrokenRule, Reason};
use super::schedule::ExerciseSettings;
use super::sql::{SqlExercise, Tables};

pub const EXERCISE: Exercise = Exercise {
    number: 7,
    slug: "rescue",
    title: "Rescue dead claims",
    minutes: 15,
    step: 6,
    language: Language::Sql,
    starter: include_str!("starter.sql"),
    model: include_str!("model.sql"),
    text: include_str!("text.md"),
    hints: [
        "Which column shows whether a worker is dead or only slow? And whose clock wrote that column?",
        "A worker may be updating its row right now. Skip locked rows, and check the heartbeat in the same select \
         that locks the row.",
        "In a CTE, select the claimed ticks with heartbeat_at < clock_timestamp() - $1 * interval '1 ms' for update \
         skip locked. Then update these rows.",
    ],
};

pub const SQL: SqlExercise = SqlExercise {
    exercise: &EXERCISE,
    environment: ExerciseSettings {
        strategy: "pg-claim",
        replicas: &["A", "B", "C"],
        endpoint: Endpoint::Postgres,
        lock: "slot",
    },
    tables: Tables {
        schema: include_str!("schema.sql"),
        clear: "truncate slot, audit.change, gate.closed; alter table slot disable row level security",
        read: "select to_jsonb(slot)::text from slot order by id",
        elapse: "update slot set claimed_at = claimed_at - $1 * interval '1 ms', \
                 heartbeat_at = heartbeat_at - $1 * interval '1 ms'",
        keys: &[("slot", "id")],
        rights: "select from `slot`, and update its `state`, `claimed_by` and `token`",
    },
    schedules: schedules::schedules,
    judge: || Box::<judge::Model>::default(),
    reason,
};

fn reason(broken: &BrokenRule) -> Reason {
    match (broken.kind(), broken.rule) {
        ("5", "alive" | "missed") => (
            "application clock",
            "The clock of the replica that runs your statement is wrong. Heartbeats carry the database's time, so \
             compare them with the database's clock.",
        ),
        ("8", "alive" | "unclaimed") => (
            "checked before it locked",
            "The worker changed its row after your statement had read it. When a row has changed, Postgres rechecks \
             only the conditions of the SELECT that locks the row. Put all conditions in that SELECT.",
        ),
        ("9", "missed") => (
            "dead claim left",
            "The claim was still dead, but its row had been rewritten since your statement began. Every update gives a \
             row a new `ctid` and a new `xmin`, so find the rows that you picked by their ids.",
        ),
        (_, "alive") => (
            "rescued live work",
            "Your statement requeued the tick of a live worker, whose last heartbeat is recent. The tick would now run \
             twice.",
        ),
        (_, "unclaimed") => (
            "rescued a slot without a claim",
            "Your statement may requeue only claimed ticks. A finished tick also has an old heartbeat, but it must not \
             run again.",
        ),
        (_, "missed") => (
            "dead claim left",
            "Your statement did not requeue a dead worker's tick, or did not return the tick's id. That tick would \
             never run.",
        ),
        (_, "waited") => (
            "waited",
            "Your statement waited for a locked row. One worker that hangs inside a transaction would stop all \
             rescues.",
        ),
        (_, "written") => (
            "not written",
            "For each tick that you return, set `state` to 'due' and clear `claimed_by` and `token`. Change no other \
             tick. If the token stays, the old worker could come back and still finish the tick.",
        ),
        _ => (
            "answer",
            "Return one row for each tick that this statement rescued, with the tick's id in the first column.",
        ),
    }
}
