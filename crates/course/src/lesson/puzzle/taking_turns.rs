//! The puzzle of step 2: a lock that has been released does not remember the tick.

use domain::action::NextMove::{Pay, Release, Run};
use domain::machine::Outcome;

use super::moves::{ACQUIRE, fire, steps};
use super::{A, Approach, B, PlayedTick, Puzzle, PuzzleStatus, without_lease_check, without_retry};

pub(super) const PUZZLE: Puzzle = Puzzle {
    id: "taking-turns",
    goal: "Get this tick paid twice, in spite of the lock",
    situation: "Nothing will crash tonight. You only decide who moves next.",
    setup: || without_lease_check(without_retry("pg-lease")),
    opening: || vec![fire()],
    tools: &[],
    approaches: &[LATE_TIMER_APPROACH],
    second_goal: None,
    remedy: None,
    judge,
};

const LATE_TIMER_APPROACH: Approach = Approach {
    id: "late-timer",
    title: "Late timer",
    hints: &[
        "The lock only says no while somebody holds it.",
        "What if B’s timer fires a little late?",
        "Step A until it has released the lock, and only then step B.",
    ],
    solution: Some(|| [steps(A, &[ACQUIRE, Run, Pay, Release]), steps(B, &[ACQUIRE, Run, Pay])].concat()),
};

fn judge(played: &PlayedTick) -> PuzzleStatus {
    if played.double_payment().is_some() {
        let text = "A released lock doesn’t remember the tick, so a late timer is all it takes. ShedLock’s `lockAtLeastFor` keeps the lock longer, which covers a small delay. To stop every repeat, you need a claim or a key.";
        return LATE_TIMER_APPROACH.solved(text.to_owned());
    }
    match played.replica_ended_as(Outcome::Skipped) {
        Some(name) => {
            PuzzleStatus::DeadEnd(format!("{name} asked while the lock was held, so it has skipped this tick."))
        }
        None => played.unsolved_status(),
    }
}
