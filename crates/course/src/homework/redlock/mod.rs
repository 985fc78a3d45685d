//! Quorum, validity and timeouts of Redlock.
//!
//! The learner's formulas are checked for 3 to 9 nodes, leases from 10 ms to 60 s, and many elapsed times. Grading is
//! deterministic. The server confirms some results on real Redis nodes.

mod expression;
mod properties;
#[cfg(test)]
mod tests;

pub use properties::{Formulas, grade};

use super::definition::{Exercise, Language};

pub const EXERCISE: Exercise = Exercise {
    number: 14,
    slug: "redlock",
    title: "Redlock's arithmetic",
    minutes: 30,
    step: 6,
    language: Language::Expression,
    starter: include_str!("starter.txt"),
    model: include_str!("model.txt"),
    text: include_str!("text.md"),
    hints: [
        "Think of an even number of nodes: can two disjoint sets both be a quorum?",
        "The lease counts from just before the first request to a Redis node. Subtract the time that has elapsed since \
         then.",
        "A node whose clock runs fast expires the lease early. Subtract one percent of the whole lease for clock \
         drift, and a small margin for rounding.",
    ],
};

/// Scenario: one of five nodes is dead.
pub const NODE_DEAD: &str = include_str!("node-dead.toml");
/// Scenario: all nodes answer late.
pub const NODES_SLOW: &str = include_str!("nodes-slow.toml");
/// Scenario: a replica is paused while it acquires the lock, until its lease has expired.
pub const PAUSED_WHILE_ACQUIRING: &str = include_str!("paused-asking.toml");
