//! The intervals and points ("marks") that the timeline draws. A mark without an end time is still in progress. The
//! oldest marks are dropped, so that the run's state stays small enough to embed in a page and to checkpoint.
//!
//! The `seq` of a mark is the number of the event that it shows.

use borsh::{BorshDeserialize, BorshSerialize};
use domain::action::Action;
pub use domain::action::MarkKind as CauseKind;
use domain::event::EffectAnswer;
use domain::ids::{AttemptId, LockName, Slot};
use domain::log_model::LockReading;
use domain::machine::LockState;

/// How a holder's ownership of a lock ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum HoldEnd {
    /// The holder released the lock, or another client took or removed it.
    Released,
    Expired,
}

/// The maximum number of timeline items kept of each kind.
const MAX_MARKS: usize = 480;
/// How many of the oldest timeline items are dropped when a list reaches `MAX_MARKS`.
const DROP_BATCH: usize = 120;

/// A start and end time, in microseconds. The end is `None` while the interval is in progress.
pub type Span = (u64, Option<u64>);

/// A critical section. While an attempt is in it, its replica believes that it holds the lock.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Section {
    pub seq: u64,
    pub attempt: AttemptId,
    pub schedule: String,
    pub lock: LockName,
    pub epoch: Option<u64>,
    pub span: Span,
    /// The periods during which the store did not list this attempt as the holder.
    pub denied: Vec<Span>,
    /// Whether the attempt began before a strategy change moved the locks to another store, table or key. If so, the
    /// current lock readings say nothing about this attempt.
    pub elsewhere: bool,
    /// Whether this critical section uses a user-supplied lock that the lab cannot read from the store.
    pub is_hidden: bool,
}

/// An interval during which the store reported the same lock holder.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Hold {
    pub lock: LockName,
    pub owner: Option<AttemptId>,
    pub epoch: Option<u64>,
    pub span: Span,
    /// When the lock expires according to the latest read of the store, in microseconds.
    pub expires_us: Option<u64>,
    /// Whether the lock was released or expired. `None` until either happens.
    pub end: Option<HoldEnd>,
}

/// An attempt's wait for the lock.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Wait {
    pub attempt: AttemptId,
    pub schedule: String,
    /// The time spent waiting: from the first acquire request until the attempt gets the lock, enters its critical
    /// section or finishes.
    pub span: Span,
    /// When a store answered "busy", in microseconds.
    pub busy: Vec<u64>,
}

/// A job's side effect that has reached its sink, which accepted or rejected it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Effect {
    pub seq: u64,
    pub attempt: AttemptId,
    pub lock: LockName,
    pub slot: Slot,
    pub epoch: Option<u64>,
    pub answer: EffectAnswer,
    /// How many effects had been accepted for the same slot, including this one. More than 1 means a duplicate.
    pub nth: u32,
    /// When the effect was sent, in microseconds, if known.
    pub sent_us: Option<u64>,
    /// When the sink accepted or rejected the effect, in microseconds.
    pub at_us: u64,
}

/// An in-flight effect: the sender is still waiting for the receiver's reply.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct InFlightEffect {
    pub attempt: AttemptId,
    pub slot: Slot,
    pub epoch: Option<u64>,
    /// When the effect was sent, in microseconds.
    pub sent_us: u64,
    /// The delay that the wire to the bank had at that time.
    pub delay_ms: u64,
    /// Whether the sink has already accepted or rejected the effect, although the sender has no reply yet.
    pub settled: bool,
}

/// An interval during which a replica's process was paused or dead.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Downtime {
    pub replica: String,
    pub span: Span,
    /// Whether the process was killed. Otherwise it was paused.
    pub dead: bool,
}

/// A user's action, or a slot that became due. The timeline draws it in the top row, above its consequences.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Cause {
    pub seq: u64,
    pub at_us: u64,
    /// The cron schedule that the action or slot concerns. `None` if it concerns all schedules.
    pub schedule: Option<String>,
    pub kind: CauseKind,
    /// The label on the timeline.
    pub text: String,
}

impl Cause {
    /// Returns the timeline entry for an action, or `None` for actions that are not drawn, such as `wait`.
    pub(super) fn of_action(seq: u64, at_us: u64, action: &Action) -> Option<Cause> {
        let (kind, text) = match action {
            Action::Set(change) => (CauseKind::Set, crate::ui::words::change(change)),
            _ => action.describe().mark?,
        };
        Some(Cause { seq, at_us, schedule: None, kind, text })
    }
}

/// Everything that the timeline draws, in one list per kind. Each list is ordered by start time.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Track {
    pub sections: Vec<Section>,
    pub holds: Vec<Hold>,
    pub waits: Vec<Wait>,
    pub effects: Vec<Effect>,
    pub flights: Vec<InFlightEffect>,
    pub downtimes: Vec<Downtime>,
    pub causes: Vec<Cause>,
}

fn push<T>(list: &mut Vec<T>, item: T) {
    if list.len() >= MAX_MARKS {
        list.drain(..DROP_BATCH);
    }
    list.push(item);
}

impl Track {
    pub(super) fn add_cause(&mut self, cause: Cause) {
        push(&mut self.causes, cause);
    }

    pub(super) fn begin_section(&mut self, section: Section) {
        push(&mut self.sections, section);
    }

    /// Ends every open `Hold`. Called when a strategy change moves the locks to another store, table or key, because
    /// the lab then stops reading the old locks.
    pub(super) fn move_locks(&mut self, at_us: u64) {
        for section in self.sections.iter_mut().filter(|section| section.span.1.is_none()) {
            section.elsewhere = true;
            close_denial(section, at_us);
        }
        self.holds.iter_mut().for_each(|hold| _ = hold.span.1.get_or_insert(at_us));
    }

    pub(super) fn end_section(&mut self, id: &AttemptId, at_us: u64) {
        if let Some(section) = self.sections.iter_mut().rev().find(|section| section.attempt == *id) {
            close_section(section, at_us);
        }
    }

    /// Ends the critical sections and lock waits of a killed replica. Its in-flight effects are kept only if they have
    /// not reached the sink yet.
    pub(super) fn end_replica(&mut self, replica: &str, at_us: u64) {
        for section in self.sections.iter_mut().filter(|section| section.attempt.replica == replica) {
            close_section(section, at_us);
        }
        for wait in self.waits.iter_mut().filter(|wait| wait.attempt.replica == replica) {
            wait.span.1.get_or_insert(at_us);
        }
        self.flights.retain(|flight| flight.attempt.replica != replica || !flight.settled);
    }

    /// Closes every open `Section`, `Wait` and `Downtime`. Called when the run ends.
    pub(super) fn end_all(&mut self, at_us: u64) {
        self.sections.iter_mut().for_each(|section| close_section(section, at_us));
        self.waits.iter_mut().for_each(|wait| _ = wait.span.1.get_or_insert(at_us));
        self.downtimes.iter_mut().for_each(|stop| _ = stop.span.1.get_or_insert(at_us));
    }

    pub(super) fn begin_wait(&mut self, id: &AttemptId, schedule: String, at_us: u64) {
        push(&mut self.waits, Wait { attempt: id.clone(), schedule, span: (at_us, None), busy: Vec::new() });
    }

    fn open_wait_mut(&mut self, id: &AttemptId) -> Option<&mut Wait> {
        self.waits.iter_mut().rev().find(|wait| wait.attempt == *id && wait.span.1.is_none())
    }

    pub(super) fn add_busy(&mut self, id: &AttemptId, at_us: u64) {
        if let Some(wait) = self.open_wait_mut(id) {
            wait.busy.push(at_us);
        }
    }

    /// Removes the attempt's latest "busy" reply from the timeline. Called when a quorum granted the lock despite that
    /// reply.
    pub(super) fn clear_last_busy(&mut self, id: &AttemptId) {
        if let Some(wait) = self.open_wait_mut(id) {
            wait.busy.pop();
        }
    }

    pub(super) fn end_wait(&mut self, id: &AttemptId, at_us: u64) {
        if let Some(wait) = self.open_wait_mut(id) {
            wait.span.1 = Some(at_us);
        }
    }

    pub(super) fn begin_stop(&mut self, replica: &str, at_us: u64, dead: bool) {
        push(&mut self.downtimes, Downtime { replica: replica.to_owned(), span: (at_us, None), dead });
    }

    pub(super) fn end_stop(&mut self, replica: &str, at_us: u64) {
        for stop in self.downtimes.iter_mut().filter(|stop| stop.replica == replica) {
            stop.span.1.get_or_insert(at_us);
        }
    }

    pub(super) fn send_effect(&mut self, id: &AttemptId, slot: &Slot, epoch: Option<u64>, at_us: u64, delay_ms: u64) {
        push(
            &mut self.flights,
            InFlightEffect { attempt: id.clone(), slot: slot.clone(), epoch, sent_us: at_us, delay_ms, settled: false },
        );
    }

    pub(super) fn end_effect(&mut self, id: &AttemptId) {
        self.flights.retain(|flight| flight.attempt != *id);
    }

    pub(super) fn settle_effect(&mut self, mut effect: Effect) {
        if let Some(flight) = self.flights.iter_mut().find(|flight| flight.attempt == effect.attempt) {
            effect.sent_us = Some(flight.sent_us);
            flight.settled = true;
        }
        push(&mut self.effects, effect);
    }

    /// Applies a lock state read from the store: begins, extends or ends a `Hold`. Also records when a replica is in
    /// its critical section without holding the lock.
    pub(super) fn read_lock(&mut self, reading: &LockReading) {
        let (lock, read_us) = (&reading.lock, reading.at.at_us);
        let held = reading.state == LockState::Held;
        let expires_us = reading.ttl_ms.map(|ms| read_us.saturating_add_signed(ms.saturating_mul(1000)));
        let open = self.holds.iter_mut().rev().find(|hold| hold.lock == *lock && hold.span.1.is_none());
        let mut is_same_hold = false;
        if let Some(hold) = open {
            if held && hold.owner == reading.owner && hold.epoch == reading.epoch {
                hold.expires_us = expires_us;
                is_same_hold = true;
            } else {
                let expired_us = hold.expires_us.filter(|expires| *expires <= read_us);
                let expired = expired_us.is_some() || reading.state == LockState::Expired;
                hold.span.1 = Some(expired_us.unwrap_or(read_us).max(hold.span.0));
                hold.end = Some(if expired { HoldEnd::Expired } else { HoldEnd::Released });
            }
        }
        if held && !is_same_hold {
            push(
                &mut self.holds,
                Hold {
                    lock: lock.clone(),
                    owner: reading.owner.clone(),
                    epoch: reading.epoch,
                    span: (read_us, None),
                    expires_us,
                    end: None,
                },
            );
        }
        for section in self.sections.iter_mut().filter(|section| section.lock == *lock && section.span.1.is_none()) {
            if section.elsewhere {
                continue;
            }
            let agrees = held && reading.owner.as_ref() == Some(&section.attempt);
            // Ignore store readings taken before the critical section began.
            if read_us < section.span.0 {
                continue;
            }
            match section.denied.last_mut().filter(|denied| denied.1.is_none()) {
                Some(denied) if agrees => denied.1 = Some(read_us),
                None if !agrees => section.denied.push((read_us, None)),
                _ => {}
            }
        }
    }
}

fn close_section(section: &mut Section, at_us: u64) {
    section.span.1.get_or_insert(at_us);
    close_denial(section, at_us);
}

fn close_denial(section: &mut Section, at_us: u64) {
    // Discard store readings taken after the critical section ended. The log may list such a reading before the event
    // that ends the section.
    section.denied.retain(|denied| denied.0 < at_us);
    if let Some(denied) = section.denied.last_mut() {
        denied.1.get_or_insert(at_us);
    }
}
