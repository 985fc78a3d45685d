//! The reasons why a homework test schedule can stop early.

use locks::homework::Mistake;

use crate::error::LabError;

/// A rule of the exercise that the submission broke.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The id of the broken rule. Together with the test schedule's name, it selects the explanation that the learner
    /// sees.
    pub rule: &'static str,
    pub expected: String,
    pub observed: String,
}

impl Violation {
    pub fn new(rule: &'static str, expected: impl Into<String>, observed: impl Into<String>) -> Violation {
        Violation { rule, expected: expected.into(), observed: observed.into() }
    }
}

#[derive(Debug)]
pub enum Stop {
    Violated(Violation),
    /// The submitted code could not be run.
    Mistake(Mistake),
    /// The store crashed while the submitted code was running.
    Crashed,
    /// An internal error of the lab, with its message.
    Lab(String),
}

impl From<LabError> for Stop {
    fn from(error: LabError) -> Stop {
        Stop::Lab(error.to_string())
    }
}

impl From<Violation> for Stop {
    fn from(violation: Violation) -> Stop {
        Stop::Violated(violation)
    }
}
