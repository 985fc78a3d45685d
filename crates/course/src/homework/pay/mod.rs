//! The exercise about idempotency keys: an invoice must be paid only once, even if its transaction is retried.

mod judge;
pub mod key_search;
pub mod key_sources;
mod query_tree;
mod reasons;
mod test_cases;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::sql::{ExerciseTables, SqlExercise};
use super::test_case::ExerciseSettings;

pub const EXERCISE: Exercise = Exercise {
    number: 7,
    slug: "pay",
    title: "Pay once through a crash",
    minutes: 10,
    step: 8,
    language: Language::Sql,
    starter: include_str!("starter.sql"),
    model: include_str!("model.sql"),
    text: include_str!("text.md"),
    hints: [
        "A crash rolls back everything that your statement wrote. Which data stays the same for the retry, so that you \
         can build the idempotency key from it?",
        "Build the idempotency key only from what identifies the invoice. Two different invoices must never get the \
         same key.",
        "update invoice set paid = true where ... and not paid returning customer || '/' || number, cents",
    ],
};

pub const SQL: SqlExercise = SqlExercise {
    exercise: &EXERCISE,
    settings: ExerciseSettings {
        strategy: "pg-row-lock",
        replicas: &["A", "B"],
        endpoint: Endpoint::Postgres,
        lock: "invoice",
        arguments: &["customer", "number", "token"],
    },
    tables: ExerciseTables {
        schema: include_str!("schema.sql"),
        clear: "truncate invoice, audit.change, gate.closed restart identity",
        read: "select to_jsonb(invoice)::text from invoice order by id",
        elapse: "", // Nothing in this table expires.
        keys: &[("invoice", "id")],
        rights: "select from `invoice`, and update its `paid`",
        functions: "every function except those that wait, take advisory locks, notify, change settings, run SQL, or access files or \
                    other sessions",
    },
    test_cases: test_cases::test_cases,
    judge: || Box::<judge::Model>::default(),
};
