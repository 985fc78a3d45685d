//! The two boards of the exercise `break`. Its grader plays the moves again.

use domain::tool::PuzzleTool;

use super::moves::fire;
use super::played_tick::DoublePaymentCause;
use super::{Approach, PlayedTick, Puzzle, PuzzleStatus, without_retry};
use crate::homework::break_it::{REDLOCK_HINTS, SET_NX_HINTS};

pub(super) const SET_NX: Puzzle = Puzzle {
    id: "break-set-nx",
    goal: "Pay twice, once by a former holder",
    situation: "Both replicas have the tick. The three-dot buttons offer more faults.",
    setup: || without_retry("redis-set-nx"),
    opening: || vec![fire()],
    tools: &[PuzzleTool::Pause, PuzzleTool::Crash, PuzzleTool::Lease, PuzzleTool::Menus],
    approaches: &[FORMER_HOLDER],
    second_goal: None,
    remedy: None,
    judge,
};

pub(super) const REDLOCK: Puzzle = Puzzle {
    id: "break-redlock",
    goal: "Pay twice, once by a former holder",
    situation: "Both replicas have the tick, and this time you cannot let the lease run out. The three-dot buttons offer more faults.",
    setup: || without_retry("redlock"),
    tools: &[PuzzleTool::Pause, PuzzleTool::Crash, PuzzleTool::Menus],
    approaches: &[Approach { hints: &REDLOCK_HINTS, ..FORMER_HOLDER }],
    ..SET_NX
};

const FORMER_HOLDER: Approach =
    Approach { id: "former-holder", title: "A former holder pays", hints: &SET_NX_HINTS, solution: None };

fn judge(played: &PlayedTick) -> PuzzleStatus {
    match played.double_payment() {
        Some(double_payment) if double_payment.cause == DoublePaymentCause::FormerHolder => {
            FORMER_HOLDER.solved(format!(
                "{} paid after {} had got the lock. Nothing tells a holder that its key is gone.",
                double_payment.first.replica, double_payment.second.replica
            ))
        }
        Some(double_payment) => PuzzleStatus::OtherHarm(format!(
            "{} But neither was a former holder when it paid.",
            double_payment.explanation()
        )),
        None => played.unsolved_status(),
    }
}
