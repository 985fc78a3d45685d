//! The stage, and the player that moves it through a run. Every page that shows a run uses them.
//! The stage draws the system from one `film::Frame`, so it needs no legend.
//!
//! | module | what it holds |
//! |---|---|
//! | `layout` | lays out the parts, and has the slots for a page's controls |
//! | `view`, `fleet` | the choice between code and state machine, and the stage of the latter |
//! | `replica`, `others`, `store`, `bank`, `wires`, `message`, `clock` | one part each |
//! | `history` | what has happened to the store during this tick |
//! | `listing`, `journal` | the body of a replica's card: its code, or what a user's program has done |
//! | `machine` | the small state machines on the cards |
//! | `chart` | a large state machine, with markers that travel along its arrows |
//! | `marks` | badges and labels that several parts use |
//! | `player` | which frame is shown, and when the next one follows |
//! | `controls` | the caption and the scrubber |
//! | `remote` | the requests of a page with a stage: its forms, and its polls during a run |
//! | [`screening`] | one run that the server plays for a page outside the lesson's steps |
//!
//! The style sheets place everything, wires and messages included. Only `fleet` measures its room in the browser, and
//! every picture is complete without scripts. The size of the stage's container decides on the layout.

mod bank;
pub(crate) mod chart;
pub(crate) mod clock;
pub(crate) mod controls;
pub(crate) mod fleet;
pub(crate) mod history;
mod journal;
mod layout;
mod listing;
mod machine;
pub(crate) mod marks;
mod message;
mod others;
pub(crate) mod player;
pub(crate) mod remote;
mod replica;
pub mod screening;
mod script;
mod store;
mod view;
mod wires;

pub(crate) use layout::{Slots, Stage, WireTo};
pub use view::View;
pub(crate) use view::ViewChoice;
