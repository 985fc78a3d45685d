//! `chaos`: advances replicas and injects faults in a pseudo-random order. The same seed and replicas give the same
//! sequence. Every fault is undone before the step ends, even after a timeout.

mod series;

use std::time::Duration;

use domain::action::Action;
use domain::setup::Gated;
use tokio::time::{Instant, sleep};

use super::pass::next_gate_stop;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use series::{ChaosState, ChaosStep};

/// How long to wait for a replica to reach a gate before giving up on advancing it.
const GATE_TIMEOUT: Duration = Duration::from_millis(300);

pub(super) async fn run(env: &Environment, seed: u64, faults: u64, limit_ms: u64) -> Result<(), ActionError> {
    let names = env.replicas.names();
    let state = ChaosState { replicas: names, owns_store_processes: !env.arena.is_shared() };
    let deadline = Instant::now() + Duration::from_millis(limit_ms);
    let mut pending_undos: Vec<Action> = Vec::new();
    let mut result = Ok(());
    for next in series::draw_series(seed, faults, &state) {
        if Instant::now() >= deadline {
            result = Err(ActionError::Inconclusive(format!(
                "the `chaos` step did not finish within {limit_ms} ms; raise its limit_ms"
            )));
            break;
        }
        let step_result = match next {
            ChaosStep::Pass(name) => pass_gate(env, &name).await,
            ChaosStep::Wait(time) => {
                sleep(time).await;
                Ok(())
            }
            ChaosStep::Begin { fault, undo } => {
                let injected = perform_fault(env, &fault).await;
                pending_undos.extend(undo.filter(|_| injected.is_ok()));
                injected
            }
            ChaosStep::Undo(undo) => {
                pending_undos.retain(|other| *other != undo);
                perform_fault(env, &undo).await
            }
        };
        if step_result.is_err() {
            result = step_result;
            break;
        }
    }
    for undo in pending_undos.into_iter().rev() {
        result = result.and(perform_fault(env, &undo).await);
    }
    result
}

/// Lets a replica pass its next gate. Does nothing if it reaches none in time.
async fn pass_gate(env: &Environment, name: &str) -> Result<(), ActionError> {
    if env.state().setup.gated == Gated::No {
        return Ok(());
    }
    let limit = if env.is_paused(name) || env.is_gone(name) { Duration::ZERO } else { GATE_TIMEOUT };
    let passed = env.state().passed_gate_stops.clone();
    let gate_stop = env.state_watch.until(limit, |state| next_gate_stop(state.replicas.get(name)?, &passed));
    match gate_stop.await {
        Some(gate_stop) => super::pass::pass(env, gate_stop),
        None => Ok(()),
    }
}

/// Performs an action of the random sequence that injects or ends a fault.
async fn perform_fault(env: &Environment, action: &Action) -> Result<(), ActionError> {
    match action {
        Action::Pause(names) => super::pause::run(env, names).await,
        Action::Resume(names) => super::resume::run(env, names).await,
        Action::Kill(names) => super::kill::run(env, names).await,
        Action::Start(names) => super::start::run(env, names).await,
        Action::Cut(links) => super::cut::run(env, links).await,
        Action::Heal { links, drop } => super::heal::run(env, links, *drop).await,
        Action::Delay { links, ms, jitter_ms } => super::delay::run(env, links, *ms, *jitter_ms).await,
        Action::Hold { links, what, nth } => super::hold::run(env, links, *what, *nth).await,
        Action::LetGo { links, what } => super::let_go::run(env, links, *what).await,
        Action::Clock { replica, shift_ms } => super::clock::run(env, replica, *shift_ms).await,
        Action::Node(node) => super::node::run(env, node).await,
        Action::Postgres(what) => super::postgres::run(env, *what).await,
        other => Err(ActionError::BadValue(format!("`chaos` never uses the action `{}`", other.name()))),
    }
}
