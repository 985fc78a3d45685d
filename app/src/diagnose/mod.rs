//! The pages of `/diagnose`, which lead from a job that ran twice, never or late to its likely causes. Server only.
//!
//! | module | what it holds |
//! |---|---|
//! | `causes` | the texts of `causes.md` |
//! | `list` | the pages that list all causes of a symptom |
//! | `questions` | the questions and their answers |
//! | `answers` | what a user has answered, and the address that holds it |
//! | `evidence` | which answers speak for and against each cause |
//! | `ranking` | the likeliest causes for some answers |
//! | `next` | the choice of the next question |
//! | `lock_commands` | the commands of `looks.md`, which show a lock in its store |
//! | `page` | the page of a question, or of the result |
//!
//! A new cause needs a section in `causes.md`, and a pattern at the same position in `evidence`.

mod answers;
mod causes;
mod evidence;
pub(crate) mod list;
mod lock_commands;
mod next;
mod page;
mod questions;
mod ranking;
#[cfg(test)]
mod tests;

pub use page::{Diagnosis, RecordedRun};

pub const PATH: &str = "/diagnose";
/// The ways in which a configured lock does nothing.
pub const NOT_IN_EFFECT: &str = "/diagnose/twice#the-lock-is-not-in-effect";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    Twice,
    Never,
    Late,
}

impl Symptom {
    /// In the order of the text.
    pub const ALL: [Symptom; 3] = [Symptom::Twice, Symptom::Never, Symptom::Late];

    /// The address of the full list of its causes.
    pub fn path(self) -> &'static str {
        match self {
            Symptom::Twice => "/diagnose/twice",
            Symptom::Never => "/diagnose/never",
            Symptom::Late => "/diagnose/late",
        }
    }

    fn name(self) -> &'static str {
        match self {
            Symptom::Twice => "twice",
            Symptom::Never => "never",
            Symptom::Late => "late",
        }
    }

    pub(crate) fn title(self) -> &'static str {
        match self {
            Symptom::Twice => "My job ran twice",
            Symptom::Never => "My job never ran",
            Symptom::Late => "My job ran late",
        }
    }
}
