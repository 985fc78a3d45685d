//! The exercise about compare-and-set: a statement claims a slot only if its version is still the one that was read.

mod judge;
mod reasons;
mod test_cases;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::sql::{ExerciseTables, FUNCTIONS, SqlExercise};
use super::test_case::ExerciseSettings;

pub const EXERCISE: Exercise = Exercise {
    number: 6,
    slug: "optimistic",
    title: "Claim a tick by its version",
    minutes: 10,
    step: 6,
    language: Language::Sql,
    starter: include_str!("starter.sql"),
    model: include_str!("model.sql"),
    text: include_str!("text.md"),
    hints: [
        "A and B send the same id and the same version. What must A's statement change so that B's finds no row?",
        "One update is enough: it raises the version, and compares it in its own where. After waiting for another \
         transaction, Postgres checks that where again, but it does not run a sub-select again.",
        "update slot set ..., version = version + 1 where id = $1 and version = $2 returning version",
    ],
};

pub const SQL: SqlExercise = SqlExercise {
    exercise: &EXERCISE,
    settings: ExerciseSettings {
        strategy: "pg-claim",
        replicas: &["A", "B"],
        endpoint: Endpoint::Postgres,
        lock: "slot",
        arguments: &["id", "version", "replica"],
    },
    tables: ExerciseTables {
        schema: include_str!("schema.sql"),
        clear: "truncate slot, audit.change, gate.closed; alter table slot disable row level security",
        read: "select to_jsonb(slot)::text from slot order by id",
        elapse: "", // Nothing in this table expires.
        keys: &[("slot", "id")],
        rights: "select from `slot`, and update its `state`, `version` and `claimed_by`",
        functions: FUNCTIONS,
    },
    test_cases: test_cases::test_cases,
    judge: || Box::<judge::Model>::default(),
};
