//! Exercise 8: choose a strategy, a guard and parameters for six production use cases ("stories"). The server tests
//! each choice by injecting that story's faults.

pub mod choices;
pub mod stories;
#[cfg(test)]
mod tests;

use super::definition::{Exercise, Language};

pub const EXERCISE: Exercise = Exercise {
    number: 8,
    slug: "choose",
    title: "Choose",
    language: Language::Choice,
    starter: include_str!("starter.toml"),
    model: include_str!("model.toml"),
    text: include_str!("text.md"),
    hints: [
        "In each story, how much damage does a job cause if it runs twice?",
        "Which fault does the story mention, and which lock strategy tolerates that fault?",
        "Which requirement rules out a lock strategy: the takeover time, the load on the store, or the cost of a \
         duplicate?",
    ],
};
