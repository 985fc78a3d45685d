//! `advance`: lets replicas pass the gate at which they wait. With `until`, they continue until they reach
//! the named gate or their attempt ends.

use std::time::Duration;

use domain::action::Advance;
use domain::event::{Kind, Source};
use domain::ids::{AttemptId, Gate};
use domain::machine::Outcome;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::pass::{next_gate_stop, pass, unpassed_gate_stop};
use super::role;
use crate::clock;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::state::{AttemptState, ReplicaState, RunState};

/// How long to wait for a replica's next gate before checking whether its handler can finish in time. The wait
/// then continues until the step's deadline.
const FIRST_GATE_WAIT: Duration = Duration::from_millis(300);

pub(super) async fn run(env: &Environment, advance: &Advance) -> Result<(), ActionError> {
    // Advance the replicas concurrently, because one may wait for another.
    let mut advancing = JoinSet::new();
    for name in &advance.replica {
        let (env, name, advance) = (env.clone(), name.clone(), advance.clone());
        advancing.spawn(async move {
            tokio::select! {
                done = advance_one(&env, &name, &advance) => done,
                hang = crate::run::adapters::wait_for_hang(&env, &name) => Err(hang),
            }
        });
    }
    while let Some(done) = advancing.join_next().await {
        done.map_err(ActionError::lab)??;
    }
    Ok(())
}

async fn advance_one(env: &Environment, name: &str, advance: &Advance) -> Result<(), ActionError> {
    let deadline = Instant::now() + Duration::from_millis(advance.limit_ms);
    let reached = match &advance.until {
        None => pass_one_gate(env, name, deadline).await?,
        Some(until) => pass_gates_until(env, name, until, deadline).await?,
    };
    reached.ok_or_else(|| missed_gate_error(env, name, advance))
}

/// Lets the replica pass its next gate. Returns `None` on timeout.
async fn pass_one_gate(env: &Environment, name: &str, deadline: Instant) -> Result<Option<()>, ActionError> {
    let passed_stops = env.state().passed_gate_stops.clone();
    let at_gate = |state: &RunState| match running_replica(state, name)? {
        Ok(replica) => next_gate_stop(replica, &passed_stops).map(Ok),
        Err(error) => Some(Err(error)),
    };
    env.state_watch.until(FIRST_GATE_WAIT, at_gate).await;
    check_job_fits_deadline(env, name, deadline, at_gate)?;
    let Some(gate_stop) = env.state_watch.until(time_until(deadline), at_gate).await else { return Ok(None) };
    let gate_stop = gate_stop?;
    let number = gate_stop.number;
    pass(env, gate_stop)?;
    // Wait until the log shows that the replica has left the gate. Otherwise the script's next step would still
    // see the replica waiting there.
    let has_passed = |state: &RunState| (!is_waiting_at(state, name, number)).then_some(());
    Ok(env.state_watch.until(time_until(deadline), has_passed).await)
}

/// Resumes one attempt repeatedly, until it reaches the gate `until` or ends. Returns `None` if neither happens
/// before the deadline.
async fn pass_gates_until(
    env: &Environment,
    name: &str,
    until: &Gate,
    deadline: Instant,
) -> Result<Option<()>, ActionError> {
    let previously_finished =
        env.state_watch.read(|state| Some(state.replicas.get(name)?.last_finished.as_ref()?.0.clone()));
    let mut advancing_attempt: Option<AttemptId> = None;
    loop {
        let passed_stops = env.state().passed_gate_stops.clone();
        let gate_stop = env.state_watch.until(time_until(deadline), |state| {
            let replica = match running_replica(state, name)? {
                Ok(replica) => replica,
                Err(error) => return Some(Err(error)),
            };
            // Wait until the replica has started an attempt for every fired slot.
            if advancing_attempt.is_none() && replica.pending_slots.is_empty() {
                advancing_attempt = attempt_to_move(replica, until);
            }
            let attempt = advancing_attempt.as_ref()?;
            unpassed_gate_stop(attempt, replica.attempts.get(attempt)?, &passed_stops).map(Ok)
        });
        let Some(gate_stop) = gate_stop.await else { return Ok(None) };
        let gate_stop = gate_stop?;
        match gate_stop.outcome {
            None if until.covers(&gate_stop.gate) => return Ok(Some(())),
            None => {}
            Some(outcome) if previously_finished.as_ref() != Some(&gate_stop.attempt) => {
                return check_early_end(name, until, outcome).map(Some);
            }
            // The attempt has already ended, which counts as reaching the gate `done`.
            Some(_) if *until == Gate::Done => return Ok(Some(())),
            Some(outcome) if gate_stop.gate == Gate::Done && !has_pending_attempt(env, name) => {
                let outcome = outcome.name();
                let text = format!("{name} cannot reach gate {until}: its attempt has ended ({outcome})");
                return Err(ActionError::GateUnreachable(text));
            }
            Some(_) => advancing_attempt = None,
        }
        pass(env, gate_stop)?;
    }
}

/// Picks the attempt to advance: the oldest one that has not reached the gate `until`. A replica can have several
/// attempts, for different schedules or set-ups.
fn attempt_to_move(replica: &ReplicaState, until: &Gate) -> Option<AttemptId> {
    let is_at_target = |attempt: &AttemptState| attempt.gate_stops.iter().any(|(gate, _)| until.covers(gate));
    let running = || replica.attempts.iter().filter(|(_, attempt)| attempt.progress.finished.is_none());
    let ended = || replica.attempts.iter().rev().find(|(_, attempt)| !attempt.gate_stops.is_empty());
    let found = running().find(|(_, attempt)| !is_at_target(attempt)).or_else(|| running().next()).or_else(ended);
    found.map(|(id, _)| id.clone())
}

/// Returns the replica's state, an error if the replica is not running, or `None` if it does not exist.
fn running_replica<'a>(state: &'a RunState, name: &str) -> Option<Result<&'a ReplicaState, ActionError>> {
    let replica = state.replicas.get(name)?;
    Some(if replica.runs() { Ok(replica) } else { Err(ActionError::not_running(name)) })
}

/// Whether the replica has an unfinished attempt, or a fired slot for which it has not started an attempt yet.
fn has_pending_attempt(env: &Environment, name: &str) -> bool {
    env.state_watch.read(|state| state.replicas.get(name).is_some_and(ReplicaState::has_pending_attempt))
}

fn time_until(deadline: Instant) -> Duration {
    deadline.saturating_duration_since(Instant::now())
}

/// Fails early if the handler would outlast this step's timeout.
fn check_job_fits_deadline<T>(
    env: &Environment,
    name: &str,
    deadline: Instant,
    at_gate: impl Fn(&RunState) -> Option<T>,
) -> Result<(), ActionError> {
    let until_us = env.state_watch.read(|state| match at_gate(state) {
        Some(_) => None,
        None => state.replicas.get(name)?.attempts.values().filter_map(|attempt| attempt.works_until_us).max(),
    });
    let work = Duration::from_micros(until_us.unwrap_or(0).saturating_sub(clock::now_us()));
    match work > time_until(deadline) {
        true => Err(ActionError::AtWork { name: name.to_owned(), left: work }),
        false => Ok(()),
    }
}

/// Whether the replica is running and still waits at the gate stop with this `number`.
fn is_waiting_at(state: &RunState, name: &str, number: u64) -> bool {
    let Some(replica) = state.replicas.get(name).filter(|replica| replica.runs()) else { return false };
    replica.attempts.values().any(|attempt| attempt.gate_stops.iter().any(|(_, other)| *other == number))
}

/// Fails if the attempt lost its lock on the way to the gate `enter` or `effect`. An attempt that ends early for
/// any other reason is not an error.
fn check_early_end(name: &str, until: &Gate, outcome: Outcome) -> Result<(), ActionError> {
    if outcome == Outcome::Lost && matches!(until, Gate::Enter | Gate::Effect) {
        return Err(ActionError::Inconclusive(format!("{name} lost its lock before it reached gate {until}")));
    }
    Ok(())
}

fn missed_gate_error(env: &Environment, name: &str, advance: &Advance) -> ActionError {
    if let Some(text) = role::why_locked_out(env, name) {
        return ActionError::GateUnreachable(text);
    }
    let last_gate = env.state_watch.read(|state| {
        let replica = state.replicas.get(name)?;
        replica.attempts.values().find_map(|attempt| attempt.gate_stops.front().map(|(gate, _)| gate.to_string()))
    });
    let target = advance.until.as_ref().map_or("any gate".to_owned(), |gate| format!("gate {gate}"));
    let detail = last_gate.map(|gate| format!("its last gate was {gate}")).or_else(|| activity(env, name));
    let detail = detail.map_or(String::new(), |detail| format!("; {detail}"));
    ActionError::timed_out(format!("{name} did not reach {target} within {} ms{detail}", advance.limit_ms))
}

/// Describes what a replica is doing between two gates, according to its latest events.
fn activity(env: &Environment, replica: &str) -> Option<String> {
    let events = env.recorder.log().after(0);
    events.iter().rev().find_map(|event| {
        let is_from_replica = matches!(&event.source, Source::Replica { name, .. } if name == replica);
        Some(match &event.kind {
            Kind::SlotFired { to, .. } if to.iter().any(|name| name == replica) => {
                "a tick was fired for it, but it has not started an attempt".to_owned()
            }
            _ if !is_from_replica => return None,
            Kind::Sent { attempt: Some(_), command, .. } => {
                format!("it waits for {} to answer `{}`", command.to, command.name)
            }
            Kind::Answered { attempt: Some(_), name, .. } => format!("its last command was `{name}`"),
            Kind::Entered { .. } => "its job is still running".to_owned(),
            Kind::EffectSent { .. } => "it waits for the answer to its payment".to_owned(),
            Kind::Finished { .. } => "its attempt has ended".to_owned(),
            _ => return None,
        })
    })
}
