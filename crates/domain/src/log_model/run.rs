//! What a run's replicas are doing at one moment of its log. The stage and the timeline both draw from this, so they
//! agree on who has the lock, who is paused, and which attempt is a retry.

use std::collections::{BTreeMap, BTreeSet};

use super::{Attempt, ProcessRecords};
use crate::event::{Event, Fault, Kind, ProcessName, ProcessState};
use crate::ids::AttemptId;
use crate::machine::Outcome;

#[derive(Clone, Debug, Default)]
pub struct RunModel {
    pub attempts: BTreeMap<AttemptId, Attempt>,
    /// The faults that have begun and not ended.
    pub active_faults: Vec<Fault>,
    processes: ProcessRecords,
    /// The replicas that are paused or down.
    halted: BTreeSet<String>,
}

impl RunModel {
    pub fn apply(&mut self, event: &Event) {
        self.processes.apply(event);
        if let Some(id) = event.kind.attempt() {
            self.attempts.entry(id.clone()).or_default().apply(event);
        }

        match &event.kind {
            Kind::FaultBegan { what, .. } => {
                self.active_faults.push(what.clone());
                if let Fault::Pause { process } | Fault::Kill { process } = what
                    && let ProcessName::Replica(name) = process
                {
                    self.halted.insert(name.clone());
                }
            }
            Kind::FaultEnded { what, .. } => self.active_faults.retain(|other| other != what),
            Kind::Process { process: ProcessName::Replica(name), state, .. } => match state {
                ProcessState::Stopped | ProcessState::Gone => _ = self.halted.insert(name.clone()),
                ProcessState::Started | ProcessState::Continued => _ = self.halted.remove(name),
            },
            _ => {}
        }
    }

    /// Whether the attempt cannot go on, because its process is paused or has ended.
    pub fn is_halted(&self, id: &AttemptId) -> bool {
        self.halted.contains(&id.replica) || self.processes.of_attempt(id).is_some_and(|process| process.gone.is_some())
    }

    /// The replica's latest attempt that has not finished, among those whose beginning the log has.
    pub fn unfinished_attempt(&self, replica: &str) -> Option<&Attempt> {
        let own = self.attempts.iter().filter(|(id, _)| id.replica == replica);
        own.map(|(_, attempt)| attempt).rfind(|attempt| attempt.due_us.is_some() && attempt.finished.is_none())
    }

    /// The other attempts at the tick of this one.
    pub fn rivals<'a>(&'a self, id: &'a AttemptId) -> impl Iterator<Item = (&'a AttemptId, &'a Attempt)> {
        let slot = self.attempts.get(id).and_then(|attempt| attempt.slot.as_ref());
        self.attempts.iter().filter(move |(other, attempt)| *other != id && attempt.slot.as_ref() == slot)
    }

    /// Whether the tick was tried before without success: by this replica, or by one that has failed since.
    /// `has_expired` says whether the lock's latest lease has run out.
    pub fn is_retry(&self, id: &AttemptId, has_expired: bool, is_on_timers: bool) -> bool {
        self.rivals(id).any(|(other, attempt)| match attempt.outcome() {
            Some(Outcome::Executed) => false,
            Some(Outcome::Skipped) => other.replica == id.replica || (has_expired && !is_on_timers),
            Some(_) => !attempt.has_heard_of_repeat(),
            None => self.is_halted(other) || (attempt.granted.is_some() && has_expired),
        })
    }
}
