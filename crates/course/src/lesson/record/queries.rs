//! Queries on a run's log, used to check lesson tasks.

use std::collections::BTreeMap;

use domain::event::{EffectAnswer, Fault, ProcessName};
use domain::guard::Guard;
use domain::ids::Slot;
use domain::judge::{Finding, Verdict};
use domain::log_model::{Process, SettledEffect};
use domain::machine::LockState;
use domain::setup::Setup;

use super::{AttemptRecord, MAX_DELAY_US, Moment, Record, SCHEDULE, Span};

impl Record {
    /// Returns the verdict on the events logged so far.
    pub fn verdict(&self) -> Verdict {
        self.judge.verdict()
    }

    /// Returns the replicas that are ready and have not been killed, including paused ones.
    pub fn alive(&self) -> Vec<&str> {
        let alive = self.processes.iter().filter(|(_, _, process)| process.ready.is_some() && process.gone.is_none());
        alive.map(|(replica, _, _)| replica).collect()
    }

    pub fn is_any_stopped(&self) -> bool {
        self.processes.iter().any(|(_, _, process)| process.gone.is_none() && process.is_stopped)
    }

    /// Returns the slots of the job [`SCHEDULE`] in order, each with the time of its first attempt.
    pub fn slots(&self) -> Vec<(&Slot, Moment)> {
        let mut slots: BTreeMap<&Slot, Moment> = BTreeMap::new();
        for attempt in self.attempts.values() {
            if let Some(slot) = attempt.slot.as_ref().filter(|slot| slot.schedule == SCHEDULE) {
                let first = slots.entry(slot).or_insert(attempt.due);
                if attempt.due.at_us < first.at_us {
                    *first = attempt.due;
                }
            }
        }
        slots.into_iter().collect()
    }

    /// The attempts at a slot, in the order in which they began.
    pub fn of_slot(&self, slot: &Slot) -> Vec<&AttemptRecord> {
        let mut attempts: Vec<&AttemptRecord> =
            self.attempts.values().filter(|attempt| attempt.slot.as_ref() == Some(slot)).collect();
        attempts.sort_by_key(|attempt| attempt.due.at_us);
        attempts
    }

    /// Returns all attempts to run the most recent slot.
    pub fn newest(&self) -> Vec<&AttemptRecord> {
        self.slots().last().map(|(slot, _)| self.of_slot(slot)).unwrap_or_default()
    }

    /// Returns the set-up with which `attempts` began, or `None` if they differ in strategy or guard. Returns the
    /// current set-up if `attempts` is empty.
    pub fn setup_of<'a>(&'a self, attempts: impl IntoIterator<Item = &'a AttemptRecord>) -> Option<&'a Setup> {
        let mut setups = attempts.into_iter().map(|attempt| &attempt.setup);
        let Some(first) = setups.next() else { return Some(&self.setup) };
        setups.all(|other| other.strategy == first.strategy && other.guard == first.guard).then_some(first)
    }

    /// Returns the payments for `slot` that the bank accepted.
    pub fn accepted<'a>(&'a self, slot: &'a Slot) -> impl Iterator<Item = &'a SettledEffect> {
        let effects = self.settled.iter().filter(move |effect| effect.slot == *slot);
        effects.filter(|effect| effect.answer == EffectAnswer::Accepted)
    }

    /// Returns the payments for `slot` that the bank rejected because of the check `guard`.
    pub fn rejected<'a>(&'a self, slot: &'a Slot, guard: Guard) -> impl Iterator<Item = &'a SettledEffect> {
        let effects = self.settled.iter().filter(move |effect| effect.slot == *slot);
        effects.filter(move |effect| effect.answer == EffectAnswer::Rejected(guard))
    }

    /// Whether a slot's result is final. Every replica that was ready for the slot must have finished or died. Delayed
    /// events from the bank must also have had time to arrive.
    pub fn is_closed(&self, slot: &Slot) -> bool {
        let attempts = self.of_slot(slot);
        let Some(first) = attempts.first() else { return false };
        let mut ended_us = first.due.at_us;
        for attempt in &attempts {
            let gone = self.processes.get(&attempt.replica, attempt.incarnation).and_then(|process| process.gone);
            let Some(ended) = attempt.finished.map(|(_, at)| at).or(gone) else { return false };
            ended_us = ended_us.max(ended.at_us);
        }
        let has_tried = |replica: &str, incarnation: u32| {
            attempts.iter().any(|attempt| attempt.replica == replica && attempt.incarnation == incarnation)
        };
        // If timers fire the slots, any ready replica may still start an attempt. If a scenario step fired the slot,
        // all attempts have already started.
        let is_any_missing = self.setup.cron
            && self.processes.iter().any(|(replica, incarnation, process)| {
                was_ready(process, first.due) && process.gone.is_none() && !has_tried(replica, incarnation)
            });
        !is_any_missing && (self.ended || self.now_us >= ended_us.saturating_add(MAX_DELAY_US))
    }

    /// Returns the overlaps of critical sections that the log proves, leaving out those that are only suspected.
    pub fn overlaps(&self) -> Vec<Finding> {
        self.verdict().overlaps.into_iter().filter(|finding| finding.certain).collect()
    }

    /// Returns the pauses of `replica` that began while it held the lock, according to the store.
    pub fn hits(&self, replica: &str) -> impl Iterator<Item = &Span> {
        let is_pause =
            move |what: &Fault| matches!(what, Fault::Pause { process: ProcessName::Replica(name) } if name == replica);
        self.faults.iter().filter(move |span| is_pause(&span.what) && self.holder_at(span.began) == Some(replica))
    }

    /// Whether any fault began while a replica held the lock, according to the store.
    pub fn has_hit(&self) -> bool {
        self.faults.iter().any(|span| self.holder_at(span.began).is_some())
    }

    /// Returns the replica that held the lock at `at`, according to the store.
    pub fn holder_at(&self, at: Moment) -> Option<&str> {
        let before = self.lock_readings.iter().filter(|reading| reading.at.at_us <= at.at_us);
        let last = before.max_by_key(|reading| (reading.at.at_us, reading.at.seq))?;
        if last.state != LockState::Held {
            return None;
        }
        let owner = last.owner.as_ref()?;
        // The reading that shows a release may come only after the holder has finished.
        let finished_us = self.attempts.get(owner).and_then(|attempt| attempt.finished_us());
        if finished_us.is_some_and(|finished_us| finished_us <= at.at_us) {
            return None;
        }
        Some(&owner.replica)
    }

    /// Finds the first reading that shows a lock in `state`, and has not ended before `since_us`.
    pub fn first_reported(&self, state: LockState, since_us: u64) -> Option<Moment> {
        let readings = self.lock_readings.iter().filter(|reading| reading.state == state);
        readings.map(|reading| reading.at).filter(|at| at.until_us >= since_us).min_by_key(|at| at.at_us)
    }
}

/// Whether the process was ready to run a slot that became due at `due`. It must have been ready for more than
/// [`MAX_DELAY_US`] by then, or it may have missed the slot.
fn was_ready(process: &Process, due: Moment) -> bool {
    let ready = process.ready.is_some_and(|ready| ready.at_us.saturating_add(MAX_DELAY_US) < due.at_us);
    ready && process.gone.is_none_or(|gone| gone.at_us > due.at_us)
}

#[cfg(test)]
mod tests {
    use crate::lesson::test_log::*;

    #[test]
    fn a_fault_after_the_release_hits_no_holder_even_if_the_store_is_read_later() {
        let hits_at = |ms| {
            let mut log = Log::new("", Setup::default());
            log.due(10, "A.1.1", 1).store_reports(20, LockState::Held, Some("A.1.1"));
            log.finished(50, "A.1.1", 1, Outcome::Executed).store_reports(90, LockState::Free, None);
            log.fault(ms, 1, Fault::Pause { process: ProcessName::Replica("A".to_owned()) }, true);
            Record::of(&log.events).has_hit()
        };
        assert_eq!([15, 30, 60, 95].map(hits_at), [false, true, false, false]);
    }
}
