//! Reconstructs from the event log each replica's path through its strategy's state machine.

use std::collections::BTreeMap;

use domain::event::{Event, Kind, ProcessName, ProcessState, Source};
use domain::ids::{AttemptId, Slot};
use domain::setup::{Setup, StrategyName};

use super::graph::END;

/// A transition that an attempt took.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TakenTransition {
    pub from: String,
    pub to: String,
    /// How often the transition was taken.
    pub times: u32,
    /// The sequence number of the event at which the transition was last taken.
    pub seq: u64,
}

/// The path of an attempt through its strategy's state machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttemptPath {
    pub attempt: AttemptId,
    pub slot: Slot,
    /// The strategy at the start of the attempt.
    pub strategy: StrategyName,
    /// The name of the current state. `END` once the attempt has returned to the initial state.
    pub at: String,
    /// The taken transitions, in the order in which each was first taken.
    pub moves: Vec<TakenTransition>,
}

/// A replica's process state, and the path of its latest attempt through the state machine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaTrace {
    pub process: Option<ProcessState>,
    /// The state transitions of the replica's latest attempt. `None` if the replica has made no attempt yet.
    pub attempt_path: Option<AttemptPath>,
}

/// Each replica's position in its strategy's state machine, for one cron schedule.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MachineTrace {
    setup: Setup,
    /// Replicas by name.
    pub by_replica: BTreeMap<String, ReplicaTrace>,
    /// The replica that most recently entered its critical section.
    last_entered: Option<String>,
}

impl MachineTrace {
    /// Replays `events` to find each replica's position in its state machine, for the cron schedule `schedule`.
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>, schedule: &str) -> MachineTrace {
        let mut trace = MachineTrace::default();
        for event in events {
            trace.push(event, schedule);
        }
        trace
    }

    pub(crate) fn push(&mut self, event: &Event, schedule: &str) {
        match (&event.source, &event.kind) {
            (_, Kind::Began { setup, .. } | Kind::Undone { setup, .. }) => {
                self.last_entered = None;
                self.setup = Setup::clone(setup);
                self.by_replica = setup.replicas.iter().map(|name| (name.clone(), ReplicaTrace::default())).collect();
            }
            (_, Kind::Set { setup, .. }) => self.setup = Setup::clone(setup),
            (_, Kind::Process { process: ProcessName::Replica(name), state, .. }) => {
                let replica_trace = self.by_replica.entry(name.clone()).or_default();
                replica_trace.process = Some(*state);
                if *state == ProcessState::Started {
                    replica_trace.attempt_path = None;
                }
            }
            (Source::Replica { name, .. }, Kind::SlotDue { attempt, slot, .. }) if slot.schedule == schedule => {
                let strategy = self.setup.of_replica(name).strategy;
                let replica_trace = self.by_replica.entry(name.clone()).or_default();
                // Ignore a slot that becomes due while the previous attempt is still running. The replica skips such a
                // slot.
                if replica_trace
                    .attempt_path
                    .as_ref()
                    .is_none_or(|attempt_path| attempt_path.moves.is_empty() || attempt_path.at == END)
                {
                    let (attempt, slot) = (attempt.clone(), slot.clone());
                    replica_trace.attempt_path =
                        Some(AttemptPath { attempt, slot, strategy, at: String::new(), moves: Vec::new() });
                }
            }
            (Source::Replica { name, .. }, Kind::Strategy { attempt: Some(id), from, to, .. }) => {
                let attempt_path =
                    self.by_replica.get_mut(name).and_then(|replica_trace| replica_trace.attempt_path.as_mut());
                if let Some(attempt_path) = attempt_path.filter(|attempt_path| attempt_path.attempt == *id) {
                    attempt_path.record_transition(event.seq, from, to);
                }
            }
            (Source::Replica { name, .. }, Kind::Entered { lock, .. }) if lock.split('@').next() == Some(schedule) => {
                self.last_entered = Some(name.clone());
            }
            _ => {}
        }
    }

    /// Returns the replica to highlight: `chosen` if it exists, otherwise the last replica to enter its critical
    /// section.
    pub fn highlighted_replica(&self, chosen: &str) -> Option<&str> {
        let is_known = |name: &&str| self.by_replica.contains_key(*name);
        let chosen = Some(chosen).filter(is_known).or(self.last_entered.as_deref().filter(is_known));
        let name = chosen.or(self.by_replica.keys().next().map(String::as_str))?;
        self.by_replica.get_key_value(name).map(|(name, _)| name.as_str())
    }

    /// Returns the strategy of the replica's latest attempt. Before the first attempt, returns the configured strategy.
    pub fn strategy(&self, name: &str) -> StrategyName {
        let attempt_path = self.by_replica.get(name).and_then(|replica_trace| replica_trace.attempt_path.as_ref());
        attempt_path.map_or_else(|| self.setup.of_replica(name).strategy, |attempt_path| attempt_path.strategy.clone())
    }
}

impl ReplicaTrace {
    /// Returns the name of the replica's current state, which is `initial_state` before any transition.
    pub fn key<'a>(&'a self, initial_state: &'a str) -> &'a str {
        self.attempt_path.as_ref().map_or(initial_state, |attempt_path| {
            if attempt_path.at.is_empty() { initial_state } else { &attempt_path.at }
        })
    }
}

impl AttemptPath {
    fn record_transition(&mut self, seq: u64, from: &str, to: &str) {
        match self.moves.iter_mut().find(|taken| taken.from == from && taken.to == to) {
            Some(repeated) => (repeated.times, repeated.seq) = (repeated.times + 1, seq),
            None => self.moves.push(TakenTransition { from: from.to_owned(), to: to.to_owned(), times: 1, seq }),
        }
        let has_ended = self.moves.first().is_some_and(|first| first.from == to);
        self.at = if has_ended { END.to_owned() } else { to.to_owned() };
    }

    /// Looks up the transition `from` → `to`. Returns `None` if this attempt never took it.
    pub fn took(&self, from: &str, to: &str) -> Option<&TakenTransition> {
        self.moves.iter().find(|taken| taken.from == from && taken.to == to)
    }
}
