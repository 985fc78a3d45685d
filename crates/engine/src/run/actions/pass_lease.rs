//! `pass_lease`: lets as much time pass as a lease lasts. A holder in the middle of its job goes on renewing. One that
//! waits at a gate gets no chance to, as if it were paused.
//!
//! The time is skipped by `elapse` steps, which are logged with the number 0 of the lab's internal steps.

use std::collections::BTreeMap;
use std::time::Duration;

use domain::action::Action;
use domain::event::Kind;
use domain::ids::AttemptId;
use domain::setup::Setup;
use tokio::time::sleep;

use super::elapse;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::state::RunState;

/// The longest that a live session really waits for an own lock.
const MAX_LIVE_WAIT_MS: u64 = 20_000;
/// How much later than its lease says a store may free an own lock.
pub(super) const EXPIRY_SLACK_MS: u64 = 500;

pub(super) async fn run(env: &Environment) -> Result<(), ActionError> {
    let setup = env.state().setup.clone();
    // etcd and Kubernetes count a lease in whole seconds.
    let lease_ms = leases_ms(&setup).max().unwrap_or(setup.lease_ms).next_multiple_of(1000);
    skip_time(env, lease_ms + if has_own_lock(&setup) { EXPIRY_SLACK_MS } else { 0 }).await
}

/// Skips `left_ms` in steps of one renewal interval, so that a holder in the middle of its job can renew after each
/// step.
pub(super) async fn skip_time(env: &Environment, mut left_ms: u64) -> Result<(), ActionError> {
    let setup = env.state().setup.clone();
    // The lab cannot move the clocks and timers of a user's library.
    if has_own_lock(&setup) && (!env.is_live() || left_ms <= MAX_LIVE_WAIT_MS) {
        sleep(Duration::from_millis(left_ms)).await;
        return Ok(());
    }
    let renewal_interval_ms = leases_ms(&setup).min().unwrap_or(setup.lease_ms).div_ceil(3);
    let renewal_timeout = Duration::from_millis(setup.store_timeout_ms.max(setup.node_timeout_ms));
    while left_ms >= renewal_interval_ms {
        let mut trusted_until_before = env.state_watch.read(working_holders);
        trusted_until_before.retain(|attempt, _| can_renew(env, &setup, &attempt.replica));
        if trusted_until_before.is_empty() {
            break;
        }
        elapse_and_log(env, renewal_interval_ms).await?;
        left_ms -= renewal_interval_ms;
        let have_renewed = |run: &RunState| {
            working_holders(run)
                .iter()
                .all(|(attempt, until_us)| trusted_until_before.get(attempt) != Some(until_us))
                .then_some(())
        };
        if env.state_watch.until(renewal_timeout, have_renewed).await.is_none() {
            break;
        }
    }
    if left_ms > 0 { elapse_and_log(env, left_ms).await } else { Ok(()) }
}

async fn elapse_and_log(env: &Environment, ms: u64) -> Result<(), ActionError> {
    env.recorder.note(Kind::StepBegan { step: 0, action: Action::Elapse { ms } });
    let result = elapse::run(env, ms).await;
    env.recorder.note(Kind::StepEnded { step: 0, problem: result.as_ref().err().map(ActionError::problem) });
    result
}

pub(super) fn leases_ms(setup: &Setup) -> impl Iterator<Item = u64> {
    setup.replicas.iter().map(|name| setup.of_replica(name).lease_ms)
}

pub(super) fn has_own_lock(setup: &Setup) -> bool {
    setup.strategy_names().any(|name| name.own().is_some())
}

/// The attempts of running replicas that are in the middle of their job, and until when each trusts its grant.
fn working_holders(run: &RunState) -> BTreeMap<AttemptId, u64> {
    let attempts = run.replicas.values().filter(|replica| replica.runs()).flat_map(|replica| &replica.attempts);
    let working = attempts.filter(|(_, attempt)| attempt.works_until_us.is_some());
    working.filter_map(|(id, attempt)| Some((id.clone(), attempt.progress.trusted_until_us()?))).collect()
}

fn can_renew(env: &Environment, setup: &Setup, name: &str) -> bool {
    let replica_setup = setup.of_replica(name);
    let Some(info) = replica_setup.info(&replica_setup.strategy) else { return false };
    let reachable_stores = info.uses.iter().filter(|store| env.reaches(name, &[**store])).count();
    replica_setup.renew && info.has_lease && !replica_setup.handler.blocks() && reachable_stores > info.uses.len() / 2
}
