//! A model of the waiting queue that `etcd-lease` and `zookeeper` keep in their stores. Each entry belongs to
//! a lease (in ZooKeeper: a session), and is deleted when that lease ends. The first waiter holds the lock.

use std::collections::BTreeMap;

use domain::ids::{At, Token};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct WaitQueue {
    /// The duration in milliseconds and the expiry time of each lease.
    leases: BTreeMap<Token, (u64, At)>,
    /// The token of each waiter, keyed by its sequence number. The lowest number holds the lock.
    pub(super) waiters: BTreeMap<u64, Token>,
    pub(super) last_sequence_number: u64,
}

impl WaitQueue {
    /// The token of the lock's holder: the first waiter whose lease has not expired.
    pub fn holder(&self, now: At) -> Option<&str> {
        let is_alive = |token: &&Token| self.leases.get(token).is_some_and(|(_, expires_at)| *expires_at > now);
        self.waiters.values().find(is_alive).map(|token| token.0.as_str())
    }

    pub fn drop_expired(&mut self, now: At) {
        self.leases.retain(|_, (_, expires_at)| *expires_at > now);
        self.waiters.retain(|_, token| self.leases.contains_key(token));
    }

    pub(super) fn has_lease(&self, token: &Token) -> bool {
        self.leases.contains_key(token)
    }

    pub(super) fn has_waiter(&self, token: &Token) -> bool {
        self.waiters.values().any(|waiter| waiter == token)
    }

    pub(super) fn grant(&mut self, token: &Token, duration_ms: u64, now: At) {
        self.leases.insert(token.clone(), (duration_ms, now.plus(duration_ms)));
    }

    /// Renews the token's lease. Returns false if the lease has already ended.
    pub(super) fn extend(&mut self, token: &Token, now: At) -> bool {
        self.leases.get_mut(token).map(|(duration_ms, expires_at)| *expires_at = now.plus(*duration_ms)).is_some()
    }

    /// Ends the token's lease and removes the token from the waiting queue. Returns false if the lease had already
    /// ended.
    pub(super) fn revoke(&mut self, token: &Token) -> bool {
        self.waiters.retain(|_, waiter| waiter != token);
        self.leases.remove(token).is_some()
    }

    /// Adds a waiter at the end of the waiting queue, and returns its sequence number.
    pub(super) fn join(&mut self, token: &Token) -> u64 {
        self.last_sequence_number += 1;
        self.waiters.insert(self.last_sequence_number, token.clone());
        self.last_sequence_number
    }
}
