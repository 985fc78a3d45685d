//! Gives each tick its outcome and notes, from its payments and from the judge's other findings.

use std::collections::{BTreeMap, BTreeSet};

use super::Verdict;
use super::facts::{AttemptFacts, Facts};
use crate::event::EndReason;
use crate::ids::{AttemptId, Slot};
use crate::item;
use crate::log_model::SettledEffect;
use crate::outcome::{Payment, TickNote, TickOutcome, TickResult};

/// How long the lab may need to notice that one of its parts has failed.
const FAILURE_DETECTION_US: u64 = 1_000_000;

/// What the log has about one tick.
#[derive(Default)]
struct TickFacts<'a> {
    accepted: Vec<&'a SettledEffect>,
    notes: BTreeSet<TickNote>,
    /// When each replica began its first attempt.
    first_attempt_us: BTreeMap<&'a str, u64>,
    /// When the first attempt that had held the lock finished or died.
    abandoned_us: Option<u64>,
    /// The shortest lease of the replicas that got the tick. A payment that is delayed this long is late.
    shortest_lease_ms: Option<u64>,
    /// When the last attempt finished or died.
    ended_us: Option<u64>,
    is_in_progress: bool,
    is_missed: bool,
}

/// The results of the ticks that `verdict` covers, in the order of their fire times.
pub(super) fn judge(facts: &Facts, verdict: &Verdict) -> Vec<TickResult> {
    let paid_or_open =
        verdict.effects_per_slot.keys().chain(&verdict.open_slots).map(|slot| (slot, TickFacts::default()));
    let missed = verdict.missed_slots.iter().map(|slot| (slot, TickFacts { is_missed: true, ..TickFacts::default() }));
    let mut ticks: BTreeMap<&Slot, TickFacts> = paid_or_open.chain(missed).collect();
    for (id, attempt) in &facts.attempts {
        if let Some(tick) = attempt.slot.as_ref().and_then(|slot| ticks.get_mut(slot)) {
            tick.add_attempt(facts, id, attempt);
        }
    }
    for effect in &facts.accepted {
        let Some(tick) = ticks.get_mut(&effect.slot) else { continue };
        tick.accepted.push(effect);
        // An application's job may name an item only when it pays.
        if let Some(payer) = item::of_slot(&effect.slot).and_then(|_| facts.attempts.get(&effect.attempt)) {
            tick.add_attempt(facts, &effect.attempt, payer);
        }
    }
    for slot in facts.slots_to_try() {
        ticks.entry(slot).and_modify(|tick| tick.is_in_progress = true);
    }
    for (slot, note) in notes_from_findings(facts, verdict) {
        ticks.entry(slot).and_modify(|tick| _ = tick.notes.insert(note));
    }
    let mut results: Vec<TickResult> = ticks.into_iter().map(|(slot, tick)| tick.into_result(facts, slot)).collect();
    results.sort_by_key(|result| result.slot.fire_ms);
    results
}

/// The notes that certain overlaps and stale effects give to their ticks.
fn notes_from_findings<'a>(facts: &'a Facts, verdict: &Verdict) -> Vec<(&'a Slot, TickNote)> {
    let entries = facts.attempts.values().filter_map(|attempt| Some((attempt.entered?.seq, attempt.slot.as_ref()?)));
    let effects = facts.accepted.iter().map(|effect| (effect.at.seq, &effect.slot));
    let slot_by_seq: BTreeMap<u64, &Slot> = entries.chain(effects).collect();
    let slot_of = |seq: Option<&u64>| slot_by_seq.get(seq?).copied();
    let overlaps = verdict.overlaps.iter().filter(|finding| finding.certain).filter_map(|finding| {
        let second = slot_of(finding.events.last())?;
        let is_same_slot = slot_of(finding.events.first())? == second;
        Some((second, if is_same_slot { TickNote::BothRan } else { TickNote::TicksOverlap }))
    });
    let stale = verdict.stale_effects.iter().filter(|finding| finding.certain);
    overlaps
        .chain(stale.filter_map(|finding| Some((slot_of(finding.events.last())?, TickNote::ByFormerHolder))))
        .collect()
}

impl<'a> TickFacts<'a> {
    fn add_attempt(&mut self, facts: &Facts, id: &'a AttemptId, attempt: &AttemptFacts) {
        let first_us = self.first_attempt_us.entry(&id.replica).or_insert(attempt.began_us);
        *first_us = attempt.began_us.min(*first_us);
        let ended_us = attempt.finished_us().or(facts.died(id).map(|gone| gone.at_us));
        if attempt.held_us().is_some() {
            self.abandoned_us = self.abandoned_us.into_iter().chain(ended_us).min();
        }
        self.ended_us = self.ended_us.max(ended_us);
        self.shortest_lease_ms = self
            .shortest_lease_ms
            .into_iter()
            .chain(attempt.expected_times.map(|expected_times| expected_times.late_after_ms))
            .min();
        self.is_in_progress |= ended_us.is_none() || (attempt.is_effect_on_its_way() && facts.can_still_arrive(0));
        if attempt.is_ignored_repeat {
            self.notes.insert(TickNote::RepeatIgnored);
        }
    }

    fn into_result(mut self, facts: &Facts, slot: &Slot) -> TickResult {
        self.accepted.sort_by_key(|effect| (effect.at.at_us, effect.at.seq));
        let payments: Vec<Payment> = self.accepted.iter().map(|effect| self.payment(facts, effect)).collect();
        let outcome = TickOutcome::of(&payments, self.shortest_lease_ms.unwrap_or(u64::MAX));
        if payments.is_empty() {
            // The key was that of another tick, so nothing was repeated.
            self.notes.remove(&TickNote::RepeatIgnored);
        }
        let is_broken_off =
            self.is_in_progress && (facts.end_reason != Some(EndReason::Done) || facts.broken_off_seq.is_some());
        let is_known = !payments.is_empty() || (self.is_missed && !is_broken_off);
        let is_over = facts.ended.is_some() || (is_known && !self.is_in_progress);
        let is_trustworthy = is_known && !self.may_be_lab_failure(facts, slot);
        TickResult {
            slot: slot.clone(),
            outcome: is_trustworthy.then_some(outcome),
            notes: self.notes,
            payments,
            is_over,
        }
    }

    /// Whether a failure of the lab itself may have decided the tick.
    fn may_be_lab_failure(&self, facts: &Facts, slot: &Slot) -> bool {
        let Some((failed_us, _)) = facts.lab_failure else { return false };
        let over_us = self.ended_us.max(self.due_us(facts, slot));
        self.is_in_progress || over_us.is_none_or(|over_us| over_us.saturating_add(FAILURE_DETECTION_US) >= failed_us)
    }

    fn payment(&self, facts: &Facts, effect: &SettledEffect) -> Payment {
        let payer = facts.attempts.get(&effect.attempt);
        Payment {
            attempt: effect.attempt.clone(),
            event: effect.at.seq,
            delay_ms: payer.and_then(|payer| self.delay_ms(facts, payer, effect)).unwrap_or(0),
            is_retry: payer.is_some_and(|payer| self.is_retry(facts, &effect.attempt, payer)),
        }
    }

    /// `None` if the log does not have the start of the attempt, as in a later segment of a run.
    fn delay_ms(&self, facts: &Facts, payer: &AttemptFacts, effect: &SettledEffect) -> Option<u64> {
        let expected_times = payer.expected_times?;
        let due_us = match expected_times.follows_wall_clock {
            true => facts.clock.log_time_us(effect.slot.fire_ms)?,
            false => self.due_us(facts, &effect.slot)?,
        };
        // A script may move its clock and skip time for the same wait, so the two do not add up.
        let chosen_ms = facts.clock.chosen_ms(effect.at.at_us).unwrap_or(i64::MIN);
        let scripted_ms = u64::try_from(chosen_ms.saturating_sub(effect.slot.fire_ms)).unwrap_or(0);
        // On timers, a sleep of the machine is no delay of the lock's. By hand, it is a skip like any other.
        let ms_until = |until_us| {
            let slept_ms =
                if expected_times.follows_wall_clock { facts.clock.slept_ms_between(due_us, until_us) } else { 0 };
            facts.clock.ms_between(due_us, until_us).saturating_sub(slept_ms)
        };
        Some(match expected_times.work_ms {
            Some(work_ms) => ms_until(effect.at.until_us).max(scripted_ms).saturating_sub(work_ms),
            None => ms_until(payer.began_us),
        })
    }

    fn is_retry(&self, facts: &Facts, id: &AttemptId, payer: &AttemptFacts) -> bool {
        let is_second_try =
            self.first_attempt_us.get(id.replica.as_str()).is_some_and(|first_us| *first_us < payer.began_us);
        let is_takeover = self.abandoned_us.zip(payer.held_us()).is_some_and(|(ended_us, held_us)| ended_us < held_us);
        match facts.timing.retry_after_ms().zip(self.began_us()) {
            Some((after_ms, began_us)) => is_takeover || facts.clock.ms_between(began_us, payer.began_us) > after_ms,
            None => is_second_try || is_takeover,
        }
    }

    /// When the tick was first fired, by a script or by a timer.
    fn due_us(&self, facts: &Facts, slot: &Slot) -> Option<u64> {
        facts.fired.get(slot).map(|fired| fired.first_us).into_iter().chain(self.began_us()).min()
    }

    fn began_us(&self) -> Option<u64> {
        self.first_attempt_us.values().copied().min()
    }
}
