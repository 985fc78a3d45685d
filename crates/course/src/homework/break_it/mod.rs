//! The learner interleaves two replicas so that a job runs twice, once on a replica that has lost the lock.
//! The goal is to use as few moves as possible. The moves are read from TOML and translated into scenarios, which the
//! server runs.

pub mod moves;
pub mod played;
#[cfg(test)]
mod tests;

use super::definition::{Exercise, Language};

pub const EXERCISE: Exercise = Exercise {
    number: 9,
    slug: "break",
    title: "Break it",
    minutes: 10,
    step: 6,
    language: Language::Moves,
    starter: include_str!("starter.toml"),
    model: include_str!("model.toml"),
    text: include_str!("text.md"),
    hints: [
        "A has made its last check before it loses the lock. Can anything in A still stop the payment?",
        "The bank refuses A even if B has not paid yet, so it cannot be relying on the payments it has seen. What \
         else has B changed by then?",
        "The bank compares the payment's fencing token with the one in the lock's row.",
    ],
};

/// The scenario that the question is about.
pub const QUESTION_RUN: &str = include_str!("question.toml");

/// The hints on the stage of `part1`.
pub const SET_NX_HINTS: [&str; 3] = [
    "A checks its lease before it pays. When is it too late for that check to help?",
    "Step A until its next move is to pay. Then take the lock away from it.",
    "Step A twice, let the lease run out, step B until it has paid, and then step A.",
];

/// The hints on the stage of `part2`.
pub const REDLOCK_HINTS: [&str; 3] = [
    "B needs three of the five nodes. When is it too late for A to notice that it has lost them?",
    "Step A until its next move is to pay. Then make three nodes forget A's key. A node forgets it if you crash and \
     restart the node, or if its clock jumps past the key's expiry.",
    "Step A twice, let three nodes' clocks jump by 600,000 ms, and let B and then A pay.",
];
