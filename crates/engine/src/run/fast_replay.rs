//! Repeats a move faster than it was made. The player then lets the time pass that this has saved.

use std::convert::Infallible;
use std::time::Duration;

use domain::action::{Action, Advance};
use domain::ids::{Endpoint, Gate};
use futures_util::future::try_join_all;
use tokio::time::sleep;

use super::actions;
use super::environment::{Environment, FastReplay};
use super::error::ActionError;
use super::state::RunState;
use crate::clock::now_us;
use crate::protocol::control::ControlMessage;

/// How often a replay tells a replica to end its job, which may not have begun yet.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// A step that begins a job does so within this time.
const JOB_LIMIT: Duration = Duration::from_secs(20);

/// Takes an action without waiting for jobs, and in lockstep also without waiting for timeouts and delayed payments.
pub(super) async fn step(env: &Environment, step: u32, action: &Action, fire_ms: i64) -> Result<(), ActionError> {
    let mut env = env.clone();
    env.fast_replay = Some(FastReplay { fire_ms });
    let is_in_lockstep = env.is_in_lockstep();
    env.links.lift_delays(|to| is_in_lockstep && to == Endpoint::Bank);
    let result = tokio::select! {
        result = Box::pin(actions::step(&env, step, action)) => result,
        Err(error) = end_jobs(&env, action) => Err(error),
    };
    env.links.lift_delays(|_| false);
    result
}

/// Ends the jobs that the action would wait for.
async fn end_jobs(env: &Environment, action: &Action) -> Result<Infallible, ActionError> {
    match action {
        Action::Step { replica, .. } => end_short_job(env, replica).await?,
        Action::StepEach { replica, .. } => {
            _ = try_join_all(replica.iter().map(|name| end_short_job(env, name))).await?
        }
        Action::Advance(Advance { replica, until: Some(Gate::Effect | Gate::Leave | Gate::Done), .. })
            if !env.is_in_lockstep() =>
        {
            loop {
                sleep(POLL_INTERVAL).await;
                replica.iter().try_for_each(|name| env.replicas.send_control(name, ControlMessage::EndWork))?;
            }
        }
        _ => {}
    }
    std::future::pending().await
}

/// A job takes its time if a timer could fall into it, such as the end of the lease.
async fn end_short_job(env: &Environment, name: &str) -> Result<(), ActionError> {
    let short_job = |run: &RunState| {
        let mut short = run.replicas.get(name)?.attempts.iter().filter(|(_, one)| one.long_wait_until_ms.is_none());
        short.find_map(|(id, one)| Some((id.clone(), one.works_until_us?))).filter(|_| !run.is_blocked(name))
    };
    let Some((attempt, until_us)) = env.state_watch.until(JOB_LIMIT, short_job).await else { return Ok(()) };
    env.replicas.flush(name).await;
    if env.ms_to_timer(name).is_none_or(|ms| ms > until_us.saturating_sub(now_us()) / 1000) {
        env.replicas.send_control(name, ControlMessage::EndWorkOf { attempt })?;
    }
    Ok(())
}
