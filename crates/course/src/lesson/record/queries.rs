//! Queries on a run's log, used to check lesson tasks.

use std::collections::BTreeMap;

use domain::event::EffectAnswer;
use domain::guard::Guard;
use domain::ids::Slot;
use domain::judge::{Finding, Verdict};
use domain::log_model::SettledEffect;
use domain::machine::LockState;

use super::{AttemptRecord, Moment, RunRecord, SCHEDULE};

impl RunRecord {
    /// Returns the verdict on the events logged so far.
    pub fn verdict(&self) -> Verdict {
        self.judge.verdict()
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

    /// Returns the attempts at a slot, in the order in which they began.
    pub fn attempts_at_slot(&self, slot: &Slot) -> Vec<&AttemptRecord> {
        let mut attempts: Vec<&AttemptRecord> =
            self.attempts.values().filter(|attempt| attempt.slot.as_ref() == Some(slot)).collect();
        attempts.sort_by_key(|attempt| attempt.due.at_us);
        attempts
    }

    /// Returns the payments for `slot` that the bank rejected because of the check `guard`.
    pub fn rejected_payments<'a>(&'a self, slot: &'a Slot, guard: Guard) -> impl Iterator<Item = &'a SettledEffect> {
        let effects = self.settled.iter().filter(move |effect| effect.slot == *slot);
        effects.filter(move |effect| effect.answer == EffectAnswer::Rejected(guard))
    }

    /// Returns the overlaps of critical sections that the log proves, leaving out those that are only suspected.
    pub fn overlaps(&self) -> Vec<Finding> {
        self.verdict().overlaps.into_iter().filter(|finding| finding.certain).collect()
    }

    /// Whether any fault began while a replica held the lock, according to the store.
    pub fn has_fault_hit_holder(&self) -> bool {
        self.has_fault_hit_holder_within(0..u64::MAX)
    }

    /// Like [`RunRecord::has_fault_hit_holder`], for the faults that began with one of these events.
    pub fn has_fault_hit_holder_within(&self, events: std::ops::Range<u64>) -> bool {
        self.faults.iter().any(|span| events.contains(&span.began.seq) && self.holder_at(span.began).is_some())
    }

    /// Returns the replica that held the lock at `at`, according to the store.
    fn holder_at(&self, at: Moment) -> Option<&str> {
        let earlier_readings = self.lock_readings.iter().filter(|reading| reading.at.at_us <= at.at_us);
        let latest_reading = earlier_readings.max_by_key(|reading| (reading.at.at_us, reading.at.seq))?;
        if latest_reading.state != LockState::Held {
            return None;
        }
        let owner = latest_reading.owner.as_ref()?;
        // The reading that shows a release may come only after the holder has finished.
        let finished_us = self.attempts.get(owner).and_then(|attempt| attempt.finished_us());
        if finished_us.is_some_and(|finished_us| finished_us <= at.at_us) {
            return None;
        }
        Some(&owner.replica)
    }
}

#[cfg(test)]
mod tests {
    use crate::lesson::test_log::*;

    #[test]
    fn a_fault_after_the_release_hits_no_holder_even_if_the_store_is_read_later() {
        let hits_at = |ms| {
            let mut log = TestLog::new("", Setup::default());
            log.due(10, "A.1.1", 1).store_reports(20, LockState::Held, Some("A.1.1"));
            log.finished(50, "A.1.1", 1, Outcome::Executed).store_reports(90, LockState::Free, None);
            log.fault(ms, 1, Fault::Pause { process: ProcessName::Replica("A".to_owned()) }, true);
            RunRecord::of(&log.events).has_fault_hit_holder()
        };
        assert_eq!([15, 30, 60, 95].map(hits_at), [false, true, false, false]);
    }
}
