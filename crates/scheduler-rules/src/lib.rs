//! The rules of `aegis app`, which tests a user's whole application as a black box. The engine starts copies of the
//! application and injects the faults. This crate says what its files and calls mean, and what the log of a run proves.
//!
//! | module | content |
//! |---|---|
//! | [`manifest`] | reads `aegis.toml` |
//! | [`ticks`] | which tick a call of the job belongs to |
//! | [`items`] | which items are due at every tick |
//! | [`start`], [`concurrency`] | when a replica is up, and how many runs fit on the machine |
//! | [`strikes`], [`requests`] | the strikes of each fault with their witnesses, and the store requests that `--thorough` disturbs |
//! | [`history`] | what the log says so far, and whether the run may go on to its next phase |
//! | `holds` | who held which lock, and what became of it |
//! | [`waiting`] | what a run is waiting for |
//! | [`load`] | whether the machine's load can explain a finding |
//! | [`check`] | what is wrong with the set-up |
//! | [`outside_lock`] | whether the replicas share a lock outside the lab |
//! | [`owner`] | whether a lock's owner is only the process id or the host name |
//! | [`verdict`] | once, late, twice, lost and so on, for one run |
//! | [`requirement`] | which results count, and whether the job has passed |
//! | [`advice`] | the sentences that sum up all runs |
//! | [`gallery`] | the recorded results of well-known schedulers |
//! | [`version`] | which of those results are outdated |
//!
//! Like `domain`, this crate does no I/O, and reads no clock.

pub mod advice;
pub mod check;
pub mod concurrency;
pub mod gallery;
pub mod history;
mod holds;
pub mod items;
pub mod load;
pub mod manifest;
pub mod outside_lock;
pub mod owner;
pub mod requests;
pub mod requirement;
pub mod start;
pub mod strikes;
#[cfg(test)]
mod tests;
pub mod ticks;
pub mod verdict;
pub mod version;
pub mod waiting;
mod wording;
