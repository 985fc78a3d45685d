//! Tracks attempts, replica processes and faults by reading a log one event at a time.
//!
//! Whatever follows attempts builds on these types. Events may arrive late (by seconds, if a replica is paused), so
//! nothing here depends on the order in which events of different sources arrive.
//!
//! - [`RunClock`]: the time of each event and tick, with the time that the run has skipped.
//! - [`RunModel`]: the attempts and faults at one moment, and which attempts are retries.
//! - [`Attempt`]: slot, lock, grant, critical section and outcome of one attempt.
//! - [`ProcessRecords`]: the processes of all replicas.
//! - [`Faults`]: past and present faults.
//! - [`LockReading`] and [`SettledEffect`]: a lock's state in its store, and whether a job's write was accepted.

mod attempt;
mod clock;
mod fault;
mod moves;
mod process;
mod report;
mod run;

use borsh::{BorshDeserialize, BorshSerialize};

pub use attempt::{Attempt, Grant};
pub use clock::RunClock;
pub use fault::{FaultSpan, Faults};
pub use process::{ProcessRecord, ProcessRecords};
pub use report::{LockReading, SettledEffect};
pub use run::RunModel;

use crate::event::{Event, Param};

/// An event's sequence number and timestamp. The timestamp is an interval if the exact time is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Moment {
    pub seq: u64,
    /// The event's time in microseconds. If the exact time is unknown, this is the earliest possible time.
    pub at_us: u64,
    /// The latest possible time, in microseconds. Equal to `at_us` if the time is known exactly.
    pub until_us: u64,
}

impl Moment {
    pub fn of(event: &Event) -> Moment {
        Moment { seq: event.seq, at_us: event.at_us, until_us: event.until_us.unwrap_or(event.at_us) }
    }

    /// Whether this moment is certainly earlier than `other`.
    pub fn is_before(&self, other: &Moment) -> bool {
        self.until_us < other.at_us
    }

    /// Whether this moment can be earlier than `other`.
    pub fn may_be_before(&self, other: &Moment) -> bool {
        self.at_us < other.until_us
    }
}

/// Returns the parameter's text if it is a random lock token (40 hex digits). One broken strategy uses the host name as
/// its token. That gives `None`, because it does not identify a single acquisition.
pub fn token_in(param: &Param) -> Option<&str> {
    match param {
        Param::Text(text) if text.len() == 40 && text.bytes().all(|byte| byte.is_ascii_hexdigit()) => Some(text),
        _ => None,
    }
}
