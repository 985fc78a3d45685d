//! The exercise in which the learner writes a SQL statement that requeues slots claimed by dead workers.

mod judge;
mod reasons;
mod test_cases;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::sql::{ExerciseTables, FUNCTIONS, SqlExercise};
use super::test_case::ExerciseSettings;

pub const EXERCISE: Exercise = Exercise {
    number: 12,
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
    settings: ExerciseSettings {
        strategy: "pg-claim",
        replicas: &["A", "B", "C"],
        endpoint: Endpoint::Postgres,
        lock: "slot",
        arguments: &["limit in ms", "clock"],
    },
    tables: ExerciseTables {
        schema: include_str!("schema.sql"),
        clear: "truncate slot, audit.change, gate.closed; alter table slot disable row level security",
        read: "select to_jsonb(slot)::text from slot order by id",
        elapse: "update slot set claimed_at = claimed_at - $1 * interval '1 ms', \
                 heartbeat_at = heartbeat_at - $1 * interval '1 ms'",
        keys: &[("slot", "id")],
        rights: "select from `slot`, and update its `state`, `claimed_by` and `token`",
        functions: FUNCTIONS,
    },
    test_cases: test_cases::test_cases,
    judge: || Box::<judge::Model>::default(),
};
