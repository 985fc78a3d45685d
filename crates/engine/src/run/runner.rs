//! Runs a scenario file: starts the stores and replicas, executes the steps in order, stops everything, and computes
//! the verdict from the event log.
//!
//! After the last step, the run waits up to `end_limit_ms` until each lock attempt of a running replica has finished or
//! stopped at a gate. Attempts that are stopped at a gate stay there.
//!
//! A run during which the machine has slept proves nothing, and is repeated.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chrono_tz::Tz;
use domain::action::Action;
use domain::event::{EndReason, Event, Kind};
use domain::ids::Endpoint;
use domain::judge::Verdict;
use domain::setup::MinimumError;
use domain::situation::Obstacle;
use scenario::{ExpectationResult, Scenario};
use sha2::{Digest, Sha256};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::environment::{Environment, RunSpec};
use super::error::ActionError;
use super::export::judged;
use super::log::new_run_id;
use super::{actions, connections};
use crate::lab::Lab;
use crate::sleep::{SLEPT_MESSAGE, repeat_until_awake};

/// The outcome of a run. Only `Held` and `Failed` are test results. The others mean that the test did not complete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunOutcome {
    /// All expectations held.
    Held,
    /// At least one expectation did not hold.
    Failed,
    /// The scenario asks for something impossible.
    BadScenario(String),
    /// A time limit ran out or a precondition was not met, so the run proves nothing.
    Inconclusive(String),
    /// The scenario needs a feature that shared stores do not support, such as killing a store.
    NotApplicable(String),
    /// The lab itself failed.
    LabFailed(String),
    /// The run was cancelled before its end.
    Interrupted,
}

#[derive(Clone, Debug)]
pub struct Finished {
    pub scenario: Scenario,
    pub outcome: RunOutcome,
    pub verdict: Verdict,
    /// Each expectation with the observed value.
    pub checks: Vec<ExpectationResult>,
    /// The complete log.
    pub events: Vec<Arc<Event>>,
}

/// Returns the SHA-256 of the scenario's canonical TOML, in hexadecimal. The hash identifies the scenario.
pub fn script_hash(scenario: &Scenario) -> String {
    let digest = Sha256::digest(scenario.to_toml_without_version());
    hex::encode(digest)
}

/// Runs a scenario to its end.
pub async fn run(lab: &Lab, scenario: &Scenario, tag: Option<String>) -> Finished {
    run_cancellable(lab, scenario, tag, &CancellationToken::new()).await
}

/// Runs a scenario until it ends or is cancelled. After a cancellation it returns as soon as all processes are gone.
pub async fn run_cancellable(
    lab: &Lab,
    scenario: &Scenario,
    tag: Option<String>,
    cancel: &CancellationToken,
) -> Finished {
    run_paced(lab, scenario, tag, cancel, None).await
}

/// Like [`run_cancellable`], but holds a permit of `starts` while the run's processes start.
pub async fn run_paced(
    lab: &Lab,
    scenario: &Scenario,
    tag: Option<String>,
    cancel: &CancellationToken,
    starts: Option<&Semaphore>,
) -> Finished {
    match repeat_until_awake(|| run_once(lab, scenario, tag.clone(), cancel, starts)).await {
        Ok(finished) => finished,
        Err(finished) if finished.outcome == RunOutcome::Interrupted => finished,
        Err(finished) => Finished { outcome: RunOutcome::Inconclusive(SLEPT_MESSAGE.to_owned()), ..finished },
    }
}

async fn run_once(
    lab: &Lab,
    scenario: &Scenario,
    tag: Option<String>,
    cancel: &CancellationToken,
    starts: Option<&Semaphore>,
) -> Finished {
    let start_permit = match starts {
        Some(starts) => starts.acquire().await.ok(),
        None => None,
    };
    let env = match open(lab, scenario, tag, cancel).await {
        Ok(env) => env,
        Err(outcome) => return not_started(scenario, outcome),
    };
    drop(start_permit);
    let played = cancel.run_until_cancelled(play(&env, scenario)).await;
    let interrupted = played.is_none();
    let (abort_error, failed_asserts) = played.unwrap_or_default();
    if !interrupted {
        super::adapters::log_open_requests(&env);
    }
    // A session that was played by hand stops where the learner stopped.
    if interrupted || (scenario.timed && scenario.setup.is_in_lockstep()) {
        env.recorder.note(Kind::BrokenOff { cause: None });
    }
    env.end(if interrupted { EndReason::Interrupted } else { end_reason(abort_error.as_ref()) }).await;
    let events = env.recorder.log().after(0);
    let verdict = judged(&events);
    let owned_events: Vec<Event> = events.iter().map(|event| (**event).clone()).collect();
    let mut checks = failed_asserts;
    checks.extend(scenario.expect.check(&verdict, &owned_events));
    checks.extend(super::promises::check(&scenario.expect.promises, &owned_events));
    let outcome = match interrupted {
        true => RunOutcome::Interrupted,
        false => outcome(abort_error, &events, &checks),
    };
    Finished { scenario: scenario.clone(), outcome, verdict, checks, events }
}

/// Starts the stores and replicas of a scenario. The caller plays the steps, and must end the environment.
pub async fn open(
    lab: &Lab,
    scenario: &Scenario,
    tag: Option<String>,
    cancel: &CancellationToken,
) -> Result<Environment, RunOutcome> {
    if cancel.is_cancelled() {
        return Err(RunOutcome::Interrupted);
    }
    if scenario.homework.is_some() {
        // Homework scenarios have their own kinds of steps, which only `homework::run_scenario` can execute.
        let text = "a homework scenario needs the homework runner; run it with `aegis run FILE`";
        return Err(RunOutcome::BadScenario(text.to_owned()));
    }
    if let Some(error) = unknown_time_zone_error(scenario) {
        return Err(RunOutcome::BadScenario(error));
    }
    if let Err(error) = check_lock_at_least(scenario) {
        return Err(RunOutcome::NotApplicable(error.with_remedy()));
    }
    if let Err(error) = connections::check_size(&scenario.setup) {
        return Err(RunOutcome::BadScenario(error.to_string()));
    }
    let spec = RunSpec {
        id: new_run_id(),
        name: scenario.name.clone(),
        title: scenario.title.clone(),
        tag,
        script: script_hash(scenario),
        setup: scenario.setup.clone(),
        replicated_nodes: nodes_with_replica(scenario),
        live: false,
    };
    let reservation = lab.new_reservation();
    match cancel.run_until_cancelled(reservation.grow_to(connections::demand_of_scenario(scenario))).await {
        Some(Ok(())) => {}
        Some(Err(error)) => return Err(RunOutcome::LabFailed(error.to_string())),
        None => return Err(RunOutcome::Interrupted),
    }
    Environment::open(lab, spec, reservation).await.map_err(|error| match error {
        ActionError::NotApplicable(_) => RunOutcome::NotApplicable(error.to_string()),
        ActionError::NoOwnLock(_) => RunOutcome::BadScenario(error.to_string()),
        _ => RunOutcome::LabFailed(error.to_string()),
    })
}

/// Returns an error message if a replica has an unknown time zone. Postgres would refuse that replica's connections.
fn unknown_time_zone_error(scenario: &Scenario) -> Option<String> {
    scenario.setup.replica.iter().find_map(|(name, overrides)| {
        let zone = overrides.time_zone.as_ref()?;
        zone.parse::<Tz>()
            .is_err()
            .then(|| format!("replica {name}: unknown time zone {zone:?}; use a name such as `Europe/Berlin`"))
    })
}

/// Checks `lock_at_least_ms` at every step. The parser has done that too, but the command line and the matrix replace
/// the strategy afterwards.
fn check_lock_at_least(scenario: &Scenario) -> Result<(), MinimumError> {
    let mut setup = scenario.setup.clone();
    setup.check_minimum()?;
    for step in &scenario.steps {
        if let Action::Set(change) = &step.action {
            setup.apply(change);
            setup.check_minimum()?;
        }
    }
    Ok(())
}

/// The Redis nodes that need a Redis replica, because the scenario has a failover or a fault on the replication link.
fn nodes_with_replica(scenario: &Scenario) -> BTreeSet<u8> {
    let nodes_of_action = |action: &Action| match action {
        Action::Failover(Endpoint::Redis(node)) => vec![*node],
        _ => action.links().map_or_else(Vec::new, |links| links.replicated_redis_nodes().collect()),
    };
    scenario.steps.iter().flat_map(|step| nodes_of_action(&step.action)).collect()
}

/// Executes all steps and waits for the run to end. Returns the error that aborted the run, if any, and the failed
/// assertions.
async fn play(env: &Environment, scenario: &Scenario) -> (Option<ActionError>, Vec<ExpectationResult>) {
    let mut failed_asserts = Vec::new();
    for (number, step) in (1..).zip(&scenario.steps) {
        match actions::step(env, number, &step.action).await {
            Ok(()) => {}
            // Under another strategy, a replica may not get the lock that it got in the original run. That is a valid
            // result, so continue the replay.
            Err(ActionError::GateUnreachable(_)) if scenario.timed => {}
            Err(ActionError::Differs(observed)) => failed_asserts.push(ExpectationResult {
                what: format!("step {number}, assert"),
                expected: "no difference".to_owned(),
                observed,
                holds: false,
                undecided: false,
                // Point to the `step_ended` event, which describes the failed assertion.
                first_event: Some(env.recorder.log().newest()),
            }),
            // A hang or crash of a user-supplied lock is a test result, not an error of the run. Continue with the next
            // step.
            Err(
                ActionError::GateUnreachable(_)
                | ActionError::Impossible(Obstacle::Replica(..))
                | ActionError::Inconclusive(_),
            ) if env.state_watch.read(|run| run.adapters.has_failed) => {}
            Err(error) => return (Some(error), failed_asserts),
        }
    }
    if scenario.setup.is_in_lockstep() {
        return (None, failed_asserts);
    }
    let limit = Duration::from_millis(scenario.setup.end_limit_ms);
    // A timeout here is not an error. Attempts that have not finished by then get the outcome `open`.
    tokio::select! {
        _ = env.state_watch.until(limit, |run| run.is_idle().then_some(())) => (None, failed_asserts),
        why = env.stores.wait_for_crash() => (Some(ActionError::Lab(why)), failed_asserts),
    }
}

fn end_reason(abort_error: Option<&ActionError>) -> EndReason {
    match abort_error {
        None => EndReason::Done,
        Some(ActionError::Lab(_) | ActionError::StoreCrashed { .. }) => EndReason::LabFailed,
        Some(_) => EndReason::Inconclusive,
    }
}

fn outcome(abort_error: Option<ActionError>, events: &[Arc<Event>], checks: &[ExpectationResult]) -> RunOutcome {
    let failed = checks.iter().any(|check| !check.holds && !check.undecided);
    let undecided = checks.iter().find(|check| check.undecided);
    let lab_failure = super::lab_failure::find(events.iter().map(Arc::as_ref)).map(str::to_owned);
    match (lab_failure, abort_error) {
        (Some(text), _) => RunOutcome::LabFailed(text),
        (None, Some(ActionError::Lab(text))) => RunOutcome::LabFailed(text),
        (None, Some(ActionError::Inconclusive(text) | ActionError::GateUnreachable(text))) => {
            RunOutcome::Inconclusive(text)
        }
        (None, Some(error @ ActionError::NotApplicable(_))) => RunOutcome::NotApplicable(error.to_string()),
        (None, Some(error)) => RunOutcome::BadScenario(error.to_string()),
        (None, None) if failed => RunOutcome::Failed,
        (None, None) => match undecided {
            Some(check) => RunOutcome::Inconclusive(format!(
                "the log does not show whether this expectation holds: {}",
                check.title()
            )),
            None => RunOutcome::Held,
        },
    }
}

/// The result of a run that did not start.
pub fn not_started(scenario: &Scenario, outcome: RunOutcome) -> Finished {
    Finished {
        scenario: scenario.clone(),
        outcome,
        verdict: Verdict::default(),
        checks: Vec::new(),
        events: Vec::new(),
    }
}
