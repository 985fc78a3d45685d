//! Tracks attempts from the events that replicas report. In an attempt, one replica tries to run one scheduled firing
//! (slot) of a job.

use borsh::{BorshDeserialize, BorshSerialize};

use super::Moment;
use crate::event::Kind;
use crate::ids::{AttemptId, Endpoint, LockName, Slot};
use crate::machine::Outcome;

/// The lock that an attempt was granted.
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Grant {
    pub at: Moment,
    pub epoch: Option<u64>,
    /// The stores that granted the lock.
    pub nodes: Vec<Endpoint>,
    /// When the replica stops trusting the grant, in microseconds. Renewals move this deadline. `None` if the grant
    /// never expires.
    pub trusted_until_us: Option<u64>,
}

/// The progress of one attempt, from the moment its slot is due to its outcome.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Attempt {
    pub slot: Option<Slot>,
    /// The lock for which the attempt competes.
    pub lock: Option<LockName>,
    pub granted: Option<Grant>,
    /// When the attempt entered its critical section.
    pub entered: Option<Moment>,
    /// When the attempt left its critical section.
    pub left: Option<Moment>,
    pub finished: Option<(Outcome, Moment)>,
}

impl Attempt {
    pub fn epoch(&self) -> Option<u64> {
        self.granted.as_ref()?.epoch
    }

    /// Returns the id of the attempt that the event affects. The caller should then call [`Attempt::apply`] on that
    /// attempt.
    pub fn changed_by(kind: &Kind) -> Option<&AttemptId> {
        match kind {
            Kind::SlotDue { attempt, .. }
            | Kind::SlotTaken { attempt, .. }
            | Kind::Granted { attempt, .. }
            | Kind::Extended { attempt, .. }
            | Kind::Entered { attempt, .. }
            | Kind::Left { attempt, .. }
            | Kind::Finished { attempt, .. } => Some(attempt),
            _ => None,
        }
    }

    /// Updates the attempt from one of its events. A log segment may begin after the attempt's `SlotDue` event, so the
    /// slot and the lock are also read from some later events.
    pub fn apply(&mut self, kind: &Kind, at: Moment) {
        match kind {
            Kind::SlotDue { slot, lock, .. } | Kind::SlotTaken { slot, lock, .. } => {
                self.slot = Some(slot.clone());
                self.lock = Some(lock.clone());
            }
            Kind::Granted { lock, epoch, trusted_until_us, nodes, .. } => {
                self.lock = Some(lock.clone());
                let (epoch, nodes, trusted_until_us) = (*epoch, nodes.clone(), *trusted_until_us);
                self.granted = Some(Grant { at, epoch, nodes, trusted_until_us });
            }
            Kind::Extended { trusted_until_us, .. } => {
                if let Some(grant) = &mut self.granted {
                    grant.trusted_until_us = Some(*trusted_until_us);
                }
            }
            Kind::Entered { lock, .. } => {
                self.lock = Some(lock.clone());
                self.entered = Some(at);
            }
            Kind::Left { .. } => self.left = Some(at),
            Kind::Finished { slot, outcome, .. } => {
                self.slot = Some(slot.clone());
                self.finished = Some((*outcome, at));
            }
            _ => {}
        }
    }
}
