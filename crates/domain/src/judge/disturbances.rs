//! Names what went wrong in a run, so that runs without a title can be told apart. The log decides, and not the button
//! that was pressed: a crash by hand gets the same name as the incident.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::FactsView;
use super::facts::AttemptFacts;
use crate::action::Direction;
use crate::event::{Fault, ProcessName};
use crate::ids::{Endpoint, Slot};
use crate::incident::Incident;
use crate::log_model::FaultSpan;
use crate::machine::Outcome;

/// A kind of fault, whoever it struck.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Disturbance {
    Incident(Incident),
    Crash,
    Pause,
    Cut,
    Delay,
    StuckMessage,
    WrongClock,
    StoreDown,
    SessionsEnded,
    ErrorReply,
    Sleep,
}

impl Disturbance {
    pub fn title(self) -> &'static str {
        match self {
            Disturbance::Incident(incident) => incident.title(),
            Disturbance::Crash => "Crash",
            Disturbance::Pause => "Pause",
            Disturbance::Cut => "Cut wire",
            Disturbance::Delay => "Slow wire",
            Disturbance::StuckMessage => "Stuck message",
            Disturbance::WrongClock => "Wrong clock",
            Disturbance::StoreDown => "The store is down",
            Disturbance::SessionsEnded => "Ended sessions",
            Disturbance::ErrorReply => "Error from the store",
            Disturbance::Sleep => "The machine slept",
        }
    }
}

/// The attempts that held the lock, by replica and by the time at which they got it.
type Holders<'a> = BTreeMap<(&'a str, u64), &'a AttemptFacts>;

/// Lists the kinds of disturbances that the run had: each kind once, in the order of its first occurrence.
pub(super) fn find(view: &FactsView) -> Vec<Disturbance> {
    let holders: Holders = view
        .attempts()
        .filter_map(|(id, attempt)| Some(((id.replica.as_str(), attempt.held_us()?), attempt)))
        .collect();
    let faults = view.facts.faults.iter().filter(|span| span.began.at_us >= view.attempts_since_us);
    let mut timed_disturbances: Vec<_> =
        faults.map(|span| (span.began.at_us, classify_fault(view, &holders, span))).collect();
    let is_long_job = |attempt: &AttemptFacts| {
        attempt.expected_times.is_some_and(|expected_times| expected_times.work_ms > Some(expected_times.late_after_ms))
    };
    let long_job_us =
        holders.values().filter(|attempt| is_long_job(attempt)).filter_map(|attempt| attempt.entered_us()).min();
    timed_disturbances.extend(long_job_us.map(|at_us| (at_us, Disturbance::Incident(Incident::LongJob))));
    let sleep_us = view.facts.clock.first_sleep_us(view.attempts_since_us.max(view.facts.undone_us));
    timed_disturbances.extend(sleep_us.map(|at_us| (at_us, Disturbance::Sleep)));
    if timed_disturbances.is_empty() && holders.values().any(|holder| outlasted_lease(view, holder)) {
        return vec![Disturbance::Incident(Incident::LongPause)];
    }
    if timed_disturbances.is_empty() && has_late_timer(view) {
        return vec![Disturbance::Incident(Incident::LateTimer)];
    }
    timed_disturbances.sort_by_key(|(at_us, _)| *at_us);
    let mut kinds = Vec::new();
    for (_, kind) in timed_disturbances {
        if !kinds.contains(&kind) {
            kinds.push(kind);
        }
    }
    kinds
}

/// Whether a holder stood still for a whole lease, as it does when a learner lets the lease run out.
fn outlasted_lease(view: &FactsView, holder: &AttemptFacts) -> bool {
    let took_ms =
        view.facts.clock.ms_between(holder.held_us().unwrap_or(0), holder.finished_us().unwrap_or(view.facts.now_us));
    holder
        .expected_times
        .is_some_and(|expected_times| expected_times.work_ms.is_some() && took_ms >= expected_times.late_after_ms)
}

fn classify_fault(view: &FactsView, holders: &Holders, span: &FaultSpan) -> Disturbance {
    let at_us = span.began.at_us;
    let latest_holder = span.what.replica().and_then(|name| holders.range((name, 0)..=(name, at_us)).next_back());
    let holder =
        latest_holder.map(|(_, attempt)| attempt).filter(|attempt| attempt.finished_us().is_none_or(|us| us > at_us));
    match &span.what {
        Fault::Kill { process: ProcessName::Replica(_) } => match holder.map(|attempt| attempt.effect_sent_us) {
            Some(Some(_)) => Disturbance::Incident(Incident::CrashAfterPaying),
            Some(None) => Disturbance::Incident(Incident::CrashBeforePaying),
            None => Disturbance::Crash,
        },
        Fault::Pause { process: ProcessName::Replica(_) } => {
            let until_us = span.ended.map_or(view.facts.now_us, |ended| ended.at_us);
            let outlasts_lease = |attempt: &AttemptFacts| {
                Some(view.facts.clock.ms_between(attempt.began_us, until_us) >= attempt.expected_times?.late_after_ms)
            };
            match holder.and_then(|attempt| outlasts_lease(attempt)) {
                Some(true) => Disturbance::Incident(Incident::LongPause),
                Some(false) | None => Disturbance::Pause,
            }
        }
        Fault::Kill { .. } | Fault::Pause { .. } | Fault::Restart { .. } => Disturbance::StoreDown,
        Fault::Failover { .. } => Disturbance::Incident(Incident::StoreFailsOver),
        Fault::Hold { direction: Direction::Reply, endpoint, .. } if *endpoint != Endpoint::Bank => {
            Disturbance::Incident(Incident::LostReply)
        }
        Fault::LoseReply { .. } => Disturbance::Incident(Incident::LostReply),
        Fault::Hold { .. } => Disturbance::StuckMessage,
        Fault::Cut { .. } => Disturbance::Cut,
        Fault::Delay { .. } => Disturbance::Delay,
        Fault::Clock { .. } | Fault::NodeClock { .. } => Disturbance::WrongClock,
        Fault::Terminate { .. } => Disturbance::SessionsEnded,
        Fault::ErrorReply { .. } => Disturbance::ErrorReply,
    }
}

/// Whether a replica got to a tick that another had already finished.
fn has_late_timer(view: &FactsView) -> bool {
    let mut first_finished_us: BTreeMap<&Slot, u64> = BTreeMap::new();
    for (_, attempt) in view.attempts() {
        if let (Some(slot), Some((Outcome::Executed, at))) = (&attempt.slot, attempt.finished) {
            first_finished_us
                .entry(slot)
                .and_modify(|first_us| *first_us = at.at_us.min(*first_us))
                .or_insert(at.at_us);
        }
    }
    view.attempts().any(|(_, attempt)| {
        let first_us = attempt.slot.as_ref().and_then(|slot| first_finished_us.get(slot));
        // A waiter gets the lock after another has finished, but it has asked before.
        let asked_us = attempt.commands.values().find_map(|command| Some(command.sent?.at_us));
        first_us.is_some_and(|first_us| *first_us < asked_us.or(attempt.held_us()).unwrap_or(attempt.began_us))
    })
}
