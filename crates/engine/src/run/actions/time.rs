//! `time`: sets the simulated clock that drives the replicas' timers. Returns when the running replicas have fired
//! their due slots. This module also makes a restarted replica handle the slots that it missed while it was down.

use std::time::Duration;

use domain::catalog::Schedule;
use domain::event::Kind;
use scenario::cron::timetable::parse_time;

use crate::protocol::control::ControlMessage;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

const CONFIRM_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn run(env: &Environment, time: &str) -> Result<(), ActionError> {
    if env.is_live() {
        return Err(ActionError::BadValue("`time` is only allowed in scenario files".to_owned()));
    }
    let time_ms = parse_time(time).map_err(|error| ActionError::BadValue(error.to_string()))?;
    // Store the time in the set-up, so that replicas that start later use it too.
    env.state().setup.start_time = Some(time.to_owned());
    env.recorder.note(Kind::TimeSet { time_ms });
    // `sync` skips paused replicas, which get the time when they resume. If they got it earlier, they would treat their
    // overdue slots as being on time.
    for name in env.replicas.names() {
        sync(env, &name).await?;
    }
    Ok(())
}

/// Sends the scripted time, if there is one, to a running replica. Waits until the replica has fired its due slots.
pub(super) async fn sync(env: &Environment, name: &str) -> Result<(), ActionError> {
    let Some(time_ms) = scripted_ms(env).filter(|_| env.runs(name)) else { return Ok(()) };
    env.replicas.send_control(name, ControlMessage::Time { time_ms })?;
    let confirmed = env.state_watch.until(CONFIRM_TIMEOUT, |run| {
        run.replicas
            .get(name)
            .is_none_or(|replica| !replica.is_ready() || replica.time_ms == Some(time_ms))
            .then_some(())
    });
    confirmed.await.ok_or_else(|| {
        ActionError::Inconclusive(format!(
            "replica {name} did not confirm the new simulated time within {CONFIRM_TIMEOUT:?}"
        ))
    })
}

/// The time on the run's scripted clock if it has one, and on the wall clock otherwise.
pub(super) fn now_ms(env: &Environment) -> i64 {
    scripted_ms(env).unwrap_or_else(|| chrono::Utc::now().timestamp_millis())
}

pub(super) fn remember_kill(env: &Environment, name: &str) {
    let now_ms = now_ms(env);
    let schedules = env.state().setup.schedules.clone();
    env.state().killed_replicas.insert(name.to_owned(), (now_ms, schedules));
}

/// Makes a restarted replica apply the misfire rules to the slots that it missed while it was down. Skips schedules
/// whose interval is set by `every_s`, and schedules that changed during the downtime.
pub(super) async fn catch_up(env: &Environment, name: &str) -> Result<(), ActionError> {
    let Some((since_ms, schedules_at_kill)) = env.state().killed_replicas.remove(name) else { return Ok(()) };
    let catalog = env.state().catalog.clone();
    let is_unchanged = |old: &Schedule| catalog.iter().any(|new| new.has_same_timer(old));
    let schedules: Vec<String> = schedules_at_kill.into_iter().filter(is_unchanged).map(|old| old.name).collect();
    if !schedules.is_empty() {
        env.replicas.send_control(name, ControlMessage::CatchUp { schedules, since_ms })?;
    }
    sync(env, name).await
}

fn scripted_ms(env: &Environment) -> Option<i64> {
    parse_time(env.state().setup.start_time.as_deref()?).ok()
}
