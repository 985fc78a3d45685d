//! The current state of a run, computed from its event log: which replicas run, what their attempts wait for, and what
//! the store last reported about each lock. The runner, the actions and the observer read this state instead of keeping
//! their own.
//!
//! [`RunState`] is not built on [`locks::log_model`], which collects the history of every attempt. `RunState` follows
//! the events in the order of their arrival, and keeps only what exists now: processes, and attempts that have not
//! passed their last gate. It also numbers the gates, and remembers for each attempt the work time that was set when
//! its slot was fired.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use locks::event::{Event, Kind, ProcessName, ProcessState, Source};
use locks::ids::{AttemptId, Endpoint, Gate, LockName, Slot, Token};
use locks::log_model::token_in;
use locks::machine::{LockState, Outcome};
use locks::setup::Setup;
use locks::strategy::{self, LockAt};

use crate::protocol::session::NOT_NEEDED;

/// The current state of a run.
#[derive(Clone, Debug, Default)]
pub struct RunState {
    /// Every replica that was ever started, by name. Killed and removed replicas have [`ProcessState::Gone`].
    pub replicas: BTreeMap<String, ReplicaState>,
    /// What the store last reported about each lock that was ever asked for.
    pub locks: BTreeMap<LockName, ObservedLock>,
    /// The attempt that each token belongs to.
    pub owners: HashMap<Token, AttemptId>,
    /// The processes of stores. Shared stores have none.
    pub stores: BTreeMap<Endpoint, ProcessState>,
    /// Where the current strategy keeps its locks.
    pub lock_at: LockAt,
    /// The current strategy's locks have epochs.
    pub has_epochs: bool,
    /// The lock of the latest `fire`.
    pub latest_lock: Option<LockName>,
    setup: Setup,
    /// How many gates were reached so far. Each stop at a gate gets the next number, because an attempt may reach the
    /// same gate again.
    gates: u64,
}

#[derive(Clone, Debug, Default)]
pub struct ReplicaState {
    /// The number of the replica's process, from 1. Each start gets the next number.
    pub incarnation: u32,
    pub process: Option<ProcessState>,
    /// How many `ready` events are still to come: one after the start, and one after each change of the set-up.
    unready: u32,
    /// The replica's sessions by store and name, including lost ones that it will open again.
    pub sessions: BTreeMap<(Endpoint, String), SessionState>,
    /// The clocks as the replica last reported them, in milliseconds: the offset of the wall clock, and how far the
    /// lease clock was moved ahead.
    pub clocks: (i64, u64),
    /// Slots that were fired to the replica and have not become due.
    pub fired: Vec<Fired>,
    /// The replica's attempts that have no outcome yet or wait at gate `done`.
    pub attempts: BTreeMap<AttemptId, AttemptState>,
    /// The latest attempt that finished.
    pub ended: Option<(AttemptId, Outcome)>,
}

/// A slot that was fired to a replica.
#[derive(Clone, Debug)]
pub struct Fired {
    slot: Slot,
    /// How long the slot's work takes, in microseconds, by the set-up when the slot was fired.
    work_us: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct SessionState {
    /// How many sessions of that name are open. There can be two while the set-up is changed.
    pub open: u32,
    /// When the newest session was opened, in microseconds.
    pub opened_us: u64,
}

#[derive(Clone, Debug)]
pub struct AttemptState {
    pub slot: Slot,
    /// The lock that the attempt competes for.
    pub lock: LockName,
    /// The gates at which the attempt waits with their numbers, the earliest first. There can be two, because a renewal
    /// waits at a gate of its own.
    pub at: VecDeque<(Gate, u64)>,
    /// How long the attempt's work takes, in microseconds.
    work_us: u64,
    /// When the attempt's work will end if nothing stops it earlier, in microseconds of the log's clock. `None`: the
    /// attempt is not at work.
    pub works_until_us: Option<u64>,
    pub outcome: Option<Outcome>,
}

/// What the store last reported about a lock.
#[derive(Clone, Debug, Default)]
pub struct ObservedLock {
    pub state: LockState,
    /// The holder. `None`: nobody holds it, or the log does not tell who does.
    pub owner: Option<AttemptId>,
}

impl ReplicaState {
    /// Does the replica's process run? A paused process does not.
    pub fn runs(&self) -> bool {
        matches!(self.process, Some(ProcessState::Started | ProcessState::Continued))
    }

    /// Has the replica opened the sessions, prepared the statements and set the timers that the current set-up needs?
    pub fn is_ready(&self) -> bool {
        self.unready == 0 && !matches!(self.process, None | Some(ProcessState::Gone))
    }

    pub fn is_paused(&self) -> bool {
        self.process == Some(ProcessState::Stopped)
    }

    /// Are all the replica's sessions with a store open, and were they opened at `since_us` or later?
    pub fn has_sessions(&self, endpoint: Endpoint, since_us: u64) -> bool {
        let mut at_store = self.sessions.iter().filter(|((to, _), _)| *to == endpoint);
        at_store.all(|(_, session)| session.open > 0 && session.opened_us >= since_us)
    }

    /// Whether the replica is idle until the next action: each of its attempts has finished or waits at a gate.
    pub fn is_at_rest(&self) -> bool {
        self.fired.is_empty()
            && self.attempts.values().all(|attempt| attempt.outcome.is_some() || !attempt.at.is_empty())
    }

    /// Does the replica have work left, apart from attempts that have an outcome?
    pub fn has_next(&self) -> bool {
        !self.fired.is_empty() || self.attempts.values().any(|attempt| attempt.outcome.is_none())
    }
}

impl RunState {
    /// Take the next event, in order of arrival.
    pub fn push(&mut self, event: &Event) {
        match &event.kind {
            Kind::Process { process: ProcessName::Replica(name), incarnation, state, .. } => {
                let replica = self.replicas.entry(name.clone()).or_default();
                if *state == ProcessState::Started && replica.incarnation != *incarnation {
                    *replica = ReplicaState { incarnation: *incarnation, unready: 1, ..ReplicaState::default() };
                }
                replica.process = Some(*state);
                if *state == ProcessState::Gone {
                    replica.fired.clear();
                    replica.sessions.clear();
                    replica.attempts.clear();
                }
            }
            Kind::Process { process: ProcessName::Store(endpoint), state, .. } => {
                self.stores.insert(*endpoint, *state);
            }
            Kind::Began { setup, .. } | Kind::Set { setup, .. } => {
                let info = strategy::info(&setup.strategy.strategy);
                self.lock_at = info.map_or(LockAt::Nowhere, |info| info.lock_at);
                self.has_epochs = info.is_some_and(|info| info.has_epochs(setup));
                self.setup = (**setup).clone();
                if matches!(event.kind, Kind::Set { .. }) {
                    self.replicas.values_mut().for_each(|replica| replica.unready += 1);
                }
            }
            Kind::SlotFired { slot, lock, to } => {
                self.latest_lock = Some(lock.clone());
                self.locks.entry(lock.clone()).or_default();
                for name in to {
                    if let Some(replica) = self.replicas.get_mut(name) {
                        replica.fired.push(Fired { slot: slot.clone(), work_us: work_us(&self.setup, name) });
                    }
                }
            }
            Kind::StoreSays { lock, state, owner, .. } => {
                self.locks.insert(lock.clone(), ObservedLock { state: *state, owner: owner.clone() });
            }
            _ => self.push_of_replica(event),
        }
    }

    fn push_of_replica(&mut self, event: &Event) {
        let Source::Replica { name, incarnation } = &event.source else { return };
        match &event.kind {
            Kind::SlotDue { lock, .. } | Kind::Sent { lock, .. } => {
                self.locks.entry(lock.clone()).or_default();
            }
            Kind::Granted { attempt, token, .. } => {
                self.owners.insert(token.clone(), attempt.clone());
            }
            _ => {}
        }
        if let Kind::Sent { attempt: Some(attempt), command, .. } = &event.kind {
            for token in command.params.iter().filter_map(token_in) {
                self.owners.entry(Token(token.to_owned())).or_insert_with(|| attempt.clone());
            }
        }
        let Some(replica) = self.replicas.get_mut(name).filter(|replica| replica.incarnation == *incarnation) else {
            return;
        };
        match &event.kind {
            Kind::Ready => replica.unready = replica.unready.saturating_sub(1),
            Kind::ClockSet { shift_ms, elapsed_ms } => replica.clocks = (*shift_ms, *elapsed_ms),
            Kind::SessionOpened { endpoint, session, .. } => {
                let session = replica.sessions.entry((*endpoint, session.clone())).or_default();
                session.open += 1;
                session.opened_us = event.at_us;
            }
            Kind::SessionClosed { endpoint, session, why } => {
                let key = (*endpoint, session.clone());
                if let Some(session) = replica.sessions.get_mut(&key) {
                    session.open = session.open.saturating_sub(1);
                    if session.open == 0 && why == NOT_NEEDED {
                        replica.sessions.remove(&key);
                    }
                }
            }
            Kind::SlotDue { attempt, slot, lock, .. } => {
                // The work time is the one that was set when the slot was fired.
                let work_us = match replica.fired.iter().position(|fired| fired.slot == *slot) {
                    Some(at) => replica.fired.remove(at).work_us,
                    None => work_us(&self.setup, name),
                };
                // Forget finished attempts of that schedule: they have passed gate `done`.
                replica.attempts.retain(|_, old| old.outcome.is_none() || old.slot.schedule != slot.schedule);
                let new = AttemptState {
                    slot: slot.clone(),
                    lock: lock.clone(),
                    at: VecDeque::new(),
                    work_us,
                    works_until_us: None,
                    outcome: None,
                };
                replica.attempts.insert(attempt.clone(), new);
            }
            Kind::GateReached { attempt, gate, .. } => {
                self.gates += 1;
                if let Some(attempt) = replica.attempts.get_mut(attempt) {
                    attempt.at.push_back((gate.clone(), self.gates));
                }
            }
            Kind::GatePassed { attempt, gate } => {
                if let Some(attempt) = replica.attempts.get_mut(attempt)
                    && let Some(place) = attempt.at.iter().position(|(at, _)| at == gate)
                {
                    attempt.at.remove(place);
                }
                if *gate == Gate::Done {
                    replica.attempts.remove(attempt);
                }
            }
            Kind::Entered { attempt, .. } => {
                if let Some(attempt) = replica.attempts.get_mut(attempt) {
                    attempt.works_until_us = Some(event.at_us.saturating_add(attempt.work_us));
                }
            }
            Kind::WorkEnded { attempt, .. } => {
                if let Some(attempt) = replica.attempts.get_mut(attempt) {
                    attempt.works_until_us = None;
                }
            }
            Kind::Finished { attempt, outcome, .. } => {
                replica.ended = Some((attempt.clone(), *outcome));
                if let Some(attempt) = replica.attempts.get_mut(attempt) {
                    attempt.outcome = Some(*outcome);
                }
            }
            _ => {}
        }
    }

    /// The state of a store's process. `None`: the store is shared, and its process is not the lab's.
    pub fn store(&self, endpoint: Endpoint) -> Option<ProcessState> {
        self.stores.get(&endpoint).copied()
    }

    /// Does a store's process run? Always true for shared stores, whose processes the lab does not know.
    pub fn store_runs(&self, endpoint: Endpoint) -> bool {
        !matches!(self.store(endpoint), Some(ProcessState::Stopped | ProcessState::Gone))
    }

    pub fn stopped_stores(&self) -> BTreeSet<Endpoint> {
        let stopped = self.stores.iter().filter(|(_, state)| **state == ProcessState::Stopped);
        stopped.map(|(endpoint, _)| *endpoint).collect()
    }

    /// Whether no running replica waits for a reply: each attempt has finished, waits at a gate, or is working.
    pub fn has_heard(&self) -> bool {
        let has_reply = |attempt: &AttemptState| {
            attempt.outcome.is_some() || !attempt.at.is_empty() || attempt.works_until_us.is_some()
        };
        let mut running = self.replicas.values().filter(|replica| replica.runs());
        running.all(|replica| replica.fired.is_empty() && replica.attempts.values().all(has_reply))
    }

    /// Whether all running replicas are idle until the next action.
    pub fn is_at_rest(&self) -> bool {
        self.replicas.values().filter(|replica| replica.runs()).all(ReplicaState::is_at_rest)
    }
}

/// How long a replica's work takes, in microseconds.
fn work_us(setup: &Setup, name: &str) -> u64 {
    let own = setup.replica.get(name).and_then(|own| own.work_ms);
    own.unwrap_or(setup.work_ms).saturating_mul(1000)
}
