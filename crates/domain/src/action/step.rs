//! The moves of the action `step`. A move is what a learner sees as one act of a replica, such as paying.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::ids::CommandName;

/// What a replica does at its next `step`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextMove {
    Send(CommandName),
    /// Enters the critical section, and works.
    Run,
    /// Does the rest of the work.
    FinishJob,
    /// Checks that the lease has not run out.
    Check,
    Pay,
    /// Leaves the critical section, and gives the lock back.
    Release,
    /// Sends a release without having got the lock, in case a request that timed out has taken it.
    CleanUp,
    /// Leaves the critical section, without a lock to give back.
    Finish,
    /// Begins the planned retry, and asks for the lock.
    Retry,
    /// Waits for an answer or for a timer.
    Wait,
}

impl NextMove {
    /// What stands beside "Step" on the replica's card, and on the wire that carries the move's command.
    pub fn label(self) -> &'static str {
        match self {
            NextMove::Send(CommandName::Key) => "mark as sending",
            NextMove::Send(CommandName::Rescue) => "take over",
            NextMove::Send(CommandName::Mint) => "draw fencing token",
            NextMove::Send(CommandName::Publish) => "record fencing token",
            NextMove::Send(CommandName::Ensure) => "prepare",
            NextMove::Send(CommandName::Expire) => "set the expiry",
            NextMove::Send(command) => command.as_str(),
            NextMove::Run => "run",
            NextMove::FinishJob => "finish the job",
            NextMove::Check => "check the lease",
            NextMove::Pay => "pay",
            NextMove::Release => "release",
            NextMove::CleanUp => "clean up",
            NextMove::Finish => "finish",
            NextMove::Retry => "retry",
            NextMove::Wait => "wait",
        }
    }
}

/// Where a `step` of several moves ends. Except for `Work`, these are the gates of the same names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Milestone {
    Send,
    /// The job has begun.
    Work,
    Effect,
    Leave,
    Done,
}

impl Milestone {
    pub const ALL: [Milestone; 5] =
        [Milestone::Send, Milestone::Work, Milestone::Effect, Milestone::Leave, Milestone::Done];

    /// The keyword in scenario files.
    pub fn name(self) -> &'static str {
        self.into()
    }
}
