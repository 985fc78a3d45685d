//! How far an attempt has come, in the terms of the action `step`.

use super::Attempt;
use crate::action::{Milestone, NextMove};
use crate::ids::Gate;

impl NextMove {
    /// The move of an attempt that waits at `gate`. `None` if its replica has nothing left to do.
    pub fn of(attempt: &Attempt, gate: Option<&Gate>, plans_retry: bool) -> Option<NextMove> {
        Some(match gate {
            Some(Gate::Send(command)) => NextMove::Send(command.unwrap_or_default()),
            Some(Gate::Enter) => NextMove::Run,
            Some(Gate::Check) => NextMove::Check,
            Some(Gate::Effect) => NextMove::Pay,
            Some(Gate::Leave) if attempt.granted.is_some() => NextMove::Release,
            Some(Gate::Leave) => NextMove::Finish,
            Some(Gate::Done) => return plans_retry.then_some(NextMove::Retry),
            None if attempt.finished.is_some() => return None,
            None if attempt.is_inside() && attempt.effect_sent_us.is_none() => NextMove::FinishJob,
            None => NextMove::Wait,
        })
    }
}

impl Milestone {
    /// Whether an attempt that waits at `gate` has come this far, or has ended on the way.
    pub fn is_reached(self, attempt: &Attempt, gate: Option<&Gate>) -> bool {
        let is_at_milestone = match self {
            Milestone::Send => matches!(gate, Some(Gate::Send(_))),
            Milestone::Work => attempt.entered.is_some(),
            Milestone::Effect => gate == Some(&Gate::Effect) || attempt.effect_sent_us.is_some(),
            Milestone::Leave => gate == Some(&Gate::Leave) || attempt.left.is_some(),
            Milestone::Done => false,
        };
        is_at_milestone || attempt.finished.is_some()
    }
}
