//! Counts what one tick has cost.

use domain::event::{Event, Kind};
use serde::{Deserialize, Serialize};

use crate::MessageVerb;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    /// The jobs that have begun.
    pub jobs: u32,
    /// The payments that were sent, whatever became of them.
    pub bank_calls: u32,
    /// The lock's commands. One that goes to five nodes counts five times.
    pub commands: u32,
    pub retries: u32,
}

impl Tally {
    /// What all ticks of a log have cost.
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> Tally {
        let mut tally = Tally::default();
        events.into_iter().for_each(|event| tally.count(&event.kind));
        tally
    }

    pub(crate) fn count(&mut self, kind: &Kind) {
        match kind {
            Kind::Entered { .. } => self.jobs += 1,
            Kind::EffectSent { .. } => self.bank_calls += 1,
            Kind::Sent { command, .. } if command.name.known().and_then(MessageVerb::of).is_some() => {
                self.commands += 1
            }
            _ => {}
        }
    }
}
