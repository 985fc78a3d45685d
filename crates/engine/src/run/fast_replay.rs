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
/// How long to wait for a step to begin its job.
const JOB_START_TIMEOUT: Duration = Duration::from_secs(20);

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

/// Ends the replica's job as soon as it has begun, unless a timer, such as the end of the lease, is due during the job.
async fn end_short_job(env: &Environment, name: &str) -> Result<(), ActionError> {
    let find_short_job = |run: &RunState| {
        if run.is_blocked(name) {
            return None;
        }
        let attempts = run.replicas.get(name)?.attempts.iter();
        let mut short_attempts = attempts.filter(|(_, attempt)| attempt.long_wait_until_ms.is_none());
        short_attempts.find_map(|(id, attempt)| Some((id.clone(), attempt.works_until_us?)))
    };
    let Some((attempt, until_us)) = env.state_watch.until(JOB_START_TIMEOUT, find_short_job).await else {
        return Ok(());
    };
    env.replicas.flush(name).await;
    let job_ends_first =
        env.ms_to_timer(name).is_none_or(|timer_ms| timer_ms > until_us.saturating_sub(now_us()) / 1000);
    if job_ends_first {
        env.replicas.send_control(name, ControlMessage::EndWorkOf { attempt })?;
    }
    Ok(())
}
