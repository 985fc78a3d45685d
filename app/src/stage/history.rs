//! An in-memory log that supports fast seeking. The run's state is checkpointed every 1,000 events. A seek replays
//! events from the preceding checkpoint.

use locks::event::{Event, Kind};
use locks::judge::Job;

use super::Stage;

/// Events between two checkpoints.
const EVERY: u64 = 1000;

/// A log without gaps, from its first event on, and its checkpoints.
#[derive(Clone, Debug, Default)]
pub struct History {
    events: Vec<Event>,
    checkpoints: Vec<Stage>,
    /// The run's state after the last event.
    end: Stage,
}

impl History {
    /// Append an event. Duplicate and out-of-order events are ignored.
    pub fn push(&mut self, event: Event) {
        if event.seq != self.len() + 1 {
            return;
        }
        if self.len().is_multiple_of(EVERY) {
            self.checkpoints.push(self.end.clone());
        }
        self.end.push(&event);
        self.events.push(event);
    }

    /// The number of the last event.
    pub fn len(&self) -> u64 {
        self.events.len() as u64
    }

    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// Rebuild the run's state as of event `seq`.
    pub fn at(&self, seq: u64) -> Stage {
        let seq = seq.min(self.len());
        let mut stage = self.checkpoints.get((seq.saturating_sub(1) / EVERY) as usize).cloned().unwrap_or_default();
        let from = stage.seq as usize;
        stage.extend(self.events.get(from..seq as usize).unwrap_or_default());
        stage
    }

    /// Returns the name of the schedule that event `seq` belongs to, if any.
    pub fn schedule_of(&self, seq: u64) -> Option<&str> {
        let schedule = match &self.events.get(seq.checked_sub(1)? as usize)?.kind {
            Kind::EffectSent { slot, .. } | Kind::EffectSettled { slot, .. } => &slot.schedule,
            Kind::Sent { lock, .. }
            | Kind::Answered { lock, .. }
            | Kind::Granted { lock, .. }
            | Kind::Entered { lock, .. } => Job::of_lock(lock).schedule,
            _ => return None,
        };
        // Include the schedules of past slots, because a deleted schedule is no longer in the catalog.
        let names = self.end.catalog.iter().map(|known| &known.name).chain(self.end.slots.keys());
        names.map(String::as_str).find(|name| *name == schedule)
    }

    /// The number of the last event that happened at or before a time.
    pub fn seq_at(&self, at_us: u64) -> u64 {
        // Events arrive nearly in order of time, except those of a stopped replica. So search from the end.
        self.events.iter().rev().find(|event| event.at_us <= at_us).map_or(1, |event| event.seq)
    }
}
