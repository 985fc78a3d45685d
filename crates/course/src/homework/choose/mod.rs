//! Choose a strategy, a guard and parameters for six production use cases ("stories"). The server tests
//! each choice by injecting that story's faults.

pub mod choices;
pub mod stories;
#[cfg(test)]
mod tests;

use super::definition::{Exercise, Language};

pub const EXERCISE: Exercise = Exercise {
    number: 10,
    slug: "choose",
    title: "Choose",
    minutes: 20,
    step: 8,
    language: Language::Choice,
    starter: include_str!("starter.toml"),
    model: include_str!("model.toml"),
    text: include_str!("text.md"),
    hints: [
        "Start with the stores that are available in the story. Then ask what must never happen there, and whether a \
         lock alone can prevent that.",
        "A takeover within 3 s needs a lease below 3 s. A fencing token stops a former holder, but only \
         an idempotency key stops a second payment by the current one.",
        "Story 1 needs a lock on one node, 2 the current fencing token, 3 the key, 4 a short lease with \
         renewal, 5 a lock for each tick, and 6 a majority.",
    ],
};
