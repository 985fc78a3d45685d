//! The stage, and the player that moves it through a run. Every page that shows a run uses them.
//! The stage draws the system from one `film::Frame`, so it needs no legend.
//!
//! | module | what it holds |
//! |---|---|
//! | `layout` | lays out the parts, and has the slots for a page's controls |
//! | `view`, `fleet` | the choice between code and state machine, and the middle of the latter |
//! | `replica`, `other_replicas`, `store`, `command`, `bank`, `wires`, `message` | one part each |
//! | `flow` | all commands of a tick beside all its data, in the place of the two views |
//! | `store_seat` | only what the lock's store knows, for a learner who answers in its place |
//! | `store_history` | what has happened to the store during this tick |
//! | `listing`, `script`, `journal` | the body of a replica's card: its code, or what a user's program has done |
//! | `machine` | the state machines, small, large and whole |
//! | `badges` | badges and labels that several parts use |
//! | `player` | which frame is shown, and when the next one follows |
//! | `controls` | the caption and the player's buttons |
//! | `remote` | the requests of a page with a stage: its forms, and its polls during a run |
//! | [`run_status`] | one run that the server plays for a page outside the lesson's steps |
//!
//! The style sheets place everything, wires and messages included, by the width of the stage's container. Only the
//! machines measure their room in the browser, and every picture is complete without scripts. `crate::timeline` draws
//! the timeline below the stage.

pub(crate) mod badges;
mod bank;
mod command;
pub(crate) mod controls;
mod fleet;
mod flow;
mod journal;
mod layout;
mod listing;
pub(crate) mod machine;
mod message;
mod other_replicas;
pub(crate) mod player;
pub(crate) mod remote;
mod replica;
pub mod run_status;
mod script;
mod store;
mod store_history;
mod store_seat;
mod view;
mod wires;

pub(crate) use layout::{ControlSlots, Stage, StageExtent, WireTo};
pub(crate) use listing::AddedCode;
pub use view::StageView;
pub(crate) use view::{MachineKind, ViewChoice};
