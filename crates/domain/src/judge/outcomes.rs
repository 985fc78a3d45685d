//! Computes each attempt's outcome, and finds the slots (scheduled firings) whose job never took effect.

use std::collections::{BTreeMap, BTreeSet};

use super::FactsView;
use super::facts::Facts;
use crate::ids::{AttemptId, Slot};
use crate::item;
use crate::machine::Outcome;

/// The grace period before a slot counts as missed in a live run. It allows one replica to start its attempt this much
/// later than the others.
pub(super) const GRACE_US: u64 = 500_000;

/// Each replica's outcomes, ordered by slot and then by attempt.
pub(super) fn by_replica(view: &FactsView) -> BTreeMap<String, Vec<Outcome>> {
    let mut by_replica: BTreeMap<&str, BTreeMap<(i64, &Slot, &AttemptId), Outcome>> = BTreeMap::new();
    for (id, attempt) in view.attempts() {
        let Some(slot) = &attempt.slot else { continue };
        if attempt.finished.is_some_and(|(_, finished)| finished.at_us < view.findings_since_us) {
            continue;
        }
        let outcome = attempt.outcome().unwrap_or(Outcome::Open);
        by_replica.entry(&id.replica).or_default().insert((slot.fire_ms, slot, id), outcome);
    }
    let outcomes =
        by_replica.into_iter().map(|(name, outcomes)| (name.to_owned(), outcomes.values().copied().collect()));
    outcomes.collect()
}

/// A summary of all replicas' attempts to run one slot.
#[derive(Default)]
struct SlotAttempts {
    /// Time of the slot's earliest event.
    began_us: Option<u64>,
    /// The latest end time among the finished attempts.
    ended_us: u64,
    total: u32,
    /// The number of attempts that may still produce an effect.
    open: u32,
    /// Whether an effect was sent that may or may not have arrived.
    has_unsettled_effect: bool,
    /// Whether a timer made the slot due, at a time of the machine's wall clock.
    follows_wall_clock: bool,
}

impl SlotAttempts {
    fn record_start(&mut self, at_us: u64) {
        self.began_us = Some(self.began_us.map_or(at_us, |began_us| began_us.min(at_us)));
    }
}

/// The attempts at each slot that was fired or attempted.
fn attempts_by_slot(facts: &Facts, was_broken_off: bool) -> BTreeMap<&Slot, SlotAttempts> {
    let mut slots: BTreeMap<&Slot, SlotAttempts> = BTreeMap::new();
    for (slot, fired) in &facts.fired {
        slots.entry(slot).or_default().record_start(fired.at_us);
    }
    for (id, attempt) in facts.attempts.iter().filter(|(_, attempt)| !attempt.is_slot_removed) {
        let Some(slot) = &attempt.slot else { continue };
        let attempts = slots.entry(slot).or_default();
        attempts.record_start(attempt.began_us);
        attempts.total += 1;
        attempts.follows_wall_clock |= attempt.expected_times.is_some_and(|times| times.follows_wall_clock);
        let died = facts.died(id);
        // An effect that was sent can arrive even if its sender is gone.
        let is_unsettled = attempt.has_unsettled_effect();
        attempts.has_unsettled_effect |= is_unsettled;
        let may_arrive = is_unsettled && facts.can_still_arrive(if was_broken_off { 0 } else { GRACE_US });
        let ended = attempt.finished.map(|(_, finished)| finished).or(died);
        match ended {
            Some(ended) if !may_arrive => attempts.ended_us = attempts.ended_us.max(ended.at_us),
            _ => attempts.open += 1,
        }
    }
    for (_, slot) in facts.undelivered.keys() {
        slots.entry(slot).and_modify(|attempts| attempts.total += 1);
    }
    for slot in facts.slots_to_try() {
        slots.entry(slot).and_modify(|attempts| attempts.open += 1);
    }
    slots
}

/// Returns the fired slots without an accepted effect, as `(missed, open)`. Only open slots can still get an effect.
/// Slots that a reset interrupted are in neither list, and nor are the timers' slots that the machine slept through.
pub(super) fn slots_without_effect(view: &FactsView) -> (Vec<Slot>, Vec<Slot>) {
    let facts = view.facts;
    let was_broken_off = facts.ended.is_some() && facts.broken_off_seq.is_some();
    let mut slots = attempts_by_slot(facts, was_broken_off);
    let accepted: BTreeSet<&Slot> = facts.accepted.iter().map(|effect| &effect.slot).collect();
    // If an application pays only items, they stand for their tick.
    if accepted.iter().all(|slot| item::of_slot(slot).is_some()) {
        let items = slots.keys().chain(&accepted).filter(|slot| item::of_slot(slot).is_some());
        let fire_times_with_items: BTreeSet<i64> = items.map(|slot| slot.fire_ms).collect();
        slots.retain(|slot, _| item::of_slot(slot).is_some() || !fire_times_with_items.contains(&slot.fire_ms));
    }
    // A replica whose clock is ahead starts a slot early. Do not count the slot as missed before it is really due,
    // because the other replicas may still run it.
    let wall_ms = facts.wall_ms().unwrap_or(i64::MAX);
    let is_missed = |slot: &Slot, attempts: &SlotAttempts| {
        let fired = facts.fired.get(slot);
        let is_for_nobody = fired.is_some_and(|fired| fired.replicas == 0) && !facts.timing.is_of_application();
        let have_attempts_ended = (attempts.total > 0 || is_for_nobody) && attempts.open == 0;
        // If every replica that was told to run the slot has finished, the slot is missed. Do not wait for the grace
        // period: the judge's clock only advances with events, and there may be no more events.

        let are_all_done =
            fired.is_some_and(|fired| attempts.total >= fired.replicas) && !attempts.has_unsettled_effect;
        let is_due = slot.fire_ms.saturating_add_unsigned(GRACE_US / 1000) <= wall_ms;
        let is_grace_over = is_due && attempts.ended_us.saturating_add(GRACE_US) <= facts.now_us;
        have_attempts_ended && (are_all_done || is_grace_over || (was_broken_off && fired.is_some()))
    };
    let (mut missed, mut open) = (Vec::new(), Vec::new());
    for (slot, attempts) in slots {
        let began_us = attempts.began_us;
        let done_us = if attempts.open > 0 { facts.now_us } else { attempts.ended_us.max(began_us.unwrap_or(0)) };
        let is_interrupted_by = |reset_us: &u64| began_us <= Some(*reset_us) && *reset_us <= done_us;
        if accepted.contains(slot) || facts.resets_us.iter().any(is_interrupted_by) {
            continue;
        }
        if attempts.follows_wall_clock && attempts.open == 0 && facts.has_slept_through(slot, done_us) {
            continue;
        }
        // A slot that may still get an effect is listed as open, even if it began before the judged period.
        if (facts.ended.is_none() || was_broken_off) && !is_missed(slot, &attempts) {
            open.push(slot.clone());
        } else if began_us >= Some(view.attempts_since_us) && done_us >= view.findings_since_us {
            missed.push(slot.clone());
        }
    }
    (missed, open)
}
