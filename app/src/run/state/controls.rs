//! What the buttons on the stage do, or why they cannot. [`domain::situation`] decides what is possible. This module adds
//! only the cases in which a possible move would change nothing.

use domain::action::{Action, Fire, NextMove, NodeAction};
use domain::event::EffectAnswer;
use domain::ids::{CommandName, Endpoint, Gate};
use domain::log_model::Attempt;
use domain::setup::Setup;
use domain::situation::Status;
use domain::strategy::LockAt;
use serde_json::{Value, json};

use super::RunProjection;
use super::replica::ProcessStatus;
use crate::run::presentation::final_outcome;

/// The action of an enabled control, or the reason why it is disabled.
pub type ActionOrReason = Result<Action, String>;

/// Returns the action, or the first obstacle that prevents it.
pub fn if_possible(run: &RunProjection, action: Action) -> ActionOrReason {
    match run.situation.obstacles(&action, &run.setup).first() {
        Some(obstacle) => Err(obstacle.to_string()),
        None => Ok(action),
    }
}

/// An action as the server reads it, which is as in a scenario file.
pub fn request(action: &Action) -> Value {
    match action {
        Action::StepEach { .. } => json!({ "step": json!(action)["step_each"] }),
        Action::PassLease => json!({ "pass_lease": true }),
        Action::Node(NodeAction::ClockShift { clock_shift, ms }) => {
            json!({ "node": { "clock_shift": clock_shift, "ms": ms } })
        }
        action => json!(action),
    }
}

pub fn step(run: &RunProjection, name: &str) -> ActionOrReason {
    let action = if_possible(run, Action::Step { replica: name.to_owned(), until: None })?;
    let Some(replica) = run.replicas.get(name).filter(|replica| replica.process == ProcessStatus::Running) else {
        return Err(format!("{name} is still connecting to its stores"));
    };
    let waits_for_timer = replica.attempts.values().any(|attempt| attempt.machine == "waiting");
    let is_blocked_by_fault =
        run.lock_stores().iter().chain(&[Endpoint::Bank]).any(|to| !run.situation.reaches(name, *to));
    match replica.next_move() {
        None => Err(format!("{name} has finished this tick; fire the next one")),
        Some(NextMove::Wait) if is_blocked_by_fault && !waits_for_timer => {
            Err(format!("{name} is waiting for an answer that a fault holds back"))
        }
        // These moves skip time.
        Some(NextMove::Wait | NextMove::FinishJob) => if_possible(run, Action::PassLease).and(Ok(action)),
        Some(_) => Ok(action),
    }
}

/// One move of each replica that has one, in order of name.
pub fn step_all(run: &RunProjection) -> ActionOrReason {
    let movable_replicas: Vec<String> = run.replicas.keys().filter(|name| step(run, name).is_ok()).cloned().collect();
    if movable_replicas.is_empty() {
        return Err("no replica can move right now; fire the next tick, or end a fault".to_owned());
    }
    Ok(Action::step(&movable_replicas, None))
}

/// What stands beside "Step".
pub fn step_label(run: &RunProjection, name: &str) -> String {
    let Some(replica) = run.replicas.get(name) else { return "has left".to_owned() };
    let label = match replica.next_move() {
        Some(next) => as_named(run, next).label(),
        None if replica.process == ProcessStatus::Dead => "crashed",
        None if replica.attempts.is_empty() => "no tick",
        None => "finished",
    };

    let setup = run.setup.of_replica(name);
    if !setup.retry && !setup.has_done_mark() {
        return label.to_owned();
    }

    // The done mark has no move of its own. A replica that knows that its lease has run out sets it without stopping
    // after the payment.
    let has_expired = |attempt: &Attempt| attempt.trusted_until_us().is_some_and(|until_us| until_us <= run.at_us);
    let has_paid =
        |attempt: &Attempt| attempt.effect_answer == Some(EffectAnswer::Accepted) || attempt.has_heard_of_repeat();
    match replica.current_attempt().map(|attempt| (attempt, &attempt.gate)) {
        Some((attempt, Some(Gate::Effect))) if has_expired(attempt) && !setup.handler.is_stubborn() => {
            format!("{label}, mark done")
        }
        Some((attempt, Some(Gate::Leave))) if has_paid(attempt) => format!("mark done, {label}"),
        _ => label.to_owned(),
    }
}

/// A claim is never released. Its row stays, and the same move completes it.
pub fn as_named(run: &RunProjection, next: NextMove) -> NextMove {
    let is_claim = run.strategy().is_some_and(|info| info.lock_at == LockAt::SlotRow);
    if is_claim && next == NextMove::Release { NextMove::Send(CommandName::Complete) } else { next }
}

pub fn pause_or_resume(run: &RunProjection, name: &str) -> ActionOrReason {
    let action = if run.situation.replica(name) == Some(Status::Paused) { Action::Resume } else { Action::Pause };
    if_possible(run, action(vec![name.to_owned()]))
}

pub fn crash_or_start(run: &RunProjection, name: &str) -> ActionOrReason {
    let action = if run.situation.replica(name) == Some(Status::Killed) { Action::Start } else { Action::Kill };
    if_possible(run, action(vec![name.to_owned()]))
}

pub fn pass_lease(run: &RunProjection) -> ActionOrReason {
    if !run.may_have_lease() {
        return Err("nobody has a lease right now".to_owned());
    }
    if_possible(run, Action::PassLease)
}

pub fn add_replica(run: &RunProjection) -> ActionOrReason {
    match ('A'..='Z').map(String::from).find(|name| run.situation.replica(name).is_none()) {
        Some(name) if run.situation.names().count() < Setup::MAX_LIVE_REPLICAS => {
            if_possible(run, Action::Add(vec![name]))
        }
        _ => Err(format!("a lab has {} replicas at most", Setup::MAX_LIVE_REPLICAS)),
    }
}

/// By hand, the next tick is offered once the last one has its outcome, or no replica can get on with it.
pub fn next_tick(run: &RunProjection, job: &str) -> Option<Action> {
    let is_offered = match run.verdict().ticks.iter().rfind(|tick| tick.slot.schedule == job) {
        Some(tick) => final_outcome(tick).is_some() || run.replicas.keys().all(|name| step(run, name).is_err()),
        None => run.incident.is_none(),
    };
    is_offered.then(|| Action::Fire(Fire { schedule: job.to_owned(), to: None, again: false }))
}
