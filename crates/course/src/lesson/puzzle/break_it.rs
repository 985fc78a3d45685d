//! The two boards of the exercise `break`. Its grader plays the moves again.

use domain::tool::Tool;

use super::moves::fire;
use super::play::Cause;
use super::{Play, Puzzle, Standing, Way, without_retry};
use crate::homework::break_it::{REDLOCK_HINTS, SET_NX_HINTS};

pub(super) const SET_NX: Puzzle = Puzzle {
    id: "break-set-nx",
    goal: "Pay twice, once by a former holder",
    situation: "Both replicas have the tick. The buttons with three dots have more faults.",
    setup: || without_retry("redis-set-nx"),
    opening: || vec![fire()],
    tools: &[Tool::Pause, Tool::Crash, Tool::Lease, Tool::Menus],
    ways: &[FORMER_HOLDER],
    second_goal: None,
    remedy: None,
    judge,
};

pub(super) const REDLOCK: Puzzle = Puzzle {
    id: "break-redlock",
    goal: "Pay twice, once by a former holder",
    situation: "Both replicas have the tick, and this time you cannot let the lease run out. The buttons with three dots have more faults.",
    setup: || without_retry("redlock"),
    tools: &[Tool::Pause, Tool::Crash, Tool::Menus],
    ways: &[Way { hints: &REDLOCK_HINTS, ..FORMER_HOLDER }],
    ..SET_NX
};

const FORMER_HOLDER: Way =
    Way { id: "former-holder", title: "A former holder pays", hints: &SET_NX_HINTS, solution: None };

fn judge(play: &Play) -> Standing {
    match play.double() {
        Some(double) if double.cause == Cause::FormerHolder => FORMER_HOLDER.solved(format!(
            "{} paid after {} had got the lock. Nothing tells a holder that its key is gone.",
            double.first.replica, double.second.replica
        )),
        Some(double) => {
            Standing::OtherHarm(format!("{} But neither was a former holder when it paid.", double.explanation()))
        }
        None => play.otherwise(),
    }
}
