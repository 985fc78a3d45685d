//! Exercise 7: the learner interleaves two replicas so that a job runs twice, once on a replica that has lost the lock.
//! The goal is to use as few moves as possible. The moves are read from TOML and translated into scenarios, which the
//! server runs.

pub mod moves;
#[cfg(test)]
mod tests;

use super::definition::{Exercise, Language};

pub const EXERCISE: Exercise = Exercise {
    number: 7,
    slug: "break",
    title: "Break it",
    language: Language::Moves,
    starter: include_str!("starter.toml"),
    model: include_str!("model.toml"),
    text: include_str!("text.md"),
    hints: [
        "Stop replica A after its last check of the lease, and before it sends its payment to the bank.",
        "B needs three of the five Redis nodes, so A's key may remain on at most two. Every other node that has the \
         key must lose it. Hold back some of A's requests, so that fewer nodes get the key.",
        "In part 3, the bank compares the fencing token of each payment with a stored one. Where is that one stored, \
         and what happens to it when B acquires the lock?",
    ],
};
