//! Finds the bugs of one lock. The failure matrix asks which failures a kind of lock covers. This crate asks whether a
//! lock keeps its own promises, which a correct lease does under every fault here.
//!
//! Healthy runs show which requests the lock sends to its store. Each further run strikes at one of them. The rules read
//! only the adapters' answers and their traffic, so they fit every store.
//!
//! | module | content |
//! |---|---|
//! | [`plan`] | the healthy runs, and the places and faults that follow from them |
//! | `script` | the scenario of each run |
//! | [`transcript`] | the calls, store requests and faults in a log |
//! | `claim` | one acquire and what followed: when it was surely held, and when it must be over |
//! | [`judge`] | the first broken promise of a run |
//! | [`words`] | a finding as a sentence, its remedy, and the commands around it |
//!
//! Like `locks`, this crate does no I/O, and reads no clock.

mod claim;
pub mod judge;
pub mod plan;
mod script;
#[cfg(test)]
mod tests;
pub mod transcript;
pub mod words;
