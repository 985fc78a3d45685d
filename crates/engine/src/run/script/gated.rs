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
        let replica_setup = incident.setup.of_replica(&attempt.id.replica);
        if replica_setup.info(&replica_setup.strategy).is_some_and(|info| info.lock_at == LockAt::LeaseObject) {
            let replica = incident.setup.replica.entry(attempt.id.replica.clone()).or_default();
            replica.acquire_timeout_ms = Some(replica_setup.lease_ms.saturating_add(LIMIT_MS));
        }
    }
}

pub(super) fn setup(incident: &RecordedIncident) -> Setup {
    let RecordedIncident { attempts, moves, .. } = incident;
    let names =
        attempts.iter().map(|attempt| &attempt.id.replica).chain(moves.iter().flat_map(|recorded| recorded.replicas()));
    let replicas = names.cloned().collect::<BTreeSet<_>>().into_iter().collect();
    let (gated, every_s) = (Gated::Yes(Vec::new()), Setup::default().every_s);
    let mut setup = Setup { replicas, gated, cron: false, every_s, ..incident.setup.clone() };
    setup.replica.retain(|name, _| setup.replicas.contains(name));
    let causes_timeouts = |action: &Action| {
        !matches!(action, Action::Pause(_) | Action::Kill(_)) && action.describe().timeouts != Timeouts::None
    };
    if !moves.iter().any(|recorded| causes_timeouts(&recorded.action)) {
        setup.store_timeout_ms = setup.store_timeout_ms.max(GENEROUS_TIMEOUT_MS);
        setup.node_timeout_ms = setup.node_timeout_ms.max(GENEROUS_TIMEOUT_MS);
    }
    // If a fault interrupted the job, make the job longer, so that it is still running when the fault is replayed.
    // There is no gate inside a job that could hold it until then.
    for name in setup.replicas.clone() {
        let mut entered =
            attempts.iter().filter(|attempt| attempt.id.replica == name && attempt.entered.is_some()).peekable();
        let replica_setup = setup.of_replica(&name);
        if replica_setup.handler == Handler::Cooperative
            && entered.peek().is_some()
            && entered.all(|attempt| attempt.effect_sent_us.is_none())
        {
            setup.replica.entry(name).or_default().work_ms = Some(replica_setup.work_ms.max(LIMIT_MS));
        }
    }
    setup
}

pub(super) fn steps(incident: &RecordedIncident) -> Vec<Action> {
    let mut timeline: Vec<(u64, Action)> =
        incident.moves.iter().map(|recorded| (recorded.at_us, recorded.action.clone())).collect();
    let mut fired = BTreeSet::new();
    for attempt in &incident.attempts {
        let (schedule, to) = (attempt.due_slot.schedule.clone(), Some(vec![attempt.id.replica.clone()]));
        timeline.push((attempt.due_us, Action::Fire(Fire { schedule, to, again: !fired.insert(&attempt.due_slot) })));
        timeline.extend(attempt_steps(incident, attempt));
    }
    let end = timeline.iter().map(|(at_us, _)| *at_us).fold(0, u64::max);
    timeline.extend(
        incident.attempts.iter().filter_map(|attempt| expiry_step(incident, attempt)).filter(|(at_us, _)| *at_us < end),
    );
    timeline.sort_by_key(|(at_us, _)| *at_us);
    let mut steps = Vec::new();
    timeline.into_iter().for_each(|(_, action)| push_merged(&mut steps, action));
    steps
}

/// Returns the scenario steps that replay one lock attempt, each with its time in the original run for sorting.
fn attempt_steps(incident: &RecordedIncident, attempt: &IncidentAttempt) -> Vec<(u64, Action)> {
    let name = &attempt.id.replica;
    let replica_setup = incident.setup.of_replica(name);
    let schedule = incident.setup.schedules.iter().find(|schedule| schedule.name == attempt.due_slot.schedule);
    let work_ms = incident.setup.work_ms_of(name, schedule);
    let limit_ms = LIMIT_MS.saturating_add(work_ms.saturating_add(replica_setup.acquire_timeout_ms) / 1000 * 1000);
    let advance = |until| Action::Advance(Advance { replica: vec![name.clone()], until, limit_ms });
    let wait_for = |kind: &str, time: fn(&IncidentAttempt) -> Option<u64>| {
        let replica_attempts = incident.attempts.iter().filter(|other| other.id.replica == *name);
        let count = replica_attempts.filter_map(time).filter(|at_us| Some(*at_us) <= time(attempt)).count() as u64;
        let event = EventPattern { kind: kind.to_owned(), replica: Some(name.clone()), fields: BTreeMap::new() };
        Action::Wait(Wait::Event { event, count, limit_ms })
    };
    let is_hit_between = |from: u64, to: Option<u64>| {
        incident
            .moves
            .iter()
            .any(|recorded| recorded.affects(attempt) && (from..to.unwrap_or(u64::MAX)).contains(&recorded.at_us))
    };
    let got_lock_us = attempt.got_lock_us();
    let lost_us = attempt.finished_us().filter(|_| got_lock_us.is_none());
    let winner_us = lost_us.map_or(0, |at_us| time_after_winner(incident, at_us));
    let asked_us = attempt
        .asked_us
        .filter(|at_us| is_hit_between(*at_us, got_lock_us.or(attempt.finished_us())))
        .map(|at_us| at_us.max(winner_us));
    // The sink may have logged the effect after the replica left its critical section. In that case, use the time at
    // which the replica left, unless an action affected the attempt in between.
    let settled_us = attempt.settled_us().map(|at_us| {
        attempt.left_us().filter(|left| !is_hit_between(*left, Some(at_us))).map_or(at_us, |left| at_us.min(left))
    });
    let mut steps = vec![(asked_us, advance(None)), (got_lock_us, advance(Some(Gate::Enter)))];
    if attempt.effect_sent_us.is_some() {
        steps.extend([
            (attempt.entered_us(), advance(Some(Gate::Effect))),
            (attempt.effect_sent_us, advance(None)),
            (settled_us, wait_for("effect_settled", IncidentAttempt::settled_us)),
        ]);
    } else {
        steps.extend([
            (attempt.entered_us(), advance(None)),
            (attempt.entered_us(), wait_for("entered", |other| other.entered_us())),
        ]);
    }
    let done_us = match got_lock_us {
        // Use the time at which the attempt left its critical section, not the time at which it finished. The next
        // holder can get the lock before this attempt hears that its release succeeded.
        Some(_) => attempt
            .finished_us()
            .map(|at_us| attempt.left_us().filter(|left| !is_hit_between(*left, Some(at_us))).unwrap_or(at_us)),
        None => lost_us.map(|at_us| at_us.max(winner_us)),
    };
    steps.push((done_us, advance(Some(Gate::Done))));
    // `drain` takes the attempt through its remaining gates.
    let drains = incident
        .moves
        .iter()
        .filter(|recorded| matches!(recorded.action, Action::Drain(_)) && recorded.disturbs(attempt));
    let drained_us = drains.map(|recorded| recorded.at_us).min().unwrap_or(u64::MAX);
    steps.into_iter().filter_map(|(at_us, action)| Some((at_us.filter(|at_us| *at_us < drained_us)?, action))).collect()
}

/// Returns the earliest time at which to replay an attempt that lost the race for the lock. The winner must go first in
/// the scenario, even if the log shows the loser finishing first.
fn time_after_winner(incident: &RecordedIncident, finished: u64) -> u64 {
    let rivals = incident.attempts.iter().filter(|other| other.asked_us.is_some_and(|at_us| at_us < finished));
    rivals.filter_map(|other| other.granted_us()).map(|at_us| at_us + 1).fold(0, u64::max)
}

/// Returns the scenario step that lets an attempt's lease expire, with the time of the expiry. `None` if the attempt
/// released the lock in time.
fn expiry_step(incident: &RecordedIncident, attempt: &IncidentAttempt) -> Option<(u64, Action)> {
    let at_us = attempt.trusted_until_us()?;
    let is_running = attempt.finished_us().is_none_or(|finished| finished > at_us);
    if !is_running && !incident.moves.iter().any(|recorded| recorded.disturbs(attempt)) {
        return None;
    }
    let replica_setup = incident.setup.of_replica(&attempt.id.replica);
    let limit_ms = LIMIT_MS + at_us.saturating_sub(attempt.granted_us()?).div_ceil(1_000_000) * 1000;
    let wait = match replica_setup.info(&replica_setup.strategy)?.has_lease {
        true if replica_setup.lease_ms > MAX_AWAITED_LEASE_MS => {
            return Some((at_us, Action::Elapse { ms: replica_setup.lease_ms }));
        }
        true if is_running => Wait::Lease { replica: attempt.id.replica.clone(), limit_ms },
        true => Wait::Lock { states: vec![LockState::Free, LockState::Expired], limit_ms },
        false => Wait::Lock { states: vec![LockState::Free], limit_ms },
    };
    Some((at_us, Action::Wait(wait)))
}

/// Appends `action` to `steps`, merging it with the preceding steps where possible.
fn push_merged(steps: &mut Vec<Action>, action: Action) {
    match (&action, steps.last_mut()) {
        (Action::Fire(Fire { to: Some(more), again: true, .. }), Some(Action::Fire(Fire { to: Some(to), .. }))) => {
            return to.extend_from_slice(more);
        }
        (Action::Advance(Advance { replica, until: Some(_), .. }), _) => {
            let is_implied = |step: &mut Action| match step {
                Action::Advance(earlier) => earlier.replica == *replica && earlier.until != Some(Gate::Done),
                Action::Wait(Wait::Event { event, .. }) => event.replica.as_ref() == replica.first(),
                _ => false,
            };
            while steps.pop_if(is_implied).is_some() {}
        }
        _ => {}
    }
    steps.push(action);
}
