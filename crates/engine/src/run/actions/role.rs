//! The `role` action waits until some replica is the lock holder, a waiter or idle, as requested. It gives that replica
//! an alias for later scenario steps to use. This module also implements waiting for a holder's lease to end.

use std::sync::Arc;
use std::time::Duration;

use domain::action::{Role, RoleStep};
use domain::machine::LockState;
use domain::role::{Roles, lease_end_us};
use domain::strategy;
use tokio::time::{Instant, sleep, timeout_at};

use crate::clock::now_us;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) async fn run(env: &Environment, step: &RoleStep) -> Result<(), ActionError> {
    if env.is_live() {
        return Err(ActionError::BadValue("`role` is only allowed in scenario files".to_owned()));
    }
    let current_replica = env.state().aliases.resolve(&step.replica);
    let deadline = Instant::now() + Duration::from_millis(step.limit_ms);
    let log = env.recorder.log();
    let (mut roles, mut last_seq) = (Roles::default(), 0);
    loop {
        let mut changed = log.changed();
        for event in log.after(last_seq) {
            roles.push(&event);
            last_seq = event.seq;
        }
        if let Some(found) = find_replica(env, &roles, step, &current_replica) {
            env.state().aliases.exchange(&step.replica, &found);
            return Ok(());
        }
        if !matches!(timeout_at(deadline, changed.changed()).await, Ok(Ok(()))) {
            return Err(ActionError::timed_out(no_replica_message(step)));
        }
    }
}

/// Finds a replica with the role that `step` asks for. The first choice is `current_replica`, which already has the
/// step's alias. The second choice is the replica that got the lock most recently.
///
/// A replica with an active fault never gains or loses an alias, because a later step needs its alias to end the fault.
fn find_replica(env: &Environment, roles: &Roles, step: &RoleStep, current_replica: &str) -> Option<String> {
    let schedule = step.schedule.as_deref();
    let has_role = |name: &str| roles.role(name, schedule) == step.is;
    if env.has_fault_on(current_replica) {
        return has_role(current_replica).then(|| current_replica.to_owned());
    }
    let candidates = env.replicas.names().into_iter().filter(|name| has_role(name) && !env.has_fault_on(name));
    let best = candidates.max_by_key(|name| {
        (name == current_replica, roles.active_attempt(name, schedule).and_then(|(_, progress)| progress.held_us()))
    });
    best.filter(|name| roles.is_target(name, schedule, step.is))
}

fn no_replica_message(step: &RoleStep) -> String {
    let of_schedule = step.schedule.as_deref().map_or(String::new(), |schedule| format!(" of {schedule}"));
    let what = match step.is {
        Role::Holder => format!("no replica got the lock{of_schedule}"),
        Role::Waiter => format!("no replica waited for the lock{of_schedule}"),
        Role::Idle => format!("no replica was idle (neither holding nor waiting for the lock{of_schedule})"),
    };
    let (limit_ms, alias) = (step.limit_ms, &step.replica);
    format!("the `role` step cannot choose a replica for the alias {alias}: {what} within {limit_ms} ms")
}

/// Waits until the store no longer lists the replica as a lock holder. If the strategy has no leases, sleeps until a
/// lease would have expired.
pub(super) async fn wait_for_lease_end(env: &Environment, replica: &str, limit_ms: u64) -> Result<(), ActionError> {
    let setup = env.state().setup.of_replica(replica);
    let has_lease = strategy::info(&setup.strategy.strategy).is_some_and(|info| info.has_lease);
    let roles = current_roles(env);
    let holding_attempts = || roles.attempts(replica).filter(|(_, progress)| progress.held_us().is_some());
    if !has_lease {
        let lease_end_us =
            holding_attempts().filter_map(|(_, progress)| lease_end_us(progress, &setup)).max().unwrap_or(0);
        let left = Duration::from_micros(lease_end_us.saturating_sub(now_us()));
        sleep(left.min(Duration::from_millis(limit_ms))).await;
        return Ok(());
    }
    // Read the locks again, because the previous scenario step may have changed them.
    env.observer.read_now().await?;
    let lease_ended = env.state_watch.until(Duration::from_millis(limit_ms), |state| {
        let holds = holding_attempts().any(|(attempt, progress)| {
            let lock = progress.lock.as_ref().and_then(|lock| state.locks.get(lock));
            lock.is_some_and(|lock| lock.state == LockState::Held && lock.owner.as_ref() == Some(attempt))
        });
        (!holds).then_some(())
    });
    lease_ended
        .await
        .ok_or_else(|| ActionError::timed_out(format!("the lease of {replica} did not expire within {limit_ms} ms")))
}

/// Returns a message that names the lock holder blocking replica `name`, or `None` if `name` is not waiting for a lock.
pub(super) fn why_locked_out(env: &Environment, name: &str) -> Option<String> {
    let roles = current_roles(env);
    let (attempt, progress) = roles.active_attempt(name, None)?;
    let holder = roles.blocking_holder(attempt)?;
    let (holder, lock) = (&holder.replica, progress.lock.as_ref()?);
    Some(format!("{name} was kept out of the critical section: {holder} has the lock {lock}"))
}

fn current_roles(env: &Environment) -> Roles {
    let events = env.recorder.log().after(0);
    Roles::of(events.iter().map(Arc::as_ref))
}
