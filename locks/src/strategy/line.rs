//! A model of a line of waiters, as `etcd-lease` and `zookeeper` keep it. Each place belongs to a lease (in ZooKeeper:
//! a session), and disappears with it. The first place holds the lock.

use std::collections::BTreeMap;

use crate::ids::{At, Token};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Line {
    /// The length and the end of each lease.
    leases: BTreeMap<Token, (u64, At)>,
    /// The places by their numbers.
    pub(super) places: BTreeMap<u64, Token>,
    pub(super) last_number: u64,
}

impl Line {
    /// The token of the first place.
    pub fn holder(&self, now: At) -> Option<&str> {
        let is_alive = |token: &&Token| self.leases.get(token).is_some_and(|(_, ends)| *ends > now);
        self.places.values().find(is_alive).map(|token| token.0.as_str())
    }

    pub fn drop_expired(&mut self, now: At) {
        self.leases.retain(|_, (_, ends)| *ends > now);
        self.places.retain(|_, token| self.leases.contains_key(token));
    }

    pub(super) fn has_lease(&self, token: &Token) -> bool {
        self.leases.contains_key(token)
    }

    pub(super) fn has_place(&self, token: &Token) -> bool {
        self.places.values().any(|of| of == token)
    }

    pub(super) fn grant(&mut self, token: &Token, ms: u64, now: At) {
        self.leases.insert(token.clone(), (ms, now.plus(ms)));
    }

    /// Returns false if the lease has ended.
    pub(super) fn extend(&mut self, token: &Token, now: At) -> bool {
        self.leases.get_mut(token).map(|(ms, ends)| *ends = now.plus(*ms)).is_some()
    }

    /// Returns false if the lease had ended before.
    pub(super) fn revoke(&mut self, token: &Token) -> bool {
        self.places.retain(|_, of| of != token);
        self.leases.remove(token).is_some()
    }

    /// Adds a place at the end, and returns its number.
    pub(super) fn join(&mut self, token: &Token) -> u64 {
        self.last_number += 1;
        self.places.insert(self.last_number, token.clone());
        self.last_number
    }
}
