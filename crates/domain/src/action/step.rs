//! The moves of the action `step`. A move is what a learner sees as one act of a replica, such as paying.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::event::CommandName;
use crate::ids::Gate;
use crate::log_model::Attempt;

/// What a replica does at its next `step`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextMove {
    Send(CommandName),
    /// Enters the critical section, and works.
    Run,
    /// Does the rest of the work.
    FinishJob,
    Pay,
    /// Leaves the critical section, and gives the lock back.
    Release,
    /// Leaves the critical section, without a lock to give back.
    Finish,
    /// Begins the planned retry, and asks for the lock.
    Retry,
    /// Waits for an answer or for a timer.
    Wait,
}

impl NextMove {
    /// The move of an attempt that waits at `gate`. `None` if its replica has nothing left to do.
    pub fn of(attempt: &Attempt, gate: Option<&Gate>, plans_retry: bool) -> Option<NextMove> {
        Some(match gate {
            Some(Gate::Send(command)) => NextMove::Send(command.unwrap_or_default()),
            Some(Gate::Enter) => NextMove::Run,
            Some(Gate::Effect) => NextMove::Pay,
            Some(Gate::Leave) if attempt.granted.is_some() => NextMove::Release,
            Some(Gate::Leave) => NextMove::Finish,
            Some(Gate::Done) => return plans_retry.then_some(NextMove::Retry),
            None if attempt.finished.is_some() => return None,
            None if attempt.is_inside() && attempt.effect_sent_us.is_none() => NextMove::FinishJob,
            None => NextMove::Wait,
        })
    }

    /// What stands beside "Step" on the replica's card.
    pub fn label(self) -> &'static str {
        match self {
            NextMove::Send(CommandName::Key) => "mark as sending",
            NextMove::Send(CommandName::Rescue) => "take over",
            NextMove::Send(CommandName::Publish) => "publish its token",
            NextMove::Send(CommandName::Expire) => "set the expiry",
            NextMove::Send(command) => command.as_str(),
            NextMove::Run => "run",
            NextMove::FinishJob => "finish the job",
            NextMove::Pay => "pay",
            NextMove::Release => "release",
            NextMove::Finish => "finish",
            NextMove::Retry => "retry",
            NextMove::Wait => "wait",
        }
    }
}

/// Where a `step` of several moves ends. Except for `Work`, these are the gates of the same names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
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
        match self {
            Milestone::Send => "send",
            Milestone::Work => "work",
            Milestone::Effect => "effect",
            Milestone::Leave => "leave",
            Milestone::Done => "done",
        }
    }

    /// Whether an attempt that waits at `gate` has come this far, or has ended on the way.
    pub fn is_reached(self, attempt: &Attempt, gate: Option<&Gate>) -> bool {
        let is_there = match self {
            Milestone::Send => matches!(gate, Some(Gate::Send(_))),
            Milestone::Work => attempt.entered.is_some(),
            Milestone::Effect => gate == Some(&Gate::Effect) || attempt.effect_sent_us.is_some(),
            Milestone::Leave => gate == Some(&Gate::Leave) || attempt.left.is_some(),
            Milestone::Done => false,
        };
        is_there || attempt.finished.is_some()
    }
}
