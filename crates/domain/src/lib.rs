//! The vocabulary of Aegis: what a run consists of, its event log, and how that log is judged. Every other crate builds
//! on this one, and it is compiled for the browser too.
//!
//! This crate does no I/O, never waits, reads no clock and draws no random numbers. Time and randomness are passed in
//! as data. The engine runs what these types describe, and the browser draws it.
//!
//! | module | content |
//! |---|---|
//! | [`ids`] | identifiers: slots, attempts, locks, tokens, endpoints |
//! | [`setup`] | the settings of a run, and which of them may change while it runs |
//! | [`catalog`] | the schedules of a run |
//! | [`strategy`] | a description of each lock strategy |
//! | [`guard`] | the checks that a sink makes before it accepts a job's write |
//! | [`machine`] | the state machines of a lock and of a task, which the web UI draws |
//! | [`action`] | the actions of a learner or a scenario on a run |
//! | [`situation`] | which actions are possible at a moment of a run |
//! | [`capability`] | which runs a server cannot play, because a store is missing or shared |
//! | [`event`] | the event log: everything that happened in a run |
//! | [`format`](mod@format) | the version of stored data and exported files |
//! | [`packed`] | a compact encoding of the event log, which the server sends to the browser |
//! | [`log_model`] | what a log tells about attempts, processes and faults |
//! | [`judge`] | the verdict on a run, computed from its event log |
//! | [`outcome`] | how a tick was paid: once, late, twice or never |
//! | [`incident`] | the everyday faults that lesson, lab and matrix share |
//! | [`role`] | which replica holds a lock and which ones wait for it, computed from the event log |
//! | [`matrix`] | whether a lock covers a failure, computed from a verdict |
//! | [`promise`] | what every lock promises, whatever its kind |
//! | [`lock_request`] | what a request of a user's program does to its lock |
//! | [`application`] | what the log says about a user's application |
//! | [`item`] | the several payments or jobs of an application's tick |
//! | [`harm`] | what the search "How can this break?" looks for |
//! | [`tool`] | the controls that a puzzle offers |
//! | [`test_log`] | a builder of event logs for tests, which is not compiled for the browser |
//! | [`grading`] | how far the grading of a homework submission is |

pub mod action;
pub mod application;
pub mod capability;
pub mod catalog;
mod command;
pub mod event;
pub mod format;
pub mod grading;
pub mod guard;
pub mod harm;
pub mod ids;
pub mod incident;
pub mod item;
pub mod judge;
pub mod lock_request;
pub mod log_model;
pub mod machine;
pub mod matrix;
pub mod outcome;
pub mod packed;
mod pattern;
pub mod promise;
pub mod role;
pub mod setup;
pub mod situation;
pub mod strategy;
#[cfg(not(target_arch = "wasm32"))]
pub mod test_log;
pub mod tool;
