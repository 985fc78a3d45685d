//! Says in a few words what a fault did to an application, for the strip of its ticks.
//!
//! A *strike* is one injection of the fault. Each strike gets a label on the tick that it hit.

use domain::application::{AppPhase, Strike, Trial};
use domain::event::{Event, Kind};
use scheduler_rules::history::History;
use scheduler_rules::verdict::{AppVerdict, StrikeResult};

use crate::run::state::RunProjection;

/// The planned time of each tick that was struck, with its label.
pub(super) fn labels(
    log: &[Event],
    run: &RunProjection,
    history: &History,
    verdict: &AppVerdict,
) -> Vec<(i64, String)> {
    let tick_times = || verdict.ticks.iter().map(|tick| tick.slot.fire_ms);
    // The tick of a strike is an estimate if the job does not follow the clock.
    let labelled_tick = |result: &StrikeResult| {
        let target_ms = result.tick_ms?;
        let nearest = tick_times().min_by_key(|ms| ms.abs_diff(target_ms));
        let tick_ms = nearest.filter(|ms| ms.abs_diff(target_ms) < history.profile.period_ms().unsigned_abs())?;
        let strike = result.strike.as_ref()?;
        Some((tick_ms, label(history.trial, strike, result.replica.as_deref())?))
    };
    if verdict.strikes.iter().any(|result| result.strike.is_some()) {
        return verdict.strikes.iter().filter_map(labelled_tick).collect();
    }
    // The log of an earlier release has one fault, and names no strike.
    Vec::from_iter(log.iter().find_map(|event| {
        let Kind::FaultBegan { what, .. } = &event.kind else { return None };
        let at_ms = run.wall_ms.saturating_add_unsigned(event.at_us.saturating_sub(run.origin_us) / 1000);
        let tick_ms = tick_times().rfind(|ms| *ms <= at_ms)?;
        Some((tick_ms, label(history.trial, &Strike::InJob, what.replica())?))
    }))
}

fn label(trial: Trial, strike: &Strike, replica: Option<&str>) -> Option<String> {
    let name = replica.unwrap_or("a replica");
    Some(match (trial, strike) {
        (Trial::Healthy, _) | (_, Strike::BaselineRun { phase: AppPhase::Tick }) => return None,
        (Trial::KillInJob | Trial::KillAfterEffect, _) | (_, Strike::BaselineRun { phase: AppPhase::Takeover }) => {
            format!("{name} crashes")
        }
        (Trial::RollingRestart, _) | (_, Strike::BaselineRun { phase: AppPhase::Start }) => format!("{name} restarts"),
        (Trial::Pause, _) => format!("{name} is paused"),
        (Trial::Cut, _) => format!("{name} is cut off"),
        (Trial::SlowStart, _) => format!("{name} starts late"),
        (Trial::LateTimer, _) => format!("{name} is late"),
        (Trial::ConnectionReset, _) => format!("{name} disconnects"),
        (Trial::StoreRestart, _) => "store restarts".to_owned(),
        (Trial::StoreEmptied, _) => "Redis emptied".to_owned(),
        (Trial::Failover, _) => "failover".to_owned(),
        (Trial::LongJob, _) => "long job".to_owned(),
        (Trial::Race, _) => "race".to_owned(),
        (Trial::BankError | Trial::BankErrorAfterPaying, _) => "bank fails".to_owned(),
        (Trial::AllDown, _) => "all are down".to_owned(),
        (Trial::RequestFails, _) => "request fails".to_owned(),
        (Trial::RequestStalls, _) => "request stalls".to_owned(),
    })
}
