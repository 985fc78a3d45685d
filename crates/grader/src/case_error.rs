//! The reasons why a homework test case can stop early.

use course::homework::Mistake;
use course::homework::reason::Violation;
use engine::error::LabError;

#[derive(Debug)]
pub enum CaseError {
    /// The submitted code broke a rule of the exercise.
    Violated(Violation),
    /// The submitted code could not be run.
    Mistake(Mistake),
    /// The store crashed while the submitted code was running.
    Crashed,
    /// The steps took too long for a test case that depends on their time, so it has no verdict.
    MissedTimingWindow,
    /// An internal error of the lab, with its message.
    Lab(String),
}

impl From<LabError> for CaseError {
    fn from(error: LabError) -> CaseError {
        CaseError::Lab(error.to_string())
    }
}

impl From<Violation> for CaseError {
    fn from(violation: Violation) -> CaseError {
        CaseError::Violated(violation)
    }
}
