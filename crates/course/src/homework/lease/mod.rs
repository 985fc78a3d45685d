//! One statement that takes a lease in Postgres. Typical mistakes: the application's clock,
//! `now()` in a long transaction, a missing predicate, an epoch that does not grow, times without a time zone.

mod judge;
mod reasons;
pub mod test_cases;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::sql::{ExerciseTables, FUNCTIONS, SqlExercise};
use super::test_case::ExerciseSettings;

pub const EXERCISE: Exercise = Exercise {
    number: 5,
    slug: "lease",
    title: "Take the lease",
    minutes: 10,
    step: 4,
    language: Language::Sql,
    starter: include_str!("starter.sql"),
    model: include_str!("model.sql"),
    text: include_str!("text.md"),
    hints: [
        "Replicas' clocks differ, so none of them can decide whether a lease is over. Which clock do they all share?",
        "Compute every time in the database. But now() is the time at which the transaction began, and does not advance \
         within it. Postgres also has statement_timestamp() and clock_timestamp().",
        "clock_timestamp() is the time at this very moment. Use it in place of $5, both where you compare the old \
         lease's end and where you compute the new one.",
    ],
};

/// The tables, test cases and error explanations that the server uses to grade a submission.
pub const SQL: SqlExercise = SqlExercise {
    exercise: &EXERCISE,
    settings: ExerciseSettings {
        strategy: "pg-lease",
        replicas: &["A", "B", "C"],
        endpoint: Endpoint::Postgres,
        lock: "settle",
        arguments: &["lock", "holder", "token", "lease in ms", "clock"],
    },
    tables: ExerciseTables {
        schema: include_str!("schema.sql"),
        clear: "truncate lease, audit.change, gate.closed restart identity; alter table lease disable row level security",
        read: "select to_jsonb(lease)::text from lease",
        elapse: "update lease set expires_at = expires_at - $1 * interval '1 ms'",
        keys: &[("lease", "name")],
        rights: "select from `lease`, insert into it, and update its `holder`, `token`, `epoch` and `expires_at`",
        functions: FUNCTIONS,
    },
    test_cases: test_cases::test_cases,
    judge: || Box::<judge::Model>::default(),
};
