//! Tracks when each replica's process starts, pauses and exits.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

use super::Moment;
use crate::event::{Event, Kind, ProcessName, ProcessState, Source};
use crate::ids::AttemptId;

/// One process of a replica. Each restart creates a new process with the next incarnation number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ProcessRecord {
    pub started: Option<Moment>,
    /// When the process last reported that it is ready: after its start, and after each change of the set-up.
    pub ready: Option<Moment>,
    pub is_stopped: bool,
    pub gone: Option<Moment>,
    /// Time of the latest event that the process wrote, in microseconds.
    pub last_event_us: u64,
}

/// All processes of all replicas, by the replica's name and the incarnation.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct ProcessRecords {
    by_id: BTreeMap<String, BTreeMap<u32, ProcessRecord>>,
}

impl ProcessRecords {
    pub fn get(&self, replica: &str, incarnation: u32) -> Option<&ProcessRecord> {
        self.by_id.get(replica)?.get(&incarnation)
    }

    /// The number of the replica's latest process.
    pub fn incarnation(&self, replica: &str) -> u32 {
        self.by_id.get(replica).and_then(|processes| processes.keys().next_back()).copied().unwrap_or(1)
    }

    /// The process in which an attempt runs.
    pub fn of_attempt(&self, attempt: &AttemptId) -> Option<&ProcessRecord> {
        self.get(&attempt.replica, attempt.incarnation)
    }

    /// All processes, each with its replica's name and its incarnation.
    pub fn iter(&self) -> impl Iterator<Item = (&str, u32, &ProcessRecord)> {
        self.by_id.iter().flat_map(|(replica, processes)| {
            processes.iter().map(|(incarnation, process)| (replica.as_str(), *incarnation, process))
        })
    }

    pub fn apply(&mut self, event: &Event) {
        if let Source::Replica { name, incarnation } = &event.source {
            let process = self.get_mut(name, *incarnation);
            process.last_event_us = process.last_event_us.max(event.at_us);
            if matches!(event.kind, Kind::Ready) {
                process.ready = Some(Moment::of(event));
            }
        }
        if let Kind::Process { process: ProcessName::Replica(name), incarnation, state, .. } = &event.kind {
            let process = self.get_mut(name, *incarnation);
            match state {
                ProcessState::Started => process.started = Some(Moment::of(event)),
                ProcessState::Stopped => process.is_stopped = true,
                ProcessState::Continued => process.is_stopped = false,
                ProcessState::Gone => process.gone = Some(Moment::of(event)),
            }
        }
    }

    fn get_mut(&mut self, replica: &str, incarnation: u32) -> &mut ProcessRecord {
        self.by_id.entry(replica.to_owned()).or_default().entry(incarnation).or_default()
    }
}
