//! The panel that shows whether each guard (a check at the sink) would reject a stale or duplicate side effect.
//!
//! The panel shows one effect. It prefers an effect in flight, then an effect that a former holder could still send,
//! then the latest effect that arrived. The real guard code makes each decision, using the state of the sink and the
//! lock at that time.

use locks::event::EffectAnswer;
use locks::guard::{Guard, SinkState, rejects};
use locks::ids::{AttemptId, LockName, Slot};
use locks::strategy::Epochs;

use super::epoch_words;
use crate::run::state::RunState;
use crate::run::state::replica::Process;
use crate::run::state::track::{Effect, InFlightEffect};
use crate::ui::words;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GuardDecision {
    Accepts,
    Rejects,
    /// The decision is unknown: the guard needs an epoch, but the effect was sent without one.
    Unknown,
}

/// One row of the guard panel: whether a guard accepts the effect, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GuardRow {
    /// The guard in this row. `None` for the baseline row, in which the sink checks nothing.
    pub guard: Option<Guard>,
    pub decision: GuardDecision,
    /// Why the guard accepts or rejects the effect, in a few words.
    pub why: String,
    /// Whether the guard is part of the current set-up.
    pub set: bool,
}

/// The decisions of all guards for one effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GuardPanel {
    /// The replica that sends the effect.
    pub replica: String,
    /// The panel's heading, such as `When A’s epoch 8 arrives`.
    pub title: String,
    /// Small text next to the heading, such as `sent 519 ms ago`.
    pub note: String,
    /// The unguarded sink comes first, then the guards from weakest to strongest.
    pub rows: Vec<GuardRow>,
}

/// The side effect that the panel examines, with the data that the guards check.
struct Subject<'a> {
    attempt: &'a AttemptId,
    lock: LockName,
    slot: &'a Slot,
    epoch: Option<u64>,
    /// The number of effects that the sink accepted or rejected before this one.
    before: usize,
    at_us: u64,
    title: String,
    note: String,
}

/// Compute the guard panel for a schedule. `None` if there is no stale or duplicate effect to show.
pub fn guard_panel(stage: &RunState, schedule: &str, now_us: u64) -> Option<GuardPanel> {
    let subject = in_flight(stage, schedule, now_us)
        .or_else(|| not_sent_yet(stage, schedule, now_us))
        .or_else(|| settled(stage, schedule))?;
    let seen = seen_before(stage, &subject);
    let setup_period = stage.history.iter().rev().find(|setup_period| setup_period.from_us <= subject.at_us);
    let set = setup_period.map_or(&stage.setup.guard[..], |setup_period| &setup_period.guard);
    let minted = stage.strategy().is_some_and(|info| matches!(info.epochs, Epochs::Minted | Epochs::Own));
    let row = |guard: Guard| {
        let decision = match rejects(&[guard], subject.epoch, &seen) {
            _ if guard.needs_epoch() && minted && subject.epoch.is_none() => GuardDecision::Unknown,
            Some(_) => GuardDecision::Rejects,
            None => GuardDecision::Accepts,
        };
        let why = if decision == GuardDecision::Unknown {
            "no epoch was sent, because this guard was turned off".to_owned()
        } else {
            why(guard, subject.epoch, &seen)
        };
        GuardRow { guard: Some(guard), decision, why, set: set.contains(&guard) }
    };
    let none = GuardRow {
        guard: None,
        decision: GuardDecision::Accepts,
        why: "checks nothing".to_owned(),
        set: set.is_empty(),
    };
    let mut rows = vec![none];
    for guard in Guard::ALL {
        rows.push(row(guard));
    }
    Some(GuardPanel { replica: subject.attempt.replica.clone(), rows, title: subject.title, note: subject.note })
}

fn accepted<'a>(effects: &'a [Effect], slot: &'a Slot) -> impl Iterator<Item = &'a Effect> {
    effects.iter().filter(move |effect| effect.slot == *slot && effect.answer == EffectAnswer::Accepted)
}

/// Whether the attempt's effect would be stale or a duplicate: a newer holder has entered its critical section, or the
/// sink has already accepted an effect for the slot.
fn is_late(stage: &RunState, id: &AttemptId, slot: &Slot) -> bool {
    let sections = &stage.track.sections;
    let own = sections.iter().find(|section| section.attempt == *id);
    let overtaken = own.is_some_and(|own| {
        let newer = |epoch: Option<u64>| own.epoch.is_none() || epoch > own.epoch;
        let asks = stage.uses_store();
        sections.iter().any(|other| {
            asks && other.lock == own.lock && other.attempt != *id && other.span.0 > own.span.0 && newer(other.epoch)
        })
    });
    overtaken || accepted(&stage.track.effects, slot).next().is_some()
}

fn lock_of(stage: &RunState, slot: &Slot) -> LockName {
    stage.strategy().map_or_else(|| slot.schedule.clone(), |info| info.scope.lock_of(slot))
}

fn in_flight<'a>(stage: &'a RunState, schedule: &str, now_us: u64) -> Option<Subject<'a>> {
    let late = |flight: &&InFlightEffect| {
        !flight.settled && flight.slot.schedule == schedule && is_late(stage, &flight.attempt, &flight.slot)
    };
    let flight = stage.track.flights.iter().rev().find(late)?;
    let name = &flight.attempt.replica;
    let of = flight.epoch.map_or_else(|| format!("{name}’s effect"), |epoch| format!("{name}’s epoch {epoch}"));
    Some(Subject {
        attempt: &flight.attempt,
        lock: lock_of(stage, &flight.slot),
        slot: &flight.slot,
        epoch: flight.epoch,
        before: stage.track.effects.len(),
        at_us: now_us,
        title: format!("When {of} arrives"),
        note: format!("sent {} ago", words::short(now_us.saturating_sub(flight.sent_us))),
    })
}

fn not_sent_yet<'a>(stage: &'a RunState, schedule: &str, now_us: u64) -> Option<Subject<'a>> {
    let lives = stage.replicas.values().filter(|replica| replica.process != Process::Dead);
    let attempts = lives.filter_map(|replica| Some((replica, replica.attempts.get(schedule)?)));
    let (replica, attempt) = attempts.into_iter().find(|(_, attempt)| {
        attempt.is_inside() && attempt.effect_sent_us.is_none() && is_late(stage, &attempt.id, &attempt.slot)
    })?;
    let stopped = replica.process == Process::Stopped;
    Some(Subject {
        attempt: &attempt.id,
        lock: attempt.lock.clone(),
        slot: &attempt.slot,
        epoch: attempt.epoch(),
        before: stage.track.effects.len(),
        at_us: now_us,
        title: format!("If {} sent its effect now", attempt.id.replica),
        note: if stopped {
            "stopped while inside".to_owned()
        } else {
            format!("inside{}", epoch_words(attempt.epoch()))
        },
    })
}

fn settled<'a>(stage: &'a RunState, schedule: &str) -> Option<Subject<'a>> {
    let effects = &stage.track.effects;
    // Ignore effects that arrived under an earlier strategy.
    let now = &stage.setup.strategy;
    let since_us = stage
        .history
        .iter()
        .rev()
        .take_while(|setup_period| setup_period.strategy == *now)
        .last()
        .map_or(0, |setup_period| setup_period.from_us);
    let of_interest = |(_, effect): &(usize, &Effect)| {
        let again = effect.nth > 1 || effect.answer != EffectAnswer::Accepted;
        effect.at_us >= since_us && effect.slot.schedule == schedule && (again || stage.is_stale(effect.seq))
    };
    let (before, effect) = effects.iter().enumerate().rev().find(of_interest)?;
    let name = &effect.attempt.replica;
    let of = effect.epoch.map_or_else(|| format!("{name}’s effect"), |epoch| format!("{name}’s epoch {epoch}"));
    Some(Subject {
        attempt: &effect.attempt,
        lock: effect.lock.clone(),
        slot: &effect.slot,
        epoch: effect.epoch,
        before,
        at_us: effect.at_us,
        title: format!("When {of} arrived"),
        note: format!("at {} s", words::seconds(effect.at_us.saturating_sub(stage.origin_us))),
    })
}

/// Reconstruct the epochs and the effect count that the guards see when the effect arrives.
fn seen_before(stage: &RunState, subject: &Subject<'_>) -> SinkState {
    let before = stage.track.effects.get(..subject.before).unwrap_or_default();
    let of_lock = before.iter().filter(|e| e.lock == subject.lock && e.answer == EffectAnswer::Accepted);
    // The current epoch is the most recently granted one. After a failover, it may not be the highest.
    let holds = stage.track.holds.iter().filter(|hold| hold.lock == subject.lock && hold.span.0 <= subject.at_us);
    // The store does not report the epochs of a user-supplied lock, so take them from the replicas' critical sections.
    let fences = stage.track.sections.iter().filter(|section| {
        stage.setup.strategy.own().is_some()
            && section.lock == subject.lock
            && (stage.strategy_us..=subject.at_us).contains(&section.span.0)
    });
    SinkState {
        highest_epoch: of_lock.filter_map(|effect| effect.epoch).max(),
        current_epoch: fences
            .filter_map(|section| section.epoch)
            .max()
            .or(holds.filter_map(|hold| hold.epoch).next_back()),
        effects_of_slot: accepted(before, subject.slot).count() as u32,
    }
}

fn why(guard: Guard, epoch: Option<u64>, seen: &SinkState) -> String {
    match (guard, epoch) {
        (Guard::UniqueSlot, _) if seen.effects_of_slot > 0 => "the slot is settled".to_owned(),
        (Guard::UniqueSlot, _) => "first of its slot".to_owned(),
        (Guard::MaxSeen, epoch) => match (seen.highest_epoch, epoch) {
            (None, _) => "no epoch was seen yet".to_owned(),
            (Some(_), None) => "the effect has no epoch".to_owned(),
            (Some(seen), Some(epoch)) if epoch < seen => format!("{epoch} < {seen}, highest seen"),
            (Some(seen), Some(epoch)) => format!("{epoch} ≥ {seen}, highest seen"),
        },
        (Guard::CurrentEpoch, None) => "the effect has no epoch".to_owned(),
        (Guard::CurrentEpoch, Some(epoch)) => match seen.current_epoch {
            None => "no current epoch".to_owned(),
            Some(current) if current == epoch => format!("{epoch} is current"),
            Some(current) => format!("{epoch} ≠ {current}, current"),
        },
    }
}
