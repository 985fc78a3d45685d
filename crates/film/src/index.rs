//! Lets a film of a long log skip most of it. Nearly all events are details of one attempt, such as its commands, and a
//! film needs those of a few attempts only. The other events are the main events, which every film needs.

use domain::event::{Event, Kind};
use domain::ids::Slot;
use domain::log_model::RunClock;

use crate::excerpt::{attempt_of, attempts_around};
use crate::focus::slot_of;

/// Grows with its log, one event at a time.
#[derive(Clone, Debug, Default)]
pub struct LogIndex {
    /// One entry for each event: the number of its attempt if it is a detail, and `None` for a main event. Each replica
    /// numbers its own attempts, so a number may select a few events too many, which the film then drops.
    detail_attempt_numbers: Vec<Option<u32>>,
    /// The number of events at the start of the log that have been undone.
    undone_events: usize,
    pub(crate) clock: RunClock,
}

impl LogIndex {
    pub fn of(log: &[Event]) -> LogIndex {
        let mut index = LogIndex::default();
        log.iter().for_each(|event| index.push(event));
        index
    }

    pub fn push(&mut self, event: &Event) {
        if matches!(event.kind, Kind::Undone { .. }) {
            self.undone_events = self.detail_attempt_numbers.len();
        }
        self.detail_attempt_numbers.push(attempt_number_of_detail(event));
        self.clock.apply(event);
    }

    pub(crate) fn without_details<'a>(&self, log: &'a [Event]) -> Vec<&'a Event> {
        self.with_details(log, &[])
    }

    /// A part of the log that makes the same excerpt of these ticks as the whole.
    pub(crate) fn part_with<'a>(&self, log: &'a [Event], ticks: &[Slot]) -> Vec<&'a Event> {
        if ticks.is_empty() {
            return log.iter().skip(self.undone_events).collect();
        }
        let mut attempt_numbers: Vec<u32> =
            attempts_around(&self.without_details(log), ticks).iter().map(|id| id.n).collect();
        attempt_numbers.sort_unstable();
        attempt_numbers.dedup();
        self.with_details(log, &attempt_numbers)
    }

    fn with_details<'a>(&self, log: &'a [Event], attempt_numbers: &[u32]) -> Vec<&'a Event> {
        let number_range = attempt_numbers.iter().min()..=attempt_numbers.iter().max();
        let is_wanted = |number: u32| number_range.contains(&Some(&number)) && attempt_numbers.contains(&number);
        let in_force = log.iter().zip(&self.detail_attempt_numbers).skip(self.undone_events);
        in_force.filter(|(_, detail_number)| detail_number.is_none_or(is_wanted)).map(|(event, _)| event).collect()
    }
}

fn attempt_number_of_detail(event: &Event) -> Option<u32> {
    let kind = &event.kind;
    let is_main_event = slot_of(kind).is_some() || matches!(kind, Kind::Application { .. });
    attempt_of(kind).filter(|_| !is_main_event).map(|id| id.n)
}
