//! Finds the main incident in a log: the few lock attempts, faults and set-up changes that a regression test must
//! repeat. All times are in microseconds on the log's clock.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use locks::action::Action;
use locks::event::{EffectAnswer, Event, Kind};
use locks::ids::{AttemptId, Slot};
use locks::judge::{Finding, Verdict};
use locks::machine::Outcome;
use locks::setup::{Gated, Setup};

use super::steps_without_effect;
use crate::run::export::judged;

pub(super) struct Incident {
    /// The set-up that was in effect when the incident's first lock attempt began.
    pub setup: Setup,
    /// The attempts, ordered by start time.
    pub attempts: Vec<IncidentAttempt>,
    pub moves: Vec<IncidentAction>,
    /// Three flags: whether the incident includes an overlap, a stale effect, and a foreign release.
    pub violations: [bool; 3],
}

#[derive(Clone)]
pub(super) struct IncidentAttempt {
    pub id: AttemptId,
    pub slot: Slot,
    pub times: Times,
    pub effect: Option<EffectAnswer>,
    outcome: Option<Outcome>,
    /// The sequence numbers of the attempt's events.
    events: BTreeSet<u64>,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Times {
    pub due: u64,
    pub asked: Option<u64>,
    pub granted: Option<u64>,
    pub trusted_until: Option<u64>,
    pub entered: Option<u64>,
    pub effect_sent: Option<u64>,
    pub effect_settled: Option<u64>,
    pub left: Option<u64>,
    pub finished: Option<u64>,
    pub last: u64,
}

/// An action that causes a fault, ends one, or changes the set-up.
pub(super) struct IncidentAction {
    pub at: u64,
    pub action: Action,
    /// When the fault caused by the action ended.
    until: u64,
}

impl IncidentAction {
    /// The replicas that the action names. Empty if it affects all replicas.
    pub fn replicas(&self) -> &[String] {
        match &self.action {
            Action::Resume(names)
            | Action::Start(names)
            | Action::Remove(names)
            | Action::Clock { replica: names, .. } => names,
            action => action.links().map_or(action.victims(), |links| &links.replica),
        }
    }

    pub fn affects(&self, attempt: &IncidentAttempt) -> bool {
        self.replicas().is_empty() || self.replicas().contains(&attempt.id.replica)
    }

    /// Whether this action, or the fault that it injected, hit the attempt's replica while the attempt was running.
    pub fn disturbs(&self, attempt: &IncidentAttempt) -> bool {
        let is_during = self.until >= attempt.times.due && attempt.times.finished.is_none_or(|end| self.at <= end);
        is_during && self.affects(attempt) && !matches!(self.action, Action::Set(_))
    }
}

impl IncidentAttempt {
    fn is_in(&self, finding: &Finding) -> bool {
        finding.certain && finding.events.iter().any(|seq| self.events.contains(seq))
    }
}

pub(super) fn findings(verdict: &Verdict) -> [&[Finding]; 3] {
    [&verdict.overlaps, &verdict.stale_effects, &verdict.foreign_releases]
}

/// Finds the incident that a regression test for the cron schedule `schedule` should reproduce. Returns `None` if the
/// schedule has not run since the last reset or the last change of strategy or guard.
pub(super) fn find(events: &[Arc<Event>], schedule: &str) -> Option<Incident> {
    let (verdict, mut moves) = (judged(events), moves(events));
    let mut all = current_attempts(events, &moves)?;
    all.retain(|attempt| attempt.slot.schedule == schedule);
    let main = main_attempt(&all, &moves, &verdict)?;
    let attempts = involved(main, &all);
    let start = attempts.first()?.times.due;
    // If an action such as a kill stopped an attempt for good, use the time of that action as the attempt's end.
    let stopped_at =
        |attempt: &IncidentAttempt| moves.iter().find(|one| one.at >= attempt.times.last && one.disturbs(attempt));
    let end = attempts.iter().map(|attempt| stopped_at(attempt).map_or(attempt.times.last, |one| one.at)).max()?;
    moves.retain(|one| one.until >= start && one.at <= end && attempts.iter().any(|attempt| one.affects(attempt)));
    let is_within = |finding: &Finding| attempts.iter().filter(|attempt| attempt.is_in(finding)).count() > 1;
    let violations = findings(&verdict).map(|found| found.iter().any(is_within));
    Some(Incident { setup: setup_at(events, start)?, attempts, moves, violations })
}

/// Returns the attempts since the last reset or change of strategy or guard. In a run without breakpoints, slots that
/// are still in progress are left out, unless a fault has hit the running attempt.
fn current_attempts(events: &[Arc<Event>], moves: &[IncidentAction]) -> Option<Vec<IncidentAttempt>> {
    let start = events.iter().rposition(|event| match &event.kind {
        Kind::Set { change, .. } => change.strategy.is_some() || change.guard.is_some(),
        kind => matches!(kind, Kind::Began { .. } | Kind::StepBegan { action: Action::Reset, .. }),
    })?;
    let mut all = attempts(&events[start..]);
    if setup_at(events, u64::MAX)?.gated == Gated::No {
        let is_running = |attempt: &&IncidentAttempt| {
            attempt.outcome.is_none() && !moves.iter().any(|one| one.at >= attempt.times.due && one.disturbs(attempt))
        };
        let running: BTreeSet<Slot> = all.iter().filter(is_running).map(|attempt| attempt.slot.clone()).collect();
        all.retain(|attempt| !running.contains(&attempt.slot));
    }
    Some(all)
}

/// Picks the attempt to reproduce. In order of preference: one with a duplicate effect, one with another violation, one
/// that a fault hit, one that got the lock but failed, any that got the lock. Ties go to the latest attempt.
fn main_attempt<'a>(
    all: &'a [IncidentAttempt],
    moves: &[IncidentAction],
    verdict: &Verdict,
) -> Option<&'a IncidentAttempt> {
    let certain = findings(verdict).into_iter().flatten().filter(|finding| finding.certain);
    let proofs: BTreeSet<u64> = certain.flat_map(|finding| finding.events.iter().copied()).collect();
    let mut effects = BTreeMap::<&Slot, usize>::new();
    all.iter()
        .filter(|attempt| attempt.effect.is_some())
        .for_each(|attempt| *effects.entry(&attempt.slot).or_default() += 1);
    all.iter().max_by_key(|attempt| {
        let has_lock = attempt.times.granted.or(attempt.times.entered).is_some();
        let is_repeated = attempt.effect.is_some() && effects[&attempt.slot] > 1;
        let is_harmful = is_repeated || !attempt.events.is_disjoint(&proofs);
        let is_disturbed = moves.iter().any(|one| one.disturbs(attempt));
        let has_failed = has_lock && attempt.outcome != Some(Outcome::Executed);
        (is_repeated, is_harmful, is_disturbed, has_failed, has_lock, attempt.times.last)
    })
}

/// Returns `main` and the other attempts that are needed to reproduce what happened to it.
fn involved(main: &IncidentAttempt, all: &[IncidentAttempt]) -> Vec<IncidentAttempt> {
    let mut attempts: Vec<IncidentAttempt> = all.iter().filter(|attempt| attempt.slot == main.slot).cloned().collect();
    let got_lock = |attempt: &IncidentAttempt| attempt.times.granted.or(attempt.times.entered);
    let holders = attempts.iter().filter_map(got_lock).count();
    let is_concurrent = |other: &IncidentAttempt| {
        other.id != main.id
            && got_lock(other).is_some_and(|at| {
                main.times.finished.is_none_or(|_| at < main.times.last) && other.times.last > main.times.due
            })
    };
    // If fewer than two attempts held the lock for `main`'s slot, also look for another attempt that held the lock
    // while `main` was running.
    let rival = all.iter().find(|other| is_concurrent(other));
    let rival = rival.filter(|_| holders < 2);
    // If several attempts held the lock, keep only these holders and `main`.
    if holders > 1 || rival.is_some() {
        attempts.retain(|attempt| attempt.id == main.id || got_lock(attempt).is_some());
    }
    // If the rival works on a newer slot, omit the attempts that began after the rival. A scenario cannot go back and
    // fire their older slot.
    if let Some(rival) = rival {
        attempts.retain(|attempt| rival.times.due < main.times.due || attempt.times.due < rival.times.due);
        attempts.push(rival.clone());
    }
    attempts.sort_by_key(|attempt| attempt.times.due);
    attempts
}

/// Returns all attempts that requested the lock or entered the critical section, ordered by start time.
pub(super) fn attempts(events: &[Arc<Event>]) -> Vec<IncidentAttempt> {
    let mut attempts = BTreeMap::new();
    for event in events {
        if let Kind::SlotDue { attempt: id, slot, .. } = &event.kind {
            let times = Times { due: event.at_us, ..Times::default() };
            attempts.insert(
                id,
                IncidentAttempt {
                    id: id.clone(),
                    slot: slot.clone(),
                    times,
                    effect: None,
                    outcome: None,
                    events: BTreeSet::new(),
                },
            );
        }
    }
    // Collect the events in a second pass, because the sink can log an effect before the attempt's `slot_due` event
    // arrives.
    for event in events {
        let Some(attempt) = attempt_of(&event.kind).and_then(|id| attempts.get_mut(id)) else { continue };
        attempt.events.insert(event.seq);
        let (times, at) = (&mut attempt.times, Some(event.at_us));
        match &event.kind {
            Kind::Sent { .. } => times.asked = times.asked.or(at),
            Kind::Granted { trusted_until_us, .. } => (times.granted, times.trusted_until) = (at, *trusted_until_us),
            Kind::Extended { trusted_until_us, .. } => times.trusted_until = Some(*trusted_until_us),
            Kind::Entered { .. } => times.entered = at,
            Kind::EffectSent { .. } => times.effect_sent = at,
            Kind::EffectSettled { answer, .. } => (times.effect_settled, attempt.effect) = (at, Some(answer.clone())),
            Kind::Left { .. } => times.left = at,
            Kind::Finished { outcome, .. } => (times.finished, attempt.outcome) = (at, Some(*outcome)),
            _ => continue,
        }
        times.last = times.last.max(event.at_us);
    }
    let mut attempts: Vec<IncidentAttempt> =
        attempts.into_values().filter(|attempt| attempt.times.asked.or(attempt.times.entered).is_some()).collect();
    attempts.sort_by_key(|attempt| attempt.times.due);
    attempts
}

fn attempt_of(kind: &Kind) -> Option<&AttemptId> {
    match kind {
        Kind::Sent { attempt, .. } | Kind::Answered { attempt, .. } => attempt.as_ref(),
        Kind::Granted { attempt, .. }
        | Kind::Extended { attempt, .. }
        | Kind::Entered { attempt, .. }
        | Kind::EffectSent { attempt, .. }
        | Kind::EffectSettled { attempt, .. }
        | Kind::Left { attempt, .. }
        | Kind::Finished { attempt, .. } => Some(attempt),
        _ => None,
    }
}

fn moves(events: &[Arc<Event>]) -> Vec<IncidentAction> {
    let refused = steps_without_effect(events);
    let (mut moves, mut current, mut causes) = (Vec::new(), None, BTreeMap::new());
    for event in events {
        match (&event.kind, current) {
            (Kind::StepBegan { step, action }, _) if is_move(action) && !refused.contains(step) => {
                current = Some(moves.len());
                moves.push(IncidentAction { at: event.at_us, action: action.clone(), until: event.at_us });
            }
            (Kind::FaultBegan { fault, .. }, Some(index)) => {
                causes.insert(fault, index);
                moves[index].until = u64::MAX;
            }
            (Kind::FaultEnded { fault, .. }, _) => {
                if let Some(index) = causes.remove(fault).filter(|index| !causes.values().any(|open| open == index)) {
                    moves[index].until = event.at_us;
                }
            }
            (Kind::StepEnded { .. }, Some(index)) => {
                // Record a pause or kill at the time when its step ended, because the replica keeps running until the
                // signal arrives.
                if matches!(moves[index].action, Action::Pause(_) | Action::Kill(_)) {
                    moves[index].at = event.at_us;
                }
                current = None;
            }
            _ => {}
        }
    }
    moves
}

/// Whether a regression test repeats the action. SQL and Redis commands are never repeated, because an imported log may
/// contain arbitrary ones.
fn is_move(action: &Action) -> bool {
    match action {
        Action::Set(change) => change.cron.is_none() && change.every_s.is_none(),
        Action::Fire(_) | Action::Advance(_) | Action::Wait(_) | Action::Role(_) | Action::Add(_) | Action::Reset => {
            false
        }
        Action::Assert(_) | Action::Sql(_) | Action::Redis { .. } | Action::Session(_) | Action::Chaos { .. } => false,
        Action::Schedule(_) | Action::Time(_) => false,
        _ => true,
    }
}

fn setup_at(events: &[Arc<Event>], at_us: u64) -> Option<Setup> {
    events.iter().filter(|event| event.at_us <= at_us).fold(None, |current, event| match &event.kind {
        Kind::Began { setup, .. } | Kind::Set { setup, .. } => Some((**setup).clone()),
        Kind::CatalogChanged { catalog } => Some(Setup { schedules: catalog.clone(), ..current? }),
        _ => current,
    })
}
