//! How far the grading of a homework submission is. The grader reports it, and the browser shows it.

use serde::{Deserialize, Serialize};

/// The progress of a submission that is being graded.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Grading {
    pub running: Vec<RunningSchedule>,
    pub done: usize,
    /// The number of test cases, or 0 before the first one starts.
    pub total: usize,
    /// Whether a randomly generated test case has failed, and the grader is shrinking it.
    pub is_reducing: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunningSchedule {
    pub name: String,
    pub title: String,
}
