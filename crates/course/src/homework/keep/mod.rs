//! A transition table that decides when a holder renews its lease and when it gives up.
//!
//! The table is checked in every interleaving up to a bound. The same table always gets the same result, and a failure
//! shows the fewest moves that lead to it.
//!
//! | module | what it holds |
//! |---|---|
//! | [`table`] | the learner's table, read from TOML |
//! | [`state`] | the state of holder, store and calls, and what may happen next |
//! | [`search`] | the search, and the rules that must hold |
//! | [`explain`] | formats a counterexample |

pub mod explain;
pub mod search;
pub mod state;
pub mod table;
#[cfg(test)]
mod tests;

use super::definition::{Exercise, Language};
use super::result::Graded;

pub const EXERCISE: Exercise = Exercise {
    number: 13,
    slug: "keep",
    title: "Keep it, or let go",
    minutes: 25,
    step: 5,
    language: Language::Toml,
    starter: include_str!("starter.toml"),
    model: include_str!("model.toml"),
    text: include_str!("text.md"),
    hints: [
        "A renewal timed out. What do you know about the lease now?",
        "Measure the lease from when you sent the request, not from when you read the reply.",
        "Stop at the deadline in both states, Holding and Renewing. Or make the timeout so short that a renewal \
         times out within the safety margin.",
    ],
};

/// Model-checks the learner's transition table.
pub fn grade(text: &str) -> Graded {
    let table = match table::TransitionTable::read(text) {
        Ok(table) => table,
        Err(mistake) => return Graded::YourError(mistake),
    };
    match search::search(&table) {
        search::SearchOutcome::Passed(states) => Graded::Passed {
            case_count: states,
            score: None,
            details: Some(explain::describe_search(states)),
            nights: Vec::new(),
        },
        search::SearchOutcome::Violation(violation, trace) => {
            Graded::Failed(Box::new(explain::failure(violation, &trace, &table)))
        }
    }
}
