//! An in-memory log that supports fast seeking. The run's state is checkpointed every 1,000 events. A seek replays
//! events from the preceding checkpoint.

use domain::event::{Event, Kind, in_force};
use film::LogIndex;

use super::RunProjection;

/// The number of events between two checkpoints of the run's state.
const CHECKPOINT_INTERVAL: u64 = 1000;

/// A run's complete event log, with periodic checkpoints of the run's state.
#[derive(Clone, Debug, Default)]
pub struct SeekableLog {
    events: Vec<Event>,
    index: LogIndex,
    checkpoints: Vec<RunProjection>,
    /// The run's state after the last event.
    end: RunProjection,
}

impl SeekableLog {
    pub fn with_capacity(events: usize) -> SeekableLog {
        SeekableLog { events: Vec::with_capacity(events), ..SeekableLog::default() }
    }

    /// Append an event. Duplicate and out-of-order events are ignored.
    pub fn push(&mut self, event: Event) {
        if event.seq != self.len() + 1 {
            return;
        }
        if self.len().is_multiple_of(CHECKPOINT_INTERVAL) {
            self.checkpoints.push(self.end.clone());
        }
        self.end.push(&event);
        self.index.push(&event);
        self.events.push(event);
    }

    /// The number of events, which is also the sequence number of the last one.
    pub fn len(&self) -> u64 {
        self.events.len() as u64
    }

    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    pub fn events(&self) -> &[Event] {
        &self.events
    }

    pub fn index(&self) -> &LogIndex {
        &self.index
    }

    /// Rebuild the run's state as of event `seq`.
    pub fn at(&self, seq: u64) -> RunProjection {
        self.move_to(seq, None)
    }

    /// Like [`SeekableLog::at`], but goes on from an `earlier` state of this log if that is closer than a checkpoint.
    pub fn move_to(&self, seq: u64, earlier: Option<RunProjection>) -> RunProjection {
        let seq = seq.min(self.len());
        let checkpoint_index = seq.saturating_sub(1) / CHECKPOINT_INTERVAL;
        let nearby_state = earlier.filter(|run| (checkpoint_index * CHECKPOINT_INTERVAL..=seq).contains(&run.seq));
        let mut run =
            nearby_state.or_else(|| self.checkpoints.get(checkpoint_index as usize).cloned()).unwrap_or_default();
        let from = run.seq as usize;
        run.extend(self.events.get(from..seq as usize).unwrap_or_default());
        run
    }

    /// The number of the last event before the latest `count` actions. Refused actions and time do not count.
    pub fn seq_before(&self, count: usize) -> Option<u64> {
        let mut refused_step = None;
        let mut actions = in_force(&self.events).iter().rev().filter(|event| match &event.kind {
            Kind::StepEnded { step: step @ 1.., problem: Some(_) } => {
                refused_step = Some(step);
                false
            }
            Kind::StepBegan { step: step @ 1.., action } => refused_step != Some(step) && !action.only_passes_time(),
            Kind::TimePassed { action } => !action.only_passes_time(),
            _ => false,
        });
        let earliest_action = actions.nth(count.checked_sub(1)?)?;
        Some(earliest_action.seq - 1)
    }
}
