//! `set`: changes the set-up while the run goes on. Running attempts keep the values with which they began.

use domain::event::Kind;
use domain::setup::{Gated, Setup, SetupChange};
use domain::strategy;

use crate::protocol::control::ControlMessage;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::{connections, coordinators, open, redis_nodes};

/// Checks a change, and the set-up that results from it.
pub fn check(change: &SetupChange, setup: &Setup) -> Result<(), ActionError> {
    if let Some(name) = &change.strategy {
        strategy::find(name).map_err(|error| ActionError::BadValue(error.to_string()))?;
    }
    check_limits(change)?;
    check_conflicts(setup)?;
    crate::run::adapters::check(setup)
}

pub(super) async fn run(env: &Environment, change: &SetupChange) -> Result<(), ActionError> {
    let mut setup = env.state().setup.clone();
    setup.apply(change);
    check(change, &setup)?;
    open::check_observable(&env.arena, &setup)?;
    connections::reserve(&env.reservation, &setup).await?;
    redis_nodes::start_for(env, &setup).await?;
    open::start_for(env, &setup).await?;
    if change.strategy.is_some() || change.guard.is_some() {
        coordinators::carry_epochs_over(env, &setup).await?;
    }
    // Overwriting the set-up is safe: actions run one at a time, so nothing else has changed it since it was read.
    env.state().setup = setup.clone();
    env.recorder.note(Kind::Set { change: change.clone(), setup: Box::new(setup.clone()) });
    if change.guard.is_some() {
        env.bank.set_guards(&setup.guard);
    }
    env.replicas.send_to_all(&ControlMessage::Set { setup: Box::new(setup.clone()) });
    if change.every_s.is_some() {
        super::schedule::publish(env, &setup, None).await?;
    }
    // The replicas may open new sessions for the new set-up. Wait until they are ready, because the next step may fire
    // a slot.
    env.replicas.wait_all_ready().await
}

/// Rejects invalid combinations of settings.
fn check_conflicts(setup: &Setup) -> Result<(), ActionError> {
    if setup.margin_ms >= setup.lease_ms {
        let (margin, lease) = (setup.margin_ms, setup.lease_ms);
        return Err(ActionError::BadValue(format!("margin_ms ({margin}) must be below lease_ms ({lease})")));
    }
    setup.check_minimum().map_err(|error| ActionError::BadValue(error.with_remedy()))?;
    if setup.cron && setup.gated != Gated::No {
        return Err(ActionError::BadValue(
            "cron timers do not work while replicas wait at gates; set gated = false".to_owned(),
        ));
    }
    Ok(())
}

fn check_limits(change: &SetupChange) -> Result<(), ActionError> {
    let check_range = |setting: &str, value: Option<u64>, min: u64, max: u64| match value {
        Some(value) if !(min..=max).contains(&value) => {
            Err(ActionError::BadValue(format!("{setting} must be {min} to {max}, not {value}")))
        }
        _ => Ok(()),
    };
    check_range("lease_ms", change.lease_ms, 1, Setup::MAX_DURATION_MS)?;
    check_range("work_ms", change.work_ms, 0, Setup::MAX_DURATION_MS)?;
    check_range("acquire_timeout_ms", change.acquire_timeout_ms, 0, Setup::MAX_DURATION_MS)?;
    check_range("lock_at_least_ms", change.lock_at_least_ms, 0, Setup::MAX_DURATION_MS)?;
    check_range("store_timeout_ms", change.store_timeout_ms, 1, 60_000)?;
    check_range("node_timeout_ms", change.node_timeout_ms, 1, 60_000)?;
    check_range("margin_ms", change.margin_ms, 0, 60_000)?;
    check_range("every_s", change.every_s, 1, 3_600)
}
