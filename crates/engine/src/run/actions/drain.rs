//! `drain`: lets replicas finish the attempts that are under way, and then removes them from the run. A replica that
//! still runs after the grace period is killed.

use std::time::Duration;

use domain::action::Drain;
use futures_util::future::try_join_all;
use tokio::time::sleep;

use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::lockstep::{has_stuck_payment, is_waiter};
use crate::run::state::RunState;

/// In lockstep, a replica counts as stuck after this many unanswered commands for each store.
const MAX_UNANSWERED_PER_STORE: u32 = 2;
/// How much longer a stuck replica gets to exit.
const GRACE_WHEN_STUCK: Duration = Duration::from_secs(1);

pub(super) async fn run(env: &Environment, drain: &Drain) -> Result<(), ActionError> {
    let grace = Duration::from_millis(drain.grace_ms);
    let exited = try_join_all(drain.replica.iter().map(|name| drain_one(env, name, grace))).await?;
    for (name, has_exited) in drain.replica.iter().zip(exited) {
        if !has_exited && !env.is_gone(name) {
            super::kill::run(env, std::slice::from_ref(name)).await?;
            // No later process catches up on the slots of a replica that leaves the run.
            env.state().killed_replicas.remove(name);
        }
    }
    super::remove::run(env, &drain.replica).await
}

/// Returns whether the replica has exited by itself.
async fn drain_one(env: &Environment, name: &str, grace: Duration) -> Result<bool, ActionError> {
    let setup = env.state().setup.of_replica(name);
    if !setup.is_in_lockstep() {
        return env.replicas.drain(name, grace).await;
    }
    // No fault ends during a step, so a learner need not sit out the grace period of a replica that is stuck.
    let unanswered_count = |run: &RunState| run.replicas.get(name).map_or(0, |replica| replica.unanswered_count);
    let store_count = setup.info(&setup.strategy).map_or(1, |info| info.uses.len().max(1));
    let stuck_threshold =
        env.state_watch.read(unanswered_count) + MAX_UNANSWERED_PER_STORE * u32::try_from(store_count).unwrap_or(1);
    let may_wait_too_long = Duration::from_millis(setup.acquire_timeout_ms) > grace;
    let is_stuck = |run: &RunState| {
        let mut attempts = run.replicas.values().flat_map(|replica| replica.attempts.values());
        let has_working_holder = attempts.any(|attempt| attempt.works_until_us.is_some());
        let waits_in_vain = may_wait_too_long && is_waiter(run, name, &setup) && !has_working_holder;
        (has_stuck_payment(run, name, &setup) || unanswered_count(run) >= stuck_threshold || waits_in_vain)
            .then_some(())
    };
    let stuck = async {
        env.state_watch.until(grace, is_stuck).await;
        sleep(GRACE_WHEN_STUCK).await;
    };
    tokio::select! {
        has_exited = env.replicas.drain(name, grace) => has_exited,
        () = stuck => Ok(false),
    }
}
