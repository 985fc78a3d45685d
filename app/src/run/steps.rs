//! Data for the step-by-step panel, in which the learner advances replicas manually. It shows each replica's next step
//! and the history of the learner's moves.

use serde::{Deserialize, Serialize};

#[cfg(feature = "ssr")]
pub use super::components::steps::html;
use super::state::RunState;
use super::state::replica::Process;

/// The learner's moves in step-by-step mode, for undo and replay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveHistory {
    /// The number of moves since the run began or was reset. Undone moves do not count.
    pub moves: usize,
    /// The URL that replays the moves.
    pub address: String,
    /// The most recently undone move. A new move clears it.
    pub taken_back: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NextStep {
    pub replica: String,
    /// Where the replica's attempt stands, as shown in the panel, such as `at gate enter` or `stopped`.
    pub position: String,
    /// The command that the step sends, or the reason why the replica cannot take a step.
    pub detail: String,
    pub is_possible: bool,
}

/// What each replica will do next for `schedule` when the learner advances it.
pub fn next_steps(stage: &RunState, schedule: &str) -> Vec<NextStep> {
    let steps = stage.replicas.iter().map(|(name, replica)| {
        let attempt = replica.attempts.get(schedule);
        let gate = attempt.and_then(|attempt| attempt.gate.as_ref());
        let (position, detail) = match (replica.process, attempt, gate) {
            (Process::Stopped, ..) => ("stopped".to_owned(), "Continue the replica first."),
            (Process::Dead, ..) => ("dead".to_owned(), "Start the replica first."),
            (_, Some(attempt), Some(gate)) => (format!("at gate {gate}"), attempt.next_command.as_str()),
            (_, Some(attempt), None) if attempt.finished.is_none() => {
                (attempt.machine.clone(), "The replica is running. Wait until it pauses at its next gate.")
            }
            _ => ("no slot".to_owned(), "Fire a slot: f"),
        };
        let is_possible = replica.process == Process::Running && gate.is_some();
        NextStep { replica: name.clone(), position, detail: detail.to_owned(), is_possible }
    });
    steps.collect()
}
