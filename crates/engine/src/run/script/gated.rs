//! Converts a recorded incident to scenario steps. The steps stop replicas at gates, to force the order of events
//! that occurred by chance in the original run. The scenario waits in real time only when a lease must expire.

use std::collections::{BTreeMap, BTreeSet};

use domain::action::{Action, Advance, EventPattern, Fire, Timeouts, Wait};
use domain::ids::Gate;
use domain::machine::LockState;
use domain::setup::{Gated, Handler, Setup};
use domain::strategy::LockAt;
use scenario::LIMIT_MS;

use super::incident::{IncidentAttempt, RecordedIncident};

/// A store timeout that is long enough not to expire just because the machine is busy.
const GENEROUS_TIMEOUT_MS: u64 = 2000;
/// For a lease longer than this, the scenario skips time with `elapse` instead of waiting.
const MAX_AWAITED_LEASE_MS: u64 = 5000;

/// Extends the acquire timeout of each replica that takes over a Kubernetes Lease, because it must first watch the
/// Lease for a full lease duration. In the original run, this wait happened before the incident began.
pub(super) fn extend_candidate_timeouts(incident: &mut RecordedIncident) {
    for attempt in incident.attempts.iter().filter(|attempt| attempt.granted.is_some()).skip(1) {
        let own = incident.setup.of_replica(&attempt.id.replica);
        if own.info(&own.strategy).is_some_and(|info| info.lock_at == LockAt::LeaseObject) {
            let replica = incident.setup.replica.entry(attempt.id.replica.clone()).or_default();
            replica.acquire_timeout_ms = Some(own.lease_ms.saturating_add(LIMIT_MS));
        }
    }
}

pub(super) fn setup(incident: &RecordedIncident) -> Setup {
    let RecordedIncident { attempts, moves, .. } = incident;
    let names = attempts.iter().map(|attempt| &attempt.id.replica).chain(moves.iter().flat_map(|one| one.replicas()));
    let replicas = names.cloned().collect::<BTreeSet<_>>().into_iter().collect();
    let (gated, every_s) = (Gated::Yes(Vec::new()), Setup::default().every_s);
    let mut setup = Setup { replicas, gated, cron: false, every_s, ..incident.setup.clone() };
    setup.replica.retain(|name, _| setup.replicas.contains(name));
    let causes_timeouts = |action: &Action| {
        !matches!(action, Action::Pause(_) | Action::Kill(_)) && action.describe().timeouts != Timeouts::None
    };
    if !moves.iter().any(|one| causes_timeouts(&one.action)) {
        setup.store_timeout_ms = setup.store_timeout_ms.max(GENEROUS_TIMEOUT_MS);
        setup.node_timeout_ms = setup.node_timeout_ms.max(GENEROUS_TIMEOUT_MS);
    }
    // If a fault interrupted the job, make the job longer, so that it is still running when the fault is replayed.
    // There is no gate inside a job that could hold it until then.
    for name in setup.replicas.clone() {
        let mut entered =
            attempts.iter().filter(|attempt| attempt.id.replica == name && attempt.entered.is_some()).peekable();
        let own = setup.of_replica(&name);
        if own.handler == Handler::Cooperative
            && entered.peek().is_some()
            && entered.all(|attempt| attempt.effect_sent_us.is_none())
        {
            setup.replica.entry(name).or_default().work_ms = Some(own.work_ms.max(LIMIT_MS));
        }
    }
    setup
}

pub(super) fn steps(incident: &RecordedIncident) -> Vec<Action> {
    let mut timeline: Vec<(u64, Action)> = incident.moves.iter().map(|one| (one.at, one.action.clone())).collect();
    let mut fired = BTreeSet::new();
    for attempt in &incident.attempts {
        let (schedule, to) = (attempt.due_slot.schedule.clone(), Some(vec![attempt.id.replica.clone()]));
        timeline.push((attempt.due_us, Action::Fire(Fire { schedule, to, again: !fired.insert(&attempt.due_slot) })));
        timeline.extend(advances(incident, attempt));
    }
    let end = timeline.iter().map(|(at, _)| *at).fold(0, u64::max);
    timeline
        .extend(incident.attempts.iter().filter_map(|attempt| expiry(incident, attempt)).filter(|(at, _)| *at < end));
    timeline.sort_by_key(|(at, _)| *at);
    let mut steps = Vec::new();
    timeline.into_iter().for_each(|(_, action)| push_merged(&mut steps, action));
    steps
}

/// Returns the scenario steps that replay one lock attempt, each with its time in the original run for sorting.
fn advances(incident: &RecordedIncident, attempt: &IncidentAttempt) -> Vec<(u64, Action)> {
    let name = &attempt.id.replica;
    let own = incident.setup.of_replica(name);
    let schedule = incident.setup.schedules.iter().find(|schedule| schedule.name == attempt.due_slot.schedule);
    let work_ms = incident.setup.work_ms_of(name, schedule);
    let limit_ms = LIMIT_MS.saturating_add(work_ms.saturating_add(own.acquire_timeout_ms) / 1000 * 1000);
    let advance = |until| Action::Advance(Advance { replica: vec![name.clone()], until, limit_ms });
    let wait_for = |kind: &str, time: fn(&IncidentAttempt) -> Option<u64>| {
        let own = incident.attempts.iter().filter(|other| other.id.replica == *name);
        let count = own.filter_map(time).filter(|at| Some(*at) <= time(attempt)).count() as u64;
        let event = EventPattern { kind: kind.to_owned(), replica: Some(name.clone()), fields: BTreeMap::new() };
        Action::Wait(Wait::Event { event, count, limit_ms })
    };
    let has_move = |from: u64, to: Option<u64>| {
        incident.moves.iter().any(|one| one.affects(attempt) && (from..to.unwrap_or(u64::MAX)).contains(&one.at))
    };
    let got_lock = attempt.got_lock_us();
    let lost_at = attempt.finished_us().filter(|_| got_lock.is_none());
    let winner_at = lost_at.map_or(0, |at| after_the_winner(incident, at));
    let asked =
        attempt.asked_us.filter(|at| has_move(*at, got_lock.or(attempt.finished_us()))).map(|at| at.max(winner_at));
    // The sink may have logged the effect after the replica left its critical section. In that case, use the time at
    // which the replica left, unless an action affected the attempt in between.
    let settled = attempt
        .settled_us()
        .map(|at| attempt.left_us().filter(|left| !has_move(*left, Some(at))).map_or(at, |left| at.min(left)));
    let mut steps = vec![(asked, advance(None)), (got_lock, advance(Some(Gate::Enter)))];
    if attempt.effect_sent_us.is_some() {
        steps.extend([
            (attempt.entered_us(), advance(Some(Gate::Effect))),
            (attempt.effect_sent_us, advance(None)),
            (settled, wait_for("effect_settled", IncidentAttempt::settled_us)),
        ]);
    } else {
        steps.extend([
            (attempt.entered_us(), advance(None)),
            (attempt.entered_us(), wait_for("entered", |one| one.entered_us())),
        ]);
    }
    let done = match got_lock {
        // Use the time at which the attempt left its critical section, not the time at which it finished. The next
        // holder can get the lock before this attempt hears that its release succeeded.
        Some(_) => {
            attempt.finished_us().map(|at| attempt.left_us().filter(|left| !has_move(*left, Some(at))).unwrap_or(at))
        }
        None => lost_at.map(|at| at.max(winner_at)),
    };
    steps.push((done, advance(Some(Gate::Done))));
    // `drain` takes the attempt through its remaining gates.
    let drains = incident.moves.iter().filter(|one| matches!(one.action, Action::Drain(_)) && one.disturbs(attempt));
    let drained_us = drains.map(|one| one.at).min().unwrap_or(u64::MAX);
    steps.into_iter().filter_map(|(at, action)| Some((at.filter(|at| *at < drained_us)?, action))).collect()
}

/// Returns the earliest time at which to replay an attempt that lost the race for the lock. The winner must go first in
/// the scenario, even if the log shows the loser finishing first.
fn after_the_winner(incident: &RecordedIncident, finished: u64) -> u64 {
    let rivals = incident.attempts.iter().filter(|other| other.asked_us.is_some_and(|at| at < finished));
    rivals.filter_map(|other| other.granted_us()).map(|at| at + 1).fold(0, u64::max)
}

/// Returns the scenario step that lets an attempt's lease expire, with the time of the expiry. `None` if the attempt
/// released the lock in time.
fn expiry(incident: &RecordedIncident, attempt: &IncidentAttempt) -> Option<(u64, Action)> {
    let at = attempt.trusted_until_us()?;
    let is_running = attempt.finished_us().is_none_or(|finished| finished > at);
    if !is_running && !incident.moves.iter().any(|one| one.disturbs(attempt)) {
        return None;
    }
    let own = incident.setup.of_replica(&attempt.id.replica);
    let limit_ms = LIMIT_MS + at.saturating_sub(attempt.granted_us()?).div_ceil(1_000_000) * 1000;
    let wait = match own.info(&own.strategy)?.has_lease {
        true if own.lease_ms > MAX_AWAITED_LEASE_MS => return Some((at, Action::Elapse { ms: own.lease_ms })),
        true if is_running => Wait::Lease { replica: attempt.id.replica.clone(), limit_ms },
        true => Wait::Lock { states: vec![LockState::Free, LockState::Expired], limit_ms },
        false => Wait::Lock { states: vec![LockState::Free], limit_ms },
    };
    Some((at, Action::Wait(wait)))
}

/// Appends `action` to `steps`, merging it with the preceding steps where possible.
fn push_merged(steps: &mut Vec<Action>, action: Action) {
    match (&action, steps.last_mut()) {
        (Action::Fire(Fire { to: Some(more), again: true, .. }), Some(Action::Fire(Fire { to: Some(to), .. }))) => {
            return to.extend_from_slice(more);
        }
        (Action::Advance(Advance { replica, until: Some(_), .. }), _) => {
            let is_included = |step: &mut Action| match step {
                Action::Advance(earlier) => earlier.replica == *replica && earlier.until != Some(Gate::Done),
                Action::Wait(Wait::Event { event, .. }) => event.replica.as_ref() == replica.first(),
                _ => false,
            };
            while steps.pop_if(is_included).is_some() {}
        }
        _ => {}
    }
    steps.push(action);
}
