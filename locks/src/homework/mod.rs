//! The homework: exercises that are graded by running the learner's answer. One exercise is one folder, with its text,
//! starter, model answer and schedules. Code that needs a store or a run is in the server's module `homework`.
//!
//! | module | what it holds |
//! |---|---|
//! | [`result`] | the possible results of grading |
//! | [`mod@release`], [`lease`], [`claim`], [`fence`] | exercises that run on a store in a sandbox |
//! | [`keep`], [`redlock`], [`break_it`], [`choose`] | exercises that need no sandbox |
//! | [`schedule`] | what happens in which order while a store runs an answer |
//! | [`sql`] | what the exercises in SQL have in common |
//! | [`reason`] | names the mistake behind a broken rule |
//!
//! To add an exercise, add its folder and its lines in this file.

pub mod break_it;
pub mod choose;
pub mod claim;
pub mod fence;
pub mod keep;
pub mod lease;
pub mod reason;
pub mod redlock;
pub mod release;
pub mod result;
pub mod schedule;
pub mod sql;

pub use result::{Failure, Graded, Mistake};

/// All exercises, in order.
pub const EXERCISES: [&Exercise; 8] = [
    &release::EXERCISE,
    &lease::EXERCISE,
    &keep::EXERCISE,
    &claim::EXERCISE,
    &fence::EXERCISE,
    &redlock::EXERCISE,
    &break_it::EXERCISE,
    &choose::EXERCISE,
];

/// The language in which an answer is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// Redis scripts.
    Lua,
    /// One Postgres statement.
    Sql,
    /// A table of values.
    Toml,
    /// Definitions of the form `name = expression`, one per line.
    Expression,
    /// Steps of a schedule, as TOML.
    Moves,
    /// A strategy, a guard and parameters for each story, as TOML.
    Choice,
}

impl Language {
    /// The extension of files in this language.
    pub fn extension(self) -> &'static str {
        match self {
            Language::Lua => "lua",
            Language::Sql => "sql",
            Language::Toml | Language::Moves | Language::Choice => "toml",
            Language::Expression => "txt",
        }
    }

    /// Whether answers run in a store, and thus in a sandbox.
    pub fn is_run_by_a_store(self) -> bool {
        matches!(self, Language::Lua | Language::Sql)
    }

    /// The maximum length of an answer, in bytes.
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
    /// The name in addresses, on the command line and in the database. A slug never changes.
    pub slug: &'static str,
    pub title: &'static str,
    pub language: Language,
    /// The initial text in the editor. It must not pass the grading.
    pub starter: &'static str,
    /// An answer that passes. It is shown to learners who have passed.
    pub model: &'static str,
    /// Markdown with the task, the rules and a discussion, as `app::homework` reads it.
    pub text: &'static str,
    /// Three hints, each more specific than the one before.
    pub hints: [&'static str; 3],
}

/// The exercise with this slug.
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
    }
}
