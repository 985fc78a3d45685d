//! The puzzle of step 1: an idempotency key stops the second payment, but not the second run.

use domain::action::NextMove::{Pay, Run};
use domain::guard::Guard;
use domain::outcome::TickNote;
use domain::setup::Setup;

use super::moves::{fire, steps};
use super::{A, Approach, B, PlayedTick, Puzzle, PuzzleStatus, without_retry};

pub(super) const PUZZLE: Puzzle = Puzzle {
    id: "ignored-payment",
    goal: "Get the bank to ignore A’s payment",
    situation: "Press Step on a replica to run its marked line.",
    setup: || Setup { guard: vec![Guard::UniqueSlot], ..without_retry("none") },
    opening: || vec![fire()],
    tools: &[],
    approaches: &[B_FIRST_APPROACH],
    second_goal: None,
    remedy: None,
    judge,
};

const B_FIRST_APPROACH: Approach = Approach {
    id: "b-first",
    title: "B pays first",
    hints: &[
        "The bank only ignores a key that it has seen before.",
        "Who else sends the key 02:00?",
        "Step B until it has paid, and then step A.",
    ],
    solution: Some(|| [steps(B, &[Run, Pay]), steps(A, &[Run, Pay])].concat()),
};

fn judge(played: &PlayedTick) -> PuzzleStatus {
    if played.tick.payments.iter().any(|payment| payment.attempt.replica == A) {
        return PuzzleStatus::DeadEnd("A’s payment came first, so that’s the one that the bank keeps.".to_owned());
    }
    if played.tick.notes.contains(&TickNote::RepeatIgnored) {
        let text = "The key saved the money, but both replicas still did the work. If the job also sends emails or uses up a rate limit, that happens twice. So a key doesn’t replace a lock.";
        return B_FIRST_APPROACH.solved(text.to_owned());
    }
    played.unsolved_status()
}
