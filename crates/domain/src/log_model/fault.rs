//! Tracks when each injected fault begins and ends.

use borsh::{BorshDeserialize, BorshSerialize};

use super::Moment;
use crate::event::{Event, Fault, Kind};

/// A fault and how long it lasted.
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct FaultSpan {
    number: u32,
    pub what: Fault,
    pub began: Moment,
    /// `None` while the fault is active.
    pub ended: Option<Moment>,
}

/// All faults of a run, in the order in which the log reported them.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Faults {
    spans: Vec<FaultSpan>,
}

impl Faults {
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    pub fn iter(&self) -> std::slice::Iter<'_, FaultSpan> {
        self.spans.iter()
    }

    pub fn apply(&mut self, event: &Event) {
        match &event.kind {
            Kind::FaultBegan { fault, what } => {
                let began = Moment::of(event);
                self.spans.push(FaultSpan { number: *fault, what: what.clone(), began, ended: None });
            }
            Kind::FaultEnded { fault, .. } => {
                if let Some(span) = self.spans.iter_mut().rev().find(|span| span.number == *fault) {
                    span.ended = Some(Moment::of(event));
                }
            }
            _ => {}
        }
    }
}
