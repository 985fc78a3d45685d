//! The stage, and the player that moves it through a run. The home page, the lesson and the lab's first view use them.
//! The stage draws the system from one `film::Frame`, so it needs no legend.
//!
//! | module | what it holds |
//! |---|---|
//! | `stage` | lays out the parts |
//! | `replica`, `store`, `bank`, `wires` | one part each |
//! | `machine` | the small state machines on the cards |
//! | `marks` | badges and labels that several parts use |
//! | `player` | which frame is shown, and when the next one follows |
//! | `controls` | the caption and the scrubber |
//! | `remote` | the requests of a page with a stage: its forms, and its polls during a run |
//! | [`screening`] | one run that the server plays for a page outside the lesson's steps |
//!
//! The style sheets place everything, wires and messages included. Nothing is measured in the browser, so the picture
//! is complete without scripts. The width of the stage's container decides between the wide and the compact layout.

mod bank;
pub(crate) mod controls;
mod machine;
pub(crate) mod marks;
pub(crate) mod player;
pub(crate) mod remote;
mod replica;
pub mod screening;
pub(crate) mod stage;
mod store;
mod wires;
