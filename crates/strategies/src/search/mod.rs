//! Implements the page "How can this break?": searches the model for the shortest path to a double or lost payment.
//!
//! A move is one step of that path: it advances a replica or injects a fault. The search uses only moves that a
//! scenario can force, so every path that it finds can be replayed on real stores.
//!
//! | file | content |
//! |---|---|
//! | `scope` | the set-up that is searched and played, and the bounds |
//! | `state` | runs the model from one gate to the next |
//! | `moves` | which moves are possible in a state, and which states are harmful |
//! | `shortest` | the breadth-first search |
//! | `script` | moves as sentences and as a scenario |

mod moves;
mod scope;
mod script;
mod shortest;
mod state;
#[cfg(test)]
mod tests;

pub use {
    scope::{SearchError, SearchScope},
    script::Counterexample,
    shortest::{SearchResult, search},
};
