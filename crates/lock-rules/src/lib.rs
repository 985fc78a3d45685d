//! Finds the bugs of one lock. The failure matrix asks which failures a kind of lock covers. This crate asks whether a
//! lock keeps its own promises, which a correct lease does under every fault here.
//!
//! Two sources make histories of calls and faults, and one checker judges them all. It reads only the adapters' answers
//! and their traffic, so it fits every store.
//!
//! | module | content |
//! |---|---|
//! | [`plan`], `script`, `description` | healthy runs, and one strike for each of their requests and each fault |
//! | [`lasting`] | the runs in which a condition lasts for ten leases |
//! | [`history`] | histories that are generated from a seed, and how a failing one is shrunk |
//! | [`transcript`], `traffic` | the calls, store requests and faults in a log |
//! | `acquisition` | one acquire and what followed: when it must have been held, and when it must be over |
//! | [`judge`] | the checker: the breaches of a history, and what they rest on |
//! | [`warning`] | what deserves a look, although it breaks no promise |
//! | `sentences`, `advice`, `excerpt` | a breach as a sentence, its remedy, and the commands around it |
//!
//! Like `domain`, this crate does no I/O, and reads no clock.

mod acquisition;
mod advice;
mod description;
mod excerpt;
pub mod history;
pub mod judge;
pub mod lasting;
pub mod plan;
mod script;
mod sentences;
#[cfg(test)]
mod tests;
mod traffic;
pub mod transcript;
pub mod warning;
