//! The homework: exercises that are graded by running the learner's code. One exercise is one folder, with its text,
//! starter, model answer, test cases and judge. The server's `grader` runs the answers on stores and replicas.
//!
//! | module | what it holds |
//! |---|---|
//! | [`result`] | the possible results of grading |
//! | [`mod@release`], [`lease`], [`claim`], [`fence`], [`renew`], [`rescue`], [`pay`] | exercises that run in a sandbox |
//! | [`keep`], [`redlock`], [`break_it`], [`choose`], [`own_lock`] | exercises that need no sandbox |
//! | [`schedule`] | test cases: the steps that a submission is run through |
//! | [`sql`], [`lua`] | what the exercises in SQL, or in Lua, have in common |
//! | [`reason`] | explains why a submission failed |
//!
//! To add an exercise, create its folder, declare its module here, and list it in [`EXERCISES`].

pub mod break_it;
pub mod choose;
pub mod claim;
pub mod fence;
pub mod keep;
pub mod lease;
pub mod lua;
pub mod own_lock;
pub mod pay;
pub mod reason;
pub mod redlock;
pub mod release;
pub mod renew;
pub mod rescue;
pub mod result;
pub mod schedule;
pub mod sql;

pub use result::{Failure, Graded, Mistake};

/// All exercises, in order.
pub const EXERCISES: [&Exercise; 12] = [
    &release::EXERCISE,
    &lease::EXERCISE,
    &keep::EXERCISE,
    &claim::EXERCISE,
    &fence::EXERCISE,
    &redlock::EXERCISE,
    &break_it::EXERCISE,
    &choose::EXERCISE,
    &own_lock::EXERCISE,
    &renew::EXERCISE,
    &rescue::EXERCISE,
    &pay::EXERCISE,
];

/// The exercises in which the learner submits one SQL statement.
pub const SQL_EXERCISES: [&sql::SqlExercise; 5] = [&lease::SQL, &claim::SQL, &fence::SQL, &rescue::SQL, &pay::SQL];

/// The exercises in which the learner submits Redis scripts.
pub const LUA_EXERCISES: [&lua::LuaExercise; 2] = [&release::LUA, &renew::LUA];

/// The language in which the learner writes a submission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// Lua scripts that run in Redis.
    Lua,
    /// One Postgres statement.
    Sql,
    /// A state machine's transition table, as TOML.
    Toml,
    /// Definitions of the form `name = expression`, one per line.
    Expression,
    /// A list of commands in TOML, such as `pause A`, that step replicas forward or inject faults.
    Moves,
    /// A lock configuration for each of several use cases, as TOML.
    Choice,
    /// An external program that implements a lock, in any language. The submission is not the program's code, but the
    /// name under which the program was registered on the command line.
    Program,
}

impl Language {
    /// The extension of files in this language.
    pub fn extension(self) -> &'static str {
        match self {
            Language::Lua => "lua",
            Language::Sql => "sql",
            Language::Toml | Language::Moves | Language::Choice => "toml",
            Language::Expression | Language::Program => "txt",
        }
    }

    /// Whether the learner's code is executed by Redis or Postgres. Such code needs a sandbox.
    pub fn needs_sandbox(self) -> bool {
        matches!(self, Language::Lua | Language::Sql)
    }

    /// The maximum size of a submission, in bytes.
    pub fn max_bytes(self) -> usize {
        match self {
            Language::Lua => 4 * 1024,
            _ => 16 * 1024,
        }
    }
}

#[derive(Debug)]
pub struct Exercise {
    /// The exercises are numbered from 1, without gaps.
    pub number: u8,
    /// Identifies the exercise in URLs, on the command line and in the database. A slug never changes.
    pub slug: &'static str,
    pub title: &'static str,
    pub language: Language,
    /// The initial text in the editor. It must not pass the grading.
    pub starter: &'static str,
    /// The reference solution. Learners see it after they have passed.
    pub model: &'static str,
    /// The task, the rules and a discussion, in Markdown. `app::homework` parses this text.
    pub text: &'static str,
    /// Three hints, each more specific than the one before.
    pub hints: [&'static str; 3],
}

pub fn exercise(slug: &str) -> Option<&'static Exercise> {
    EXERCISES.into_iter().find(|exercise| exercise.slug == slug)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exercises_are_numbered_and_complete() {
        for (exercise, number) in EXERCISES.into_iter().zip(1..) {
            assert_eq!(exercise.number, number);
            assert_eq!(super::exercise(exercise.slug).map(|found| found.number), Some(number));
            assert!(exercise.starter.len() <= exercise.language.max_bytes());
            assert_ne!(exercise.starter, exercise.model);
            assert!(exercise.hints.iter().all(|hint| !hint.is_empty()));
        }
        let in_sandbox = EXERCISES.iter().filter(|exercise| exercise.language.needs_sandbox());
        assert_eq!(in_sandbox.map(|exercise| exercise.slug).collect::<Vec<_>>(), scenario::Homework::EXERCISES);
    }
}
