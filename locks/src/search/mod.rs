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

#[cfg(feature = "strategies")]
mod moves;
#[cfg(feature = "strategies")]
mod scope;
#[cfg(feature = "strategies")]
mod script;
#[cfg(feature = "strategies")]
mod shortest;
#[cfg(feature = "strategies")]
mod state;
#[cfg(all(test, feature = "strategies", feature = "scenario"))]
mod tests;

#[cfg(feature = "strategies")]
pub use {
    scope::{Scope, SearchError},
    script::Counterexample,
    shortest::{SearchResult, search},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    /// Two payments are accepted for the same slot.
    Double,
    /// Two payments are accepted for the same slot. Before the first payment, both replicas were in their critical
    /// sections at once.
    TwoHolders,
    /// Every replica has finished the slot or is dead, and the slot is not paid.
    Lost,
}

impl Harm {
    pub const ALL: [Harm; 3] = [Harm::Double, Harm::TwoHolders, Harm::Lost];

    pub fn name(self) -> &'static str {
        match self {
            Harm::Double => "double",
            Harm::TwoHolders => "two-holders",
            Harm::Lost => "lost",
        }
    }

    pub fn title(self) -> &'static str {
        match self {
            Harm::Double => "Double payment",
            Harm::TwoHolders => "Double payment by two holders at once",
            Harm::Lost => "Lost payment",
        }
    }
}
