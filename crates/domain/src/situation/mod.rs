//! Which moves are possible. The lab's controls, the engine and the checker of scenario files all ask
//! [`Situation::obstacles`], so they cannot disagree.
//!
//! | module | what it holds |
//! |---|---|
//! | `rule` | what each action needs |
//! | `observe` | follows a run's log, for the controls and the engine |
//! | `predict` | follows a script that has not run, for the checker |

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};

use crate::action::Direction;
use crate::ids::Endpoint;
use crate::setup::Setup;

mod observe;
mod predict;
mod rule;

pub use rule::Obstacle;

/// The state of the process of a replica or a store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Status {
    #[default]
    Running,
    Paused,
    Killed,
}

/// The faults of one network link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct LinkFaults {
    pub is_cut: bool,
    pub delay_ms: u64,
    pub holds_requests: bool,
    pub holds_replies: bool,
    /// Whether there is an `error_reply` that `let_go` may withdraw.
    has_error_reply: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct ReplicaSituation {
    status: Status,
    /// Whether its present process has been given a tick.
    has_tick: bool,
    /// `None` if the number is unknown, because only a log can tell it.
    running_attempts: Option<u32>,
    clock_shift_ms: i64,
}

/// The processes and the faults of a run at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Situation {
    replicas: BTreeMap<String, ReplicaSituation>,
    removed: BTreeSet<String>,
    /// The replicas that the current step removes, unless it fails.
    pending_removals: Vec<String>,
    fired_schedules: BTreeSet<String>,
    /// The stores that have been mentioned. The others count as running.
    stores: BTreeMap<Endpoint, Status>,
    /// By replica and endpoint. A link to a standby begins at its primary, and has that store's name.
    links: BTreeMap<(String, Endpoint), LinkFaults>,
    /// Whether the lab manages the stores' processes. Shared external stores log no process events.
    pub has_own_stores: bool,
}

impl LinkFaults {
    fn set_hold(&mut self, direction: Direction, holds: bool) {
        match direction {
            Direction::Request => self.holds_requests = holds,
            Direction::Reply => self.holds_replies = holds,
        }
    }

    /// Whether messages get through in both directions, possibly with a delay.
    pub fn passes(self) -> bool {
        !self.is_cut && !self.holds_requests && !self.holds_replies
    }
}

impl Situation {
    /// The situation before a run's first step.
    pub fn new(setup: &Setup) -> Situation {
        let replicas = setup.replicas.iter().map(|name| (name.clone(), ReplicaSituation::default())).collect();
        Situation { replicas, ..Situation::default() }
    }

    /// The replicas that are part of the run, including the killed ones.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.replicas.keys().map(String::as_str)
    }

    pub fn replica(&self, name: &str) -> Option<Status> {
        self.replicas.get(name).map(|replica| replica.status)
    }

    pub fn was_removed(&self, name: &str) -> bool {
        self.removed.contains(name)
    }

    pub fn clock(&self, name: &str) -> i64 {
        self.replicas.get(name).map_or(0, |replica| replica.clock_shift_ms)
    }

    pub fn has_fired(&self) -> bool {
        !self.fired_schedules.is_empty()
    }

    pub fn store(&self, store: Endpoint) -> Status {
        self.stores.get(&store).copied().unwrap_or_default()
    }

    pub fn standby_of(&self, primary: Endpoint) -> Option<Endpoint> {
        self.stores.keys().copied().find(|store| store.primary() == Some(primary))
    }

    pub fn link(&self, from: &str, to: Endpoint) -> LinkFaults {
        self.links.get(&(from.to_owned(), to)).copied().unwrap_or_default()
    }

    /// The links that have or had a fault.
    pub fn links(&self) -> impl Iterator<Item = (&str, Endpoint, LinkFaults)> {
        self.links.iter().map(|((from, to), link)| (from.as_str(), *to, *link))
    }

    /// Whether a request gets an answer, if its sender waits long enough.
    pub fn reaches(&self, from: &str, to: Endpoint) -> bool {
        self.link(from, to).passes() && self.store(to) == Status::Running
    }

    fn link_mut(&mut self, from: &str, to: Endpoint) -> &mut LinkFaults {
        self.links.entry((from.to_owned(), to)).or_default()
    }

    fn update_replica(&mut self, name: &str, change: impl FnOnce(&mut ReplicaSituation)) {
        if let Some(replica) = self.replicas.get_mut(name) {
            change(replica);
        }
    }

    fn set_status(&mut self, name: &str, status: Status) {
        self.removed.remove(name);
        let replica = self.replicas.entry(name.to_owned()).or_default();
        replica.status = status;
        if status == Status::Killed {
            replica.has_tick = false;
            replica.running_attempts = None;
        }
    }

    fn remove(&mut self, name: &str) {
        if self.replicas.remove(name).is_some() {
            self.links.retain(|(from, _), _| from != name);
            self.removed.insert(name.to_owned());
        }
    }
}
