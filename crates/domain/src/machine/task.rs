//! The state machine of an attempt at a slot, as the replica sees it.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Default, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum TaskState {
    /// The timer for the slot is set.
    #[default]
    Scheduled,
    /// The slot is due. No command was sent yet.
    Due,
    /// The replica has asked for the lock.
    Acquiring,
    /// The replica is in the critical section.
    Running,
    /// The replica has left the critical section and is releasing the lock.
    Releasing,
    /// Final: the sink accepted the job's write. A failed release of the lock does not change this state.
    Executed,
    /// Final: the replica never entered the critical section, for example because the lock was busy, no quorum was
    /// reached, or the store did not answer in time.
    Skipped,
    /// Final: the replica entered the critical section, and stopped without an effect because the grant had expired.
    Lost,
    /// Final: the job's handler failed, or the sink rejected the job's write or did not answer.
    Failed,
}

/// How an attempt ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Outcome {
    /// The sink accepted the job's write.
    Executed,
    /// The critical section was never entered.
    Skipped,
    /// The replica entered the critical section, and stopped without an effect because the grant had expired.
    Lost,
    /// The job's handler failed, or the sink rejected the job's write or did not answer.
    Failed,
    /// The run ended before the attempt did.
    Open,
}

impl Outcome {
    pub const ALL: [Outcome; 5] = [Outcome::Executed, Outcome::Skipped, Outcome::Lost, Outcome::Failed, Outcome::Open];

    /// The name in scenario files and event logs.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the task's final state, or `None` if the attempt never finished.
    pub fn state(self) -> Option<TaskState> {
        match self {
            Outcome::Executed => Some(TaskState::Executed),
            Outcome::Skipped => Some(TaskState::Skipped),
            Outcome::Lost => Some(TaskState::Lost),
            Outcome::Failed => Some(TaskState::Failed),
            Outcome::Open => None,
        }
    }
}

impl TaskState {
    /// The state's name in the web UI.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn is_final(self) -> bool {
        matches!(self, TaskState::Executed | TaskState::Skipped | TaskState::Lost | TaskState::Failed)
    }

    /// Whether the transition to `to` is legal.
    pub fn may_become(self, to: TaskState) -> bool {
        TASK_TRANSITIONS.iter().any(|(from, _, into)| *from == self && *into == to)
    }
}

/// The legal transitions: from, event, to.
pub const TASK_TRANSITIONS: &[(TaskState, &str, TaskState)] = &[
    (TaskState::Scheduled, "timer fires", TaskState::Due),
    (TaskState::Due, "lock asked for", TaskState::Acquiring),
    (TaskState::Due, "no lock needed", TaskState::Running),
    (TaskState::Due, "cancelled, or the previous tick is still running", TaskState::Skipped),
    (TaskState::Acquiring, "granted", TaskState::Running),
    (TaskState::Acquiring, "lock busy, no quorum, or no answer", TaskState::Skipped),
    (TaskState::Running, "left", TaskState::Releasing),
    (TaskState::Releasing, "payment accepted", TaskState::Executed),
    (TaskState::Releasing, "grant expired, no payment", TaskState::Lost),
    (TaskState::Releasing, "job failed, or payment was rejected or unanswered", TaskState::Failed),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn final_states_have_no_transitions() {
        for (from, on, to) in TASK_TRANSITIONS {
            assert!(!from.is_final(), "{from:?} --{on}--> {to:?}");
        }
    }

    #[test]
    fn every_state_but_the_first_can_be_reached() {
        use TaskState::*;
        for state in [Due, Acquiring, Running, Releasing, Executed, Skipped, Lost, Failed] {
            assert!(TASK_TRANSITIONS.iter().any(|(_, _, to)| *to == state), "{state:?}");
        }
    }
}
