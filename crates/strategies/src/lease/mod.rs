//! The state machine that all lease strategies share: acquire the lock, wait if it is busy, enter, renew, stop at the
//! deadline, release. It works with one store, or with several stores and a quorum.
//!
//! A strategy supplies what differs through the trait [`LeaseStrategy`]: its commands, and how to read their replies.

mod attempt;
mod definition;
mod inside;
mod machine;
#[cfg(test)]
mod minimum_tests;
mod quorum_call;
mod release;
#[cfg(test)]
mod tests;
pub use definition::{AcquireReply, Defects, LeaseRequest, LeaseSettings, LeaseStrategy};
pub use machine::LeaseMachine;
