//! The state of the current attempt.

use domain::ids::{At, CommandId, Endpoint};

use super::definition::{AcquireReply, ChangeReply, LeaseRequest};
use super::quorum_call::QuorumCall;
use crate::critical_section::{AttemptEnd, CriticalSection};

/// The state of an attempt's latest renewal or release.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum PendingCall {
    /// No call is in flight or scheduled.
    Idle,
    /// The next call is due at this time.
    Scheduled(At),
    InFlight(QuorumCall<ChangeReply>),
}

/// A grant that the attempt has received but not yet used to enter its critical section.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ReceivedGrant {
    /// When the replica sent `acquire`. The replica measures its lease from this time.
    pub sent: At,
    pub epoch: Option<u64>,
    /// The stores that granted the lock.
    pub nodes: Vec<Endpoint>,
}

/// What the attempt does after a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum AfterRelease {
    End(AttemptEnd),
    /// Wait for the answer to the job's side effect, which determines the attempt's outcome.
    AwaitAnswer,
    /// Try to acquire the lock again, or end the attempt if there is no time left.
    RetryOrEnd(AttemptEnd),
}

impl From<Option<AttemptEnd>> for AfterRelease {
    fn from(end: Option<AttemptEnd>) -> AfterRelease {
        end.map_or(AfterRelease::AwaitAnswer, AfterRelease::End)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    /// Waiting for a new epoch from the Postgres sequence.
    Minting(CommandId),
    Acquiring(QuorumCall<AcquireReply>),
    /// The lock was granted, but a second command must confirm it.
    Confirming(CommandId, ReceivedGrant),
    /// The lock was granted, and its epoch is being written to `lock_epochs`.
    Publishing(CommandId, ReceivedGrant),
    /// The lock was busy. The next retry is due at this time.
    Waiting(At),
    Inside {
        section: CriticalSection,
        renewal: PendingCall,
    },
    Releasing {
        after: AfterRelease,
        call: PendingCall,
        /// Whether `call` is a renewal that was still in flight. The release is sent only after that renewal is
        /// answered.
        is_renewal: bool,
        /// The stores that have not confirmed the release.
        unreleased_stores: Vec<usize>,
    },
    /// The lock is released, but the job's side effect has no answer yet.
    Settling,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct LeaseAttempt {
    pub request: LeaseRequest,
    pub jitter: u16,
    /// The number of retries of the current operation (acquire, renew or release).
    pub tries: u16,
    /// How many times this attempt failed to publish its epoch because another replica had published first.
    pub overtaken_count: u16,
    /// The epoch (fencing token) taken from the Postgres sequence for the current `acquire`.
    pub minted_epoch: Option<u64>,
    /// The epoch that `lock_epochs` held for this lock when `minted_epoch` was generated. The compare-and-set that
    /// publishes `minted_epoch` expects this value.
    pub published_epoch: Option<u64>,
    /// The attempt sends no `acquire` after this time.
    pub give_up_at: At,
    /// The attempt sends no `release` after this time, because the lease has expired.
    pub lease_end: At,
    /// Until when the lock must stay taken. `None` if there is no minimum, or if the job has not started.
    pub keep_until: Option<At>,
    pub is_cancelled: bool,
    pub phase: Phase,
}
