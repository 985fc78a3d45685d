//! The exercise about idempotency keys: an invoice must be paid only once, even if its transaction is retried.

mod judge;
mod schedules;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::reason::{BrokenRule, Reason};
use super::schedule::ExerciseSettings;
use super::sql::{SqlExercise, Tables};

pub const EXERCISE: Exercise = Exercise {
    number: 2,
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
    environment: ExerciseSettings {
        strategy: "pg-row-lock",
        replicas: &["A", "B"],
        endpoint: Endpoint::Postgres,
        lock: "invoice",
    },
    tables: Tables {
        schema: include_str!("schema.sql"),
        clear: "truncate invoice, audit.change restart identity",
        read: "select to_jsonb(invoice)::text from invoice order by id",
        elapse: "", // Nothing in this table expires.
        keys: &[("invoice", "id")],
        rights: "select from `invoice`, and update its `paid`",
    },
    schedules: schedules::schedules,
    judge: || Box::<judge::Model>::default(),
    reason,
};

fn reason(broken: &BrokenRule) -> Reason {
    match (broken.kind(), broken.rule) {
        ("4", "new key") => (
            "key changes with the row",
            "The invoice was imported again after the crash, with a new id and amount. Your key changed with the \
             row, so the bank paid the same invoice twice.",
        ),
        (_, "new key") => (
            "paid twice",
            "The bank had paid before the crash, and the rollback did not undo that. The next attempt used another \
             key, so the bank paid again.",
        ),
        (_, "shared key") => (
            "two invoices, one key",
            "Two different invoices got the same key. The bank treated the second invoice as a retry, and never paid \
             it.",
        ),
        ("7", "not open") => (
            "checked before it waited",
            "A paid the invoice while B's statement waited for the row, and then B paid it again. Check `paid` in the \
             update itself, or in a select that locks the row.",
        ),
        (_, "not open") => (
            "paid without an open invoice",
            "Your statement returned an invoice that is already paid or does not exist. Check `paid`: the bank forgets \
             idempotency keys after a day, so the key alone does not prevent a second payment.",
        ),
        (_, "skipped") => {
            ("not paid", "The invoice is open and no other replica is paying it, but your statement returned no row.")
        }
        (_, "written") => {
            ("not written", "Your statement must mark the invoice that it returns as paid, and no other invoice.")
        }
        _ => ("answer", "Return one row with two columns: a key that is not empty, and the invoice's amount in cents."),
    }
}
