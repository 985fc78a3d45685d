//! In lockstep, the replicas that wait for a busy lock take turns: after each move, each of them asks again once, in order
//! of name. So the moves decide who gets a free lock, and chance does not.

use std::convert::Infallible;
use std::time::Duration;

use domain::ids::{AttemptId, Endpoint};
use domain::machine::LockState;
use domain::setup::Setup;
use tokio::time::sleep;

use crate::protocol::control::ControlMessage;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::lockstep;
use crate::run::state::{ObservedLock, RunState};

/// How long another process may take to notice a mark, a closed connection or its turn.
pub(super) const NOTICE_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause between two rounds of turns, in a step that really waits.
pub(super) const ROUND_INTERVAL: Duration = Duration::from_millis(50);

/// Gives each waiter one turn, and waits until the run is quiescent.
pub(super) async fn take_turns(env: &Environment) -> Result<(), ActionError> {
    let mut names = env.replicas.names();
    names.retain(|name| is_waiter(env, name));
    let Some(first) = names.first() else { return Ok(()) };
    let setup = env.state().setup.of_replica(first);
    wait_for_closed_sessions(env, first, &setup).await?;
    ask_in_turn(env, &names).await?;
    lockstep::wait_until_quiescent(env).await;
    Ok(())
}

/// Gives the waiters turns for as long as a step really waits, for example for one of them.
pub(super) async fn keep_taking_turns(env: &Environment) -> Result<Infallible, ActionError> {
    loop {
        sleep(ROUND_INTERVAL).await;
        ask_in_turn(env, &env.replicas.names()).await?;
    }
}

pub(super) fn is_waiter(env: &Environment, name: &str) -> bool {
    let setup = env.state().setup.of_replica(name);
    setup.is_in_lockstep() && env.state_watch.read(|run| lockstep::is_waiter(run, name, &setup))
}

async fn ask_in_turn(env: &Environment, names: &[String]) -> Result<(), ActionError> {
    for name in names {
        let setup = env.state().setup.of_replica(name);
        for attempt in env.state_watch.read(|run| lockstep::awaiting_turn(run, name, &setup)) {
            give_turn(env, &attempt).await?;
            tokio::select! {
                () = lockstep::wait_for_answers(env, std::slice::from_ref(name)) => {}
                () = lockstep::wait_until_cut_off(env, name) => {}
            }
        }
    }
    Ok(())
}

/// Returns when the attempt has sent its command, or has stopped at a gate with it.
async fn give_turn(env: &Environment, id: &AttemptId) -> Result<(), ActionError> {
    let progress = |run: &RunState| {
        let attempt = run.replicas.get(&id.replica)?.attempts.get(id)?;
        Some((attempt.sent_commands, attempt.is_waiting, attempt.gate_stops.len()))
    };
    let before = env.state_watch.read(progress);
    env.replicas.send_control(&id.replica, ControlMessage::Pass { attempt: id.clone(), gate: None })?;
    env.state_watch.until(NOTICE_TIMEOUT, |run| (progress(run) != before).then_some(())).await;
    Ok(())
}

/// Whether nothing keeps the replica's commands and payments from being answered.
pub(super) fn reaches_all(env: &Environment, name: &str, setup: &Setup) -> bool {
    let stores = setup.info(&setup.strategy).map_or(&[][..], |info| info.uses);
    env.reaches(name, &[stores, &[Endpoint::Postgres, Endpoint::Bank]].concat())
}

/// Postgres frees the lock of a closed session a moment after the close. Asking earlier would be a race.
pub(super) async fn wait_for_closed_sessions(env: &Environment, name: &str, setup: &Setup) -> Result<(), ActionError> {
    let info = setup.info(&setup.strategy);
    let lock_ends_with_session = info.is_some_and(|info| !info.has_lease && info.lock_at.binding().is_some());
    if !lock_ends_with_session || !reaches_all(env, name, setup) {
        return Ok(());
    }
    // Behind a fault, the close itself may be stuck.
    let has_blocked_store_link =
        |run: &RunState| run.situation.links().any(|(_, to, link)| to != Endpoint::Bank && !link.passes());
    if env.state_watch.read(has_blocked_store_link) && setup.is_in_lockstep() {
        return Ok(());
    }
    env.observer.read_now().await?;
    let has_no_orphan = |run: &RunState| {
        let mut attempts = run.replicas.values().flat_map(|replica| replica.attempts.values());
        let has_holder =
            attempts.any(|attempt| attempt.progress.granted.is_some() && attempt.progress.finished.is_none());
        // A waiter that is paused gets the lock without hearing of it.
        let is_paused = |owner: &AttemptId| run.replicas.get(&owner.replica).is_some_and(|replica| replica.is_paused());
        let is_orphan =
            |lock: &ObservedLock| lock.state == LockState::Held && !lock.owner.as_ref().is_some_and(is_paused);
        (has_holder || !run.locks.values().any(is_orphan)).then_some(())
    };
    env.state_watch.until(NOTICE_TIMEOUT, has_no_orphan).await;
    Ok(())
}
