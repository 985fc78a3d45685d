//! Says in a few words what a fault did to an application, for the strip of its ticks.
//!
//! A *strike* is one injection of the fault. Each strike gets a label on the tick that it hit.

use domain::application::{AppPhase, Strike, Trial};
use scheduler_rules::history::History;
use scheduler_rules::verdict::{AppVerdict, StrikeResult};

/// The planned time of each tick that was struck, with its label.
pub(super) fn labels(history: &History, verdict: &AppVerdict) -> Vec<(i64, String)> {
    let tick_times = || verdict.ticks.iter().map(|tick| tick.slot.fire_ms);
    // The tick of a strike is an estimate if the job does not follow the clock.
    let labelled_tick = |result: &StrikeResult| {
        let target_ms = result.tick_ms?;
        let nearest = tick_times().min_by_key(|ms| ms.abs_diff(target_ms));
        let tick_ms = nearest.filter(|ms| ms.abs_diff(target_ms) < history.profile.period_ms().unsigned_abs())?;
        let strike = result.strike.as_ref()?;
        Some((tick_ms, label(history.trial, strike, result.replica.as_deref())?))
    };
    verdict.strikes.iter().filter_map(labelled_tick).collect()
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
