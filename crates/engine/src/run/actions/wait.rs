//! `wait`: waits for a duration, a lock state in the store, an event in the log, a replica blocking in Postgres, the
//! end of a lease, or the answer to a `call`.

use std::time::Duration;

use domain::action::{EventPattern, Wait};
use domain::machine::LockState;
use domain::strategy;
use tokio::time::{Instant, sleep, timeout_at};

use super::role;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) async fn run(env: &Environment, wait: &Wait) -> Result<(), ActionError> {
    match wait {
        Wait::Ms(ms) => {
            sleep(Duration::from_millis(*ms)).await;
            Ok(())
        }
        Wait::Lock { states, limit_ms } => wait_for_lock(env, states, *limit_ms).await,
        Wait::Blocked { replica, limit_ms } => wait_until_blocked(env, replica, *limit_ms).await,
        Wait::Lease { replica, limit_ms } => role::wait_for_lease_end(env, replica, *limit_ms).await,
        Wait::Answer { replica } => super::call::wait_for_answer(env, replica).await,
        Wait::Event { event, count, limit_ms } => wait_for_event(env, event, *count, *limit_ms).await,
    }
}

async fn wait_for_lock(env: &Environment, states: &[LockState], limit_ms: u64) -> Result<(), ActionError> {
    let setup = env.state().setup.clone();
    let (info, _) = strategy::find(&setup.strategy).map_err(|error| ActionError::BadValue(error.to_string()))?;
    if !info.has_lease && states.contains(&LockState::Expired) {
        // This strategy has no lease to wait for. Instead, sleep for the longest `lease_ms` among the replicas with an
        // unfinished slot.
        let longest_lease_ms = env.state_watch.read(|state| {
            let replicas = state.replicas.iter().filter(|(_, replica)| replica.has_pending_attempt());
            replicas.map(|(name, _)| setup.of_replica(name).lease_ms).max()
        });
        sleep(Duration::from_millis(longest_lease_ms.unwrap_or(setup.lease_ms).min(limit_ms))).await;
        return Ok(());
    }
    let lock = env.observed_lock()?;
    // Refresh the lock state, because the previous step may have changed it.
    env.observer.read_now().await?;
    let limit = Duration::from_millis(limit_ms);
    let reached = env.state_watch.until(limit, |state| {
        let found = state.locks.get(&lock).map(|lock| lock.state).unwrap_or_default();
        states.contains(&found).then_some(())
    });
    reached.await.ok_or_else(|| {
        let expected: Vec<_> = states.iter().map(|state| state.name()).collect();
        let found = env.state_watch.read(|state| state.locks.get(&lock).map(|lock| lock.state).unwrap_or_default());
        let (expected, found) = (expected.join(" or "), found.name());
        ActionError::timed_out(format!("lock {lock} was not {expected} within {limit_ms} ms; it is {found}"))
    })
}

/// How often to poll Postgres for a blocked session. Postgres sends no notification for lock waits.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

async fn wait_until_blocked(env: &Environment, replica: &str, limit_ms: u64) -> Result<(), ActionError> {
    let deadline = Instant::now() + Duration::from_millis(limit_ms);
    while !env.observer.waits_for_a_lock(replica).await? {
        if Instant::now() >= deadline {
            return Err(ActionError::timed_out(format!(
                "{replica} did not start waiting for a lock in Postgres within {limit_ms} ms"
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

async fn wait_for_event(
    env: &Environment,
    pattern: &EventPattern,
    count: u64,
    limit_ms: u64,
) -> Result<(), ActionError> {
    let deadline = Instant::now() + Duration::from_millis(limit_ms);
    let mut log = env.recorder.log();
    let (mut last_seq, mut match_count) = (0, 0);
    loop {
        let mut changed = log.changed();
        for event in log.after(last_seq) {
            match_count += u64::from(pattern.matches(&event));
            if match_count >= count {
                return Ok(());
            }
            last_seq = event.seq;
        }
        let current_log = env.recorder.log();
        if !std::sync::Arc::ptr_eq(&log, &current_log) {
            (log, last_seq, match_count) = (current_log, 0, 0);
            continue;
        }
        if !matches!(timeout_at(deadline, changed.changed()).await, Ok(Ok(()))) {
            let of_replica = pattern.replica.as_deref().map_or(String::new(), |name| format!(" of {name}"));
            let how_many = if count == 1 { "no".to_owned() } else { format!("only {match_count} of {count}") };
            return Err(ActionError::timed_out(format!(
                "there was {how_many} {}{of_replica} within {limit_ms} ms",
                pattern.kind
            )));
        }
    }
}
