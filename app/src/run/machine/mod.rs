//! The state machine of a strategy: its picture, computed from the transition table, and the replicas' positions in it,
//! read from the event log. `components::machine` shows both.
//!
//! | module | responsibility |
//! |---|---|
//! | `graph` | turns the transition table into a graph, and finds its longest path and its columns |
//! | `layout` | places states and transitions |
//! | `draw` | computes boxes and arrows, horizontally for wide screens and vertically for phones |
//! | `trace` | reads the state and path of each replica from the log |
//! | `positions` | decides which states and transitions are highlighted |

mod draw;
mod graph;
mod layout;
mod positions;
mod trace;

#[cfg(test)]
mod tests;

#[cfg(feature = "ssr")]
pub use super::components::machine::html;
pub(crate) use draw::{DrawnArrow, MachineDrawing, StateBox};
pub(crate) use layout::Orientation;
pub use positions::Positions;
pub use trace::{AttemptPath, MachineTrace, ReplicaTrace, TakenTransition};

/// A row of the transition table: from state, event, to state.
pub type TransitionRow = (&'static str, &'static str, &'static str);
