//! Finds the main incident in a log: the few lock attempts, faults and set-up changes that a regression test must
//! repeat. All times are in microseconds on the log's clock.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::Arc;

use domain::action::Action;
use domain::event::{EffectAnswer, Event, Kind, Why};
use domain::ids::{AttemptId, Slot};
use domain::judge::{Finding, Verdict};
use domain::log_model::Attempt;
use domain::machine::Outcome;
use domain::setup::{Gated, Setup};

use super::steps_without_effect;
use crate::run::export::judged;

pub(super) struct RecordedIncident {
    /// The set-up that was in effect when the incident's first lock attempt began.
    pub setup: Setup,
    /// The attempts, ordered by start time.
    pub attempts: Vec<IncidentAttempt>,
    pub moves: Vec<IncidentAction>,
    /// Three flags: whether the incident includes an overlap, a stale effect, and a foreign release.
    pub violations: [bool; 3],
}

/// An [`Attempt`] plus the facts that only a regression test needs. Dereferences to the `Attempt`.
#[derive(Clone)]
pub(super) struct IncidentAttempt {
    attempt: Attempt,
    pub id: AttemptId,
    /// The slot that became due. A job queue may have handed out another one.
    pub due_slot: Slot,
    pub due_us: u64,
    pub asked_us: Option<u64>,
    /// The sink's decision about the effect, and its time.
    pub settled: Option<(EffectAnswer, u64)>,
    /// Whether the attempt gave the lock back because its slot was marked as done.
    is_needless_retry: bool,
    last_activity_us: u64,
    /// The sequence numbers of the attempt's events.
    events: BTreeSet<u64>,
}

impl Deref for IncidentAttempt {
    type Target = Attempt;

    fn deref(&self) -> &Attempt {
        &self.attempt
    }
}

/// An action that causes a fault, ends one, or changes the set-up.
pub(super) struct IncidentAction {
    pub at_us: u64,
    pub action: Action,
    /// When the fault caused by the action ended.
    until_us: u64,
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
        let is_during = self.until_us >= attempt.due_us && attempt.finished_us().is_none_or(|end| self.at_us <= end);
        is_during && self.affects(attempt) && !matches!(self.action, Action::Set(_))
    }
}

impl IncidentAttempt {
    pub fn got_lock_us(&self) -> Option<u64> {
        self.granted_us().or(self.entered_us())
    }

    pub fn settled_us(&self) -> Option<u64> {
        self.settled.as_ref().map(|(_, at_us)| *at_us)
    }

    fn is_in(&self, finding: &Finding) -> bool {
        finding.certain && finding.events.iter().any(|seq| self.events.contains(seq))
    }
}

pub(super) fn findings(verdict: &Verdict) -> [&[Finding]; 3] {
    [&verdict.overlaps, &verdict.stale_effects, &verdict.foreign_releases]
}

/// Finds the incident that a regression test for the cron schedule `schedule` should reproduce. Returns `None` if the
/// schedule has not run since the last reset or the last change of strategy or guard.
pub(super) fn find(events: &[Arc<Event>], schedule: &str) -> Option<RecordedIncident> {
    let (verdict, mut moves) = (judged(events), moves(events));
    let mut all_attempts = current_attempts(events, &moves)?;
    all_attempts.retain(|attempt| attempt.due_slot.schedule == schedule && !attempt.is_needless_retry);
    let main = main_attempt(&all_attempts, &moves, &verdict)?;
    let attempts = involved_attempts(main, &all_attempts);
    let start = attempts.first()?.due_us;
    // If an action such as a kill stopped an attempt for good, use the time of that action as the attempt's end.
    let stopping_action = |attempt: &IncidentAttempt| {
        moves.iter().find(|recorded| recorded.at_us >= attempt.last_activity_us && recorded.disturbs(attempt))
    };
    let end = attempts
        .iter()
        .map(|attempt| stopping_action(attempt).map_or(attempt.last_activity_us, |recorded| recorded.at_us))
        .max()?;
    moves.retain(|recorded| {
        recorded.until_us >= start && recorded.at_us <= end && attempts.iter().any(|attempt| recorded.affects(attempt))
    });
    let is_part_of_incident = |finding: &Finding| attempts.iter().filter(|attempt| attempt.is_in(finding)).count() > 1;
    let violations = findings(&verdict).map(|found| found.iter().any(is_part_of_incident));
    Some(RecordedIncident { setup: setup_at(events, start)?, attempts, moves, violations })
}

/// Returns the attempts since the last reset or change of strategy or guard. In a run without gates, slots that
/// are still in progress are left out, unless a fault has hit the running attempt.
fn current_attempts(events: &[Arc<Event>], moves: &[IncidentAction]) -> Option<Vec<IncidentAttempt>> {
    let start = events.iter().rposition(|event| match &event.kind {
        Kind::Set { change, .. } => change.strategy.is_some() || change.guard.is_some(),
        kind => {
            matches!(kind, Kind::Began { .. } | Kind::Undone { .. } | Kind::StepBegan { action: Action::Reset, .. })
        }
    })?;
    let mut all_attempts = attempts(&events[start..]);
    if setup_at(events, u64::MAX)?.gated == Gated::No {
        let is_running = |attempt: &&IncidentAttempt| {
            attempt.outcome().is_none()
                && !moves.iter().any(|recorded| recorded.at_us >= attempt.due_us && recorded.disturbs(attempt))
        };
        let running: BTreeSet<Slot> =
            all_attempts.iter().filter(is_running).map(|attempt| attempt.due_slot.clone()).collect();
        all_attempts.retain(|attempt| !running.contains(&attempt.due_slot));
    }
    Some(all_attempts)
}

/// Picks the attempt to reproduce. In order of preference: one with a duplicate effect, one with another violation, one
/// that a fault hit, one that got the lock but failed, any that got the lock. Ties go to the latest attempt.
fn main_attempt<'a>(
    all_attempts: &'a [IncidentAttempt],
    moves: &[IncidentAction],
    verdict: &Verdict,
) -> Option<&'a IncidentAttempt> {
    let certain = findings(verdict).into_iter().flatten().filter(|finding| finding.certain);
    let violation_seqs: BTreeSet<u64> = certain.flat_map(|finding| finding.events.iter().copied()).collect();
    let mut effects_per_slot = BTreeMap::<&Slot, usize>::new();
    all_attempts
        .iter()
        .filter(|attempt| attempt.settled.is_some())
        .for_each(|attempt| *effects_per_slot.entry(&attempt.due_slot).or_default() += 1);
    all_attempts.iter().max_by_key(|attempt| {
        let has_lock = attempt.got_lock_us().is_some();
        let is_repeated = attempt.settled.is_some() && effects_per_slot[&attempt.due_slot] > 1;
        let is_harmful = is_repeated || !attempt.events.is_disjoint(&violation_seqs);
        let is_disturbed = moves.iter().any(|recorded| recorded.disturbs(attempt));
        let has_failed = has_lock && attempt.outcome() != Some(Outcome::Executed);
        (is_repeated, is_harmful, is_disturbed, has_failed, has_lock, attempt.last_activity_us)
    })
}

/// Returns `main` and the other attempts that are needed to reproduce what happened to it.
fn involved_attempts(main: &IncidentAttempt, all_attempts: &[IncidentAttempt]) -> Vec<IncidentAttempt> {
    let mut attempts: Vec<IncidentAttempt> =
        all_attempts.iter().filter(|attempt| attempt.due_slot == main.due_slot).cloned().collect();
    let holder_count = attempts.iter().filter_map(IncidentAttempt::got_lock_us).count();
    let is_concurrent = |other: &IncidentAttempt| {
        other.id != main.id
            && other.got_lock_us().is_some_and(|got_lock_us| {
                main.finished_us().is_none_or(|_| got_lock_us < main.last_activity_us)
                    && other.last_activity_us > main.due_us
            })
    };
    // If fewer than two attempts held the lock for `main`'s slot, also look for another attempt that held the lock
    // while `main` was running.
    let rival = all_attempts.iter().find(|other| is_concurrent(other));
    let rival = rival.filter(|_| holder_count < 2);
    // If several attempts held the lock, keep only these holders and `main`.
    if holder_count > 1 || rival.is_some() {
        attempts.retain(|attempt| attempt.id == main.id || attempt.got_lock_us().is_some());
    }
    // If the rival works on a newer slot, omit the attempts that began after the rival. A scenario cannot go back and
    // fire their older slot.
    if let Some(rival) = rival {
        attempts.retain(|attempt| rival.due_us < main.due_us || attempt.due_us < rival.due_us);
        attempts.push(rival.clone());
    }
    attempts.sort_by_key(|attempt| attempt.due_us);
    attempts
}

/// Returns all attempts that requested the lock or entered the critical section, ordered by start time.
pub(super) fn attempts(events: &[Arc<Event>]) -> Vec<IncidentAttempt> {
    let mut attempts = BTreeMap::new();
    for event in events {
        if let Kind::SlotDue { attempt: id, slot, .. } = &event.kind {
            let new = IncidentAttempt {
                attempt: Attempt::default(),
                id: id.clone(),
                due_slot: slot.clone(),
                due_us: event.at_us,
                asked_us: None,
                settled: None,
                is_needless_retry: false,
                last_activity_us: 0,
                events: BTreeSet::new(),
            };
            attempts.insert(id, new);
        }
    }
    // Collect the events in a second pass, because the sink can log an effect before the attempt's `slot_due` event
    // arrives.
    for event in events {
        let Some(tracked) = event.kind.attempt().and_then(|id| attempts.get_mut(id)) else { continue };
        tracked.attempt.apply(event);
        tracked.events.insert(event.seq);
        match &event.kind {
            Kind::Sent { .. } => tracked.asked_us = tracked.asked_us.or(Some(event.at_us)),
            Kind::EffectSettled { answer, .. } => tracked.settled = Some((answer.clone(), event.at_us)),
            Kind::Finished { why, .. } if *why == Why::AlreadyDone.into() => {
                tracked.is_needless_retry = tracked.granted.is_some()
            }
            Kind::Granted { .. } | Kind::Extended { .. } | Kind::Entered { .. } => {}
            Kind::EffectSent { .. } | Kind::Left { .. } | Kind::Finished { .. } => {}
            _ => continue,
        }
        tracked.last_activity_us = tracked.last_activity_us.max(event.at_us);
    }
    let mut attempts: Vec<IncidentAttempt> =
        attempts.into_values().filter(|attempt| attempt.asked_us.is_some() || attempt.entered.is_some()).collect();
    attempts.sort_by_key(|attempt| attempt.due_us);
    attempts
}

/// Collects the actions that a regression test may repeat, each with the time span of the faults that it caused.
fn moves(events: &[Arc<Event>]) -> Vec<IncidentAction> {
    let refused = steps_without_effect(events);
    let (mut moves, mut current_index, mut move_index_by_fault) = (Vec::new(), None, BTreeMap::new());
    for event in events {
        match (&event.kind, current_index) {
            (Kind::StepBegan { step, action }, _) if is_move(action) && !refused.contains(step) => {
                current_index = Some(moves.len());
                moves.push(IncidentAction { at_us: event.at_us, action: action.clone(), until_us: event.at_us });
            }
            (Kind::FaultBegan { fault, .. }, Some(index)) => {
                move_index_by_fault.insert(fault, index);
                moves[index].until_us = u64::MAX;
            }
            (Kind::FaultEnded { fault, .. }, _) => {
                if let Some(index) = move_index_by_fault
                    .remove(fault)
                    .filter(|index| !move_index_by_fault.values().any(|other_index| other_index == index))
                {
                    moves[index].until_us = event.at_us;
                }
            }
            (Kind::StepEnded { .. }, Some(index)) => {
                // Record a pause or kill at the time when its step ended, because the replica keeps running until the
                // signal arrives.
                if matches!(moves[index].action, Action::Pause(_) | Action::Kill(_)) {
                    moves[index].at_us = event.at_us;
                }
                current_index = None;
            }
            _ => {}
        }
    }
    moves
}

/// Whether a regression test repeats the action. SQL and Redis commands are never repeated, because an imported log may
/// contain arbitrary ones.
pub(super) fn is_move(action: &Action) -> bool {
    match action {
        Action::Set(change) => change.cron.is_none() && change.every_s.is_none(),
        Action::Fire(_) | Action::Advance(_) | Action::Wait(_) | Action::Role(_) | Action::Add(_) | Action::Reset => {
            false
        }
        Action::Assert(_) | Action::Sql(_) | Action::Redis { .. } | Action::Session(_) | Action::Chaos { .. } => false,
        Action::Schedule(_) | Action::Time(_) | Action::Step { .. } | Action::StepEach { .. } => false,
        _ => true,
    }
}

fn setup_at(events: &[Arc<Event>], at_us: u64) -> Option<Setup> {
    events.iter().filter(|event| event.at_us <= at_us).fold(None, |current, event| match &event.kind {
        Kind::Began { setup, .. } | Kind::Undone { setup, .. } | Kind::Set { setup, .. } => Some((**setup).clone()),
        Kind::CatalogChanged { catalog } => Some(Setup { schedules: catalog.clone(), ..current? }),
        _ => current,
    })
}
