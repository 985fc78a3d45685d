//! Exercise 8: choose a strategy, a guard and parameters for six production use cases ("stories"). The server tests
//! each choice by injecting that story's faults.

pub mod choices;
pub mod stories;
#[cfg(test)]
mod tests;

use super::{Exercise, Language};

pub const EXERCISE: Exercise = Exercise {
    number: 8,
    slug: "choose",
    title: "Choose",
    language: Language::Choice,
    starter: include_str!("starter.toml"),
    model: include_str!("model.toml"),
    text: include_str!("text.md"),
    hints: [
        "In this story, how much damage does a job cause if it runs twice?",
        "Which fault does the story name, and which strategy covers it?",
        "Which of the story's limits excludes a strategy: takeover time, load, or price?",
    ],
};
