//! Write a SQL statement that accepts a ledger entry only from the lock's newest holder.

mod judge;
mod reasons;
pub mod test_cases;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::sql::{ExerciseTables, FUNCTIONS, SqlExercise};
use super::test_case::ExerciseSettings;

pub const EXERCISE: Exercise = Exercise {
    number: 8,
    slug: "fence",
    title: "Stop the former holder",
    minutes: 15,
    step: 8,
    language: Language::Sql,
    starter: include_str!("starter.sql"),
    model: include_str!("model.sql"),
    text: include_str!("text.md"),
    hints: [
        "The ledger shows only the holders that have already written to it. Where can you see a newer holder that has \
         not written yet?",
        "The write's fencing token must equal `epoch` in the lock's row, and that row must not change until you commit. A \
         select can lock the rows that it reads: it then ends with `for share`, or with `for update`.",
        "insert ... select ... from lock where name = $1 and epoch = $3 for share: the row stays locked until commit.",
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
        arguments: &["lock", "tick", "fencing token", "cents", "replica"],
    },
    tables: ExerciseTables {
        schema: include_str!("schema.sql"),
        clear: "truncate lock, ledger, audit.change, gate.closed restart identity",
        read: "select to_jsonb(lock)::text from lock",
        elapse: "update lock set expires_at = expires_at - $1 * interval '1 ms'",
        keys: &[("lock", "name"), ("ledger", "id")],
        rights: "select from `lock` and `ledger`, insert into `ledger`, and update `touched_at` of `lock`",
        functions: FUNCTIONS,
    },
    test_cases: test_cases::test_cases,
    judge: || Box::<judge::Model>::default(),
};
