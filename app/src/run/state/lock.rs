//! The state of each lock according to the store: its current holder and its previous one. A "hold" is the period
//! during which one attempt holds the lock.

use borsh::{BorshDeserialize, BorshSerialize};
use locks::ids::{AttemptId, Endpoint, Token};
use locks::log_model::LockReading;
use locks::machine::LockState;

/// How a holder's ownership of a lock ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum HoldEnd {
    /// The holder released the lock, or another client took or removed it.
    Released,
    Expired,
}

/// The lock's previous holder, and how its ownership ended.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct PreviousHold {
    pub owner: Option<AttemptId>,
    pub epoch: Option<u64>,
    pub end: HoldEnd,
    /// When the previous holder's ownership ended, in microseconds.
    pub at_us: u64,
}

/// The state of a lock in its store.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Lock {
    /// The store that was read.
    pub endpoint: Option<Endpoint>,
    pub state: LockState,
    pub token: Option<Token>,
    /// The attempt that the token belongs to, if the log names it.
    pub owner: Option<AttemptId>,
    pub epoch: Option<u64>,
    /// When the present holder got the lock, or when the lock became free, in microseconds.
    pub since_us: u64,
    /// When the lock was last read, in microseconds.
    pub read_us: u64,
    /// When the lock expires according to the latest reading, in microseconds. `None`: the lock has no expiry.
    pub expires_us: Option<u64>,
    /// The longest TTL observed for the current holder, in milliseconds.
    pub lease_ms: Option<i64>,
    pub before: Option<PreviousHold>,
}

impl Lock {
    /// Apply a lock state that was read from the store. Returns false and changes nothing if a newer read was already
    /// applied.
    pub(super) fn update(&mut self, reading: &LockReading) -> bool {
        let read_us = reading.at.at_us;
        if read_us < self.read_us {
            return false;
        }
        let changed = (self.state, &self.token, &self.owner) != (reading.state, &reading.token, &reading.owner);
        // With Kubernetes-style leader election, the leader keeps its Lease across attempts. So a new attempt by the
        // same replica is not a change of holder.
        let stays_leader = reading.store == Endpoint::Etcd
            && (reading.state, &reading.token) == (self.state, &self.token)
            && self.owner.as_ref().map(|id| &id.replica) == reading.owner.as_ref().map(|id| &id.replica);
        if changed && !stays_leader && self.state == LockState::Held {
            let over = self.expires_us.is_some_and(|expires| expires <= read_us);
            let end = if over || reading.state == LockState::Expired { HoldEnd::Expired } else { HoldEnd::Released };
            let at_us = match (end, self.expires_us) {
                (HoldEnd::Expired, Some(expires)) => expires.min(read_us),
                // Use the time at which the read ended, because the release may have happened during the read.
                (HoldEnd::Released, _) => reading.at.until_us,
                _ => read_us,
            };
            self.before = Some(PreviousHold { owner: self.owner.take(), epoch: self.epoch, end, at_us });
        }
        if changed || self.endpoint.is_none() {
            self.since_us = read_us;
            self.lease_ms = reading.ttl_ms;
        }
        self.endpoint = Some(reading.store);
        self.state = reading.state;
        self.token.clone_from(&reading.token);
        self.owner.clone_from(&reading.owner);
        self.epoch = reading.epoch;
        self.read_us = read_us;
        self.lease_ms = self.lease_ms.max(reading.ttl_ms);
        self.expires_us = match (reading.state, reading.ttl_ms) {
            (LockState::Held, Some(ms)) => Some(read_us.saturating_add_signed(ms.saturating_mul(1000))),
            _ => None,
        };
        true
    }

    /// Whether the store reports this attempt as the holder.
    pub fn is_held_by(&self, id: &AttemptId) -> bool {
        self.state == LockState::Held && self.owner.as_ref() == Some(id)
    }
}
