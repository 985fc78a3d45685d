//! Write a statement that claims exactly one due slot from a queue, under any query plan.

mod judge;
mod reasons;
pub mod test_cases;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::sql::{ExerciseTables, FUNCTIONS, SqlExercise};
use super::test_case::ExerciseSettings;

pub const EXERCISE: Exercise = Exercise {
    number: 11,
    slug: "claim",
    title: "Claim one tick",
    minutes: 15,
    step: 6,
    language: Language::Sql,
    starter: include_str!("starter.sql"),
    model: include_str!("model.sql"),
    text: include_str!("text.md"),
    hints: [
        "A has claimed a tick, but has not committed yet. What does B's statement do now, and what does it do after A \
         commits?",
        "FOR UPDATE SKIP LOCKED skips rows that another transaction has locked.",
        "Pick the row in a CTE, which runs only once: select id ... order by fire_at limit 1 for update skip locked. \
         Then update the row with that id.",
    ],
};

/// The tables, test cases and error explanations that the server uses to grade a submission.
pub const SQL: SqlExercise = SqlExercise {
    exercise: &EXERCISE,
    settings: ExerciseSettings {
        strategy: "pg-claim",
        replicas: &["A", "B", "C"],
        endpoint: Endpoint::Postgres,
        lock: "slot",
        arguments: &["replica", "token"],
    },
    tables: ExerciseTables {
        schema: include_str!("schema.sql"),
        clear: "truncate slot, audit.change, gate.closed restart identity; analyze slot; \
                alter table slot disable row level security",
        read: "select to_jsonb(slot)::text from slot",
        elapse: "update slot set fire_at = fire_at - $1 * interval '1 ms'",
        keys: &[("slot", "id")],
        rights: "select from `slot`, and update its `state`, `claimed_by` and `token`",
        functions: FUNCTIONS,
    },
    test_cases: test_cases::test_cases,
    judge: || Box::<judge::Model>::default(),
};
