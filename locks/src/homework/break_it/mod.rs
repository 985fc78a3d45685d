//! Exercise 7: the learner decides in which order the replicas act, and must cause a duplicate, stale effect in as few
//! moves as possible. The moves are read from TOML and translated into scenarios, which the server runs.

pub mod moves;
#[cfg(test)]
mod tests;

use super::{Exercise, Language};

pub const EXERCISE: Exercise = Exercise {
    number: 7,
    slug: "break",
    title: "Break it",
    language: Language::Moves,
    starter: include_str!("starter.toml"),
    model: include_str!("model.toml"),
    text: include_str!("text.md"),
    hints: [
        "Stop replica A after its last check of the lease, and before it sends its effect.",
        "If you hold back A's requests to N Redis nodes, then N - 2 of the other nodes must lose A's key before B can \
         get a quorum.",
        "The guard current-epoch checks each effect against a stored epoch. Where is that epoch stored, and what \
         happens to it when B acquires the lock?",
    ],
};
