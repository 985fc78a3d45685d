//! Describes the store in a lesson animation. It shows the lock's state as read from the store, not as the replicas
//! believe it to be.

use std::collections::{BTreeMap, BTreeSet};

use locks::event::{Event, Kind, Param, ProcessName, ProcessState, Source};
use locks::ids::{Endpoint, LockName};
use locks::log_model::LockReading;
use locks::machine::LockState;
use locks::strategy::{self, LockAt};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreLane {
    /// The replicas that hold a lock. There can be several only if the strategy uses a separate lock for each slot.
    pub holders: Vec<String>,
    /// The Redis nodes of a lock that needs a majority. Empty for other locks.
    pub nodes: Vec<Node>,
    /// Whether the last lease ran out, and nobody has taken the lock since.
    pub is_expired: bool,
    /// Whether the store contains a claim that marks a slot as done.
    pub has_done_claim: bool,
    pub status_text: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Node {
    Free,
    /// The node stores the lock key of the named replica.
    Held(String),
    Down,
    /// The node has restarted without its data, and no key was written to it since.
    Restarted,
}

#[derive(Clone, Debug, Default)]
pub(super) struct StoreState {
    /// Where the lock is stored, or `None` if the strategy has no lock.
    lock_at: Option<LockAt>,
    pub(super) has_lease: bool,
    /// The state that the store last reported for each lock.
    locks: BTreeMap<LockName, LockReading>,
    /// The locks that were released. For a lock on one slot (a claim), this means that the slot is marked as done.
    released: BTreeSet<LockName>,
    /// The replica that held a lock most recently.
    last_holder: Option<String>,
    nodes: BTreeMap<u8, Node>,
    /// Maps each lock token to the replica that sent it in an `acquire` command.
    senders: BTreeMap<String, String>,
}

impl StoreState {
    pub(super) fn has_lock(&self) -> bool {
        self.lock_at.is_some()
    }

    /// Whether the lock is kept on several nodes, so that the answer of a single node decides nothing.
    pub(super) fn is_quorum(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// Whether each slot has its own lock (a claim), which also records whether the slot is done.
    pub(super) fn is_claim(&self) -> bool {
        self.lock_at == Some(LockAt::SlotRow)
    }

    pub(super) fn apply(&mut self, event: &Event) {
        match (&event.kind, &event.source) {
            (Kind::Began { setup, .. } | Kind::Set { setup, .. }, _) => {
                let info = strategy::info(&setup.strategy.strategy);
                self.has_lease = info.is_some_and(|info| info.has_lease);
                let lock_at = info.map(|info| info.lock_at);
                self.lock_at = lock_at.filter(|at| *at != LockAt::Nowhere);
                self.nodes = match lock_at {
                    Some(LockAt::Keys { nodes: nodes @ 2.., .. }) => (1..=nodes).map(|n| (n, Node::Free)).collect(),
                    _ => BTreeMap::new(),
                };
            }
            (Kind::Sent { attempt: Some(attempt), command, .. }, _) if command.name == "acquire" => {
                for param in &command.params {
                    if let Param::Text(token) = param {
                        self.senders.insert(token.clone(), attempt.replica.clone());
                    }
                }
            }
            (Kind::Key { value, .. }, Source::Store(Endpoint::Redis(number))) => {
                let holder = value.as_ref().and_then(|token| self.senders.get(token));
                match (self.nodes.get_mut(number), holder) {
                    (Some(node), Some(holder)) => *node = Node::Held(holder.clone()),
                    (Some(node @ Node::Held(_)), None) => *node = Node::Free,
                    _ => {}
                }
            }
            (Kind::Process { process: ProcessName::Store(Endpoint::Redis(number)), state, .. }, _) => {
                match (self.nodes.get_mut(number), state) {
                    (Some(node), ProcessState::Gone) => *node = Node::Down,
                    (Some(node @ Node::Down), ProcessState::Started) => *node = Node::Restarted,
                    _ => {}
                }
            }
            _ => {
                let Some(reading) = LockReading::of(event) else { return };
                if let Some(owner) = &reading.owner {
                    self.last_holder = Some(owner.replica.clone());
                }
                let is_free = reading.state == LockState::Free;
                let before = self.locks.insert(reading.lock.clone(), reading);
                let released = before.filter(|before| is_free && before.state == LockState::Held);
                self.released.extend(released.map(|before| before.lock));
            }
        }
    }

    pub(super) fn lane(&self) -> Option<StoreLane> {
        Some(match self.lock_at? {
            LockAt::Keys { nodes: 2.., quorum } => self.quorum_lane(usize::from(quorum)),
            _ => self.single_lane(),
        })
    }

    /// Returns a text to highlight if a lease has expired, or if several slots are claimed at once.
    pub(super) fn highlight(&self) -> Option<String> {
        let store = self.lane()?;
        match store.holders.len() {
            0 if store.is_expired => Some(format!("{}'s lease ran out", self.last_holder.as_ref()?)),
            2.. => Some("each slot has its own claim".to_owned()),
            _ => None,
        }
    }

    /// Returns the lock's holder if it is not `replica`. A late release by `replica` could free that holder's lock.
    /// Always `None` for quorum locks, slot claims and locks without a lease.
    pub(super) fn other_holder(&self, replica: &str) -> Option<String> {
        let applies = self.has_lease && !self.is_quorum() && !self.is_claim();
        self.lane().filter(|_| applies)?.holders.pop().filter(|holder| holder != replica)
    }

    /// The time from `now_us` until the held lock expires. `None`: no lock is held, or it does not expire.
    pub(super) fn lease_left_us(&self, now_us: u64) -> Option<u64> {
        let reading = self.readings(LockState::Held).next()?;
        let ttl_us = u64::try_from(reading.ttl_ms?).ok()?.saturating_mul(1000);
        Some(reading.at.at_us.saturating_add(ttl_us).saturating_sub(now_us))
    }

    fn readings(&self, state: LockState) -> impl Iterator<Item = &LockReading> {
        self.locks.values().filter(move |reading| reading.state == state)
    }

    /// Describes a lock that a single store keeps.
    fn single_lane(&self) -> StoreLane {
        let is_claim = self.is_claim();
        let owners = |state| self.readings(state).filter_map(|reading| Some(reading.owner.as_ref()?.replica.clone()));
        let holders: Vec<String> = owners(LockState::Held).collect();
        let status_text = match (holders.as_slice(), owners(LockState::Expired).next()) {
            ([one], _) if is_claim => format!("{one} has claimed the slot"),
            ([one], _) => format!("{one} holds the lock"),
            ([], Some(owner)) if is_claim => format!("{owner}'s claim has run out"),
            ([], Some(owner)) => format!("{owner}'s lease has run out"),
            ([], None) if is_claim => match self.released.len() {
                0 => "nobody has claimed the slot".to_owned(),
                1 => "the slot is marked as done".to_owned(),
                slots => format!("{slots} slots are marked as done"),
            },
            ([], None) if self.readings(LockState::Expired).next().is_some() => "the lease has run out".to_owned(),
            ([], None) => "nobody holds the lock".to_owned(),
            (several, _) => format!("{} have claimed one slot each", several.join(" and ")),
        };
        let is_expired = self.readings(LockState::Expired).next().is_some();
        StoreLane {
            holders,
            nodes: Vec::new(),
            is_expired,
            has_done_claim: is_claim && !self.released.is_empty(),
            status_text,
        }
    }

    fn quorum_lane(&self, quorum: usize) -> StoreLane {
        let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
        let mut facts = Vec::new();
        for (number, node) in &self.nodes {
            match node {
                Node::Held(holder) => *counts.entry(holder).or_default() += 1,
                Node::Down => facts.push(format!("node {number} is down")),
                Node::Restarted => facts.push(format!("node {number} came back empty")),
                Node::Free => {}
            }
        }
        facts
            .extend(counts.iter().map(|(holder, count)| format!("{holder} has {count} of {} nodes", self.nodes.len())));
        StoreLane {
            holders: counts.iter().filter(|(_, count)| **count >= quorum).map(|(name, _)| (*name).clone()).collect(),
            nodes: self.nodes.values().cloned().collect(),
            is_expired: false,
            has_done_claim: false,
            status_text: if facts.is_empty() { "all nodes are free".to_owned() } else { facts.join(", ") },
        }
    }
}
