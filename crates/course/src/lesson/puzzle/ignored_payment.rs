//! The puzzle of step 1: an idempotency key stops the second payment, but not the second run.

use domain::action::NextMove::{Pay, Run};
use domain::guard::Guard;
use domain::outcome::TickNote;
use domain::setup::Setup;

use super::moves::{fire, steps};
use super::{A, B, Play, Puzzle, Standing, Way, without_retry};

pub(super) const PUZZLE: Puzzle = Puzzle {
    id: "ignored-payment",
    goal: "Get the bank to ignore A’s payment",
    situation: "Press Step on a replica to run its marked line.",
    setup: || Setup { guard: vec![Guard::UniqueSlot], ..without_retry("none") },
    opening: || vec![fire()],
    tools: &[],
    ways: &[B_FIRST],
    second_goal: None,
    remedy: None,
    judge,
};

const B_FIRST: Way = Way {
    id: "b-first",
    title: "B pays first",
    hints: &[
        "The bank only ignores a key that it has seen before.",
        "Who else sends the key 02:00?",
        "Step B until it has paid, and then step A.",
    ],
    solution: Some(|| [steps(B, &[Run, Pay]), steps(A, &[Run, Pay])].concat()),
};

fn judge(play: &Play) -> Standing {
    if play.tick.payments.iter().any(|payment| payment.attempt.replica == A) {
        return Standing::DeadEnd("A’s payment came first, so that’s the one that the bank keeps.".to_owned());
    }
    if play.tick.notes.contains(&TickNote::RepeatIgnored) {
        let text = "The key saved the money, but both replicas still did the work. If the job also sends mails or eats a rate limit, that happens twice. So a key doesn’t replace a lock.";
        return B_FIRST.solved(text.to_owned());
    }
    play.otherwise()
}
