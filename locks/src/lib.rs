//! The rules of Aegis as pure functions and state machines: lock strategies, guards, the event log and how it is
//! judged.
//!
//! This crate does no I/O, never waits, reads no clock and draws no random numbers. Time and randomness are passed in
//! as data. The server runs what these types describe, and the browser draws it.
//!
//! | module | content |
//! |---|---|
//! | [`ids`] | identifiers: slots, attempts, locks, tokens, endpoints |
//! | [`setup`] | the settings of a run, and which of them may change while it runs |
//! | [`strategy`] | lock strategies, one folder each |
//! | [`guard`] | the checks that a receiver makes before it accepts a job's write |
//! | [`machine`] | the state machines of a lock and of a task, which the web UI draws |
//! | [`action`] | the actions of a learner or a scenario on a run |
//! | [`scenario`] | scenarios: set-up, steps and expectations. Their TOML format needs the feature `scenario` |
//! | [`event`] | the event log: everything that happened in a run |
//! | [`packed`] | a compact encoding of the event log, which the server sends to the browser |
//! | [`log_model`] | what a log tells about attempts, processes and faults. The judge, the lesson and the UI share it |
//! | [`judge`] | the verdict on a run, computed from its event log |
//! | [`role`] | which replica holds a lock and which ones wait for it, computed from the event log |
//! | [`matrix`] | whether a lock covers a failure, computed from a verdict |
//! | [`model`] | replicas, stores and receiver as a model, for model checks. Needs the feature `strategies` |
//! | [`search`] | the shortest way to a double or lost payment in that model, as a scenario |
//! | [`lesson`] | the steps of the lesson: their text, tasks and illustrations |
//! | [`homework`] | the exercises, and the results of grading. Needs the feature `scenario` |

pub mod action;
pub mod catalog;
pub mod event;
pub mod guard;
#[cfg(feature = "scenario")]
pub mod homework;
pub mod ids;
pub mod judge;
pub mod lesson;
pub mod log_model;
pub mod machine;
pub mod matrix;
#[cfg(feature = "strategies")]
pub mod model;
pub mod packed;
mod pattern;
pub mod role;
pub mod scenario;
pub mod search;
pub mod setup;
pub mod strategy;
