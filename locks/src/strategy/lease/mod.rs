//! The state machine that all lease strategies share: acquire the lock, wait if it is busy, enter, renew, stop at the
//! deadline, release. It works with one store, or with several stores and a quorum.
//!
//! A strategy supplies what differs through the trait [`LeaseStrategy`]: its commands, and how to read their replies.

#[cfg(feature = "strategies")]
mod attempt;
#[cfg(feature = "strategies")]
mod definition;
#[cfg(feature = "strategies")]
mod inside;
#[cfg(feature = "strategies")]
mod machine;
#[cfg(feature = "strategies")]
mod quorum_call;
#[cfg(feature = "strategies")]
mod release;
#[cfg(all(test, feature = "strategies"))]
mod tests;
#[cfg(feature = "strategies")]
pub use definition::{AcquireReply, Defects, LeaseSettings, LeaseStrategy, LockRequest};
#[cfg(feature = "strategies")]
pub use machine::LeaseMachine;

/// Builds a transition table from the rows that all lease strategies share, plus the given rows.
macro_rules! transitions {
    ($($further:expr),* $(,)?) => {
        &[
            ("idle", "slot due", "acquiring"),
            ("acquiring", "granted in time", "entering"),
            ("acquiring", "busy: try again later", "waiting"),
            ("acquiring", "busy, refused or not sent", "idle"),
            ("acquiring", "no reply, granted too late, or attempt cancelled", "releasing"),
            ("waiting", "time to try again", "acquiring"),
            ("waiting", "cancelled", "idle"),
            ("entering", "entered", "working"),
            ("entering", "entered, though cancelled", "stopping"),
            ("entering", "grant expired, or attempt cancelled", "releasing"),
            ("working", "work done", "effecting"),
            ("working", "grant expired, or attempt cancelled", "stopping"),
            ("working", "handler failed", "leaving"),
            ("stopping", "handler stopped", "leaving"),
            ("effecting", "effect sent", "effect sent"),
            ("effecting", "grant expired, or attempt cancelled", "leaving"),
            ("effect sent", "answered, grant expired, or attempt cancelled", "leaving"),
            ("leaving", "left", "releasing"),
            ("releasing", "lock released, already lost, or expired", "idle"),
            ("releasing", "lock released or lost before the sink answered", "settling"),
            ("settling", "effect answered", "idle"),
            $($further),*
        ]
    };
}

/// The transition table of a lease strategy whose store generates the epochs.
pub(super) const TRANSITIONS: &[(&str, &str, &str)] = transitions!();

/// The transition table of a lease strategy that takes its epochs from a Postgres sequence.
pub(super) const MINTING_TRANSITIONS: &[(&str, &str, &str)] = transitions!(
    ("idle", "slot due; the guard needs an epoch", "minting"),
    ("minting", "an epoch was drawn", "acquiring"),
    ("minting", "no epoch, or attempt cancelled", "idle"),
    ("waiting", "time to try again, with a new epoch", "minting"),
    ("acquiring", "granted in time: publish the epoch", "publishing"),
    ("publishing", "epoch published", "entering"),
    ("publishing", "publishing the epoch failed, or attempt cancelled", "releasing"),
    ("releasing", "released: try again later", "waiting"),
);
