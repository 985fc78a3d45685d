//! Kills, starts, pauses and resumes the processes of Postgres and Redis. Each function waits until the change has
//! taken effect. After a start or resume, that includes waiting for the replicas to reconnect.

use std::time::Duration;

use domain::event::{Fault, ProcessName};
use domain::ids::Endpoint;
use domain::setup::restart_delay_ms;
use tokio::time::sleep;

use crate::clock::now_us;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::lockstep::read_locks;

pub(super) async fn kill(env: &Environment, store: Endpoint) -> Result<(), ActionError> {
    let (requested_us, gone_us) = env.stores.kill(store).await?;
    let process = ProcessName::Store(store);
    env.end_faults(|active| *active == Fault::Pause { process: process.clone() });
    env.begin_fault(Fault::Kill { process }, requested_us, Some(gone_us));
    Ok(())
}

pub(super) async fn start(env: &Environment, store: Endpoint) -> Result<(), ActionError> {
    let requested_us = now_us();
    wait_for_lost_leases(env, store).await?;
    env.stores.start(store).await?;
    let killed = Fault::Kill { process: ProcessName::Store(store) };
    env.end_faults(|active| *active == killed);
    wait_until_back(env, store, requested_us).await
}

/// Under `redlock/delayed-restart`, delays a Redis node's restart until all leases that it granted have expired. The
/// node comes back empty, and could otherwise grant a held lock again.
pub(super) async fn wait_for_lost_leases(env: &Environment, store: Endpoint) -> Result<(), ActionError> {
    if matches!(store, Endpoint::Redis(_)) {
        let delay_ms = restart_delay_ms(&env.state().setup);
        if env.is_in_lockstep() {
            return super::pass_lease::skip_time(env, delay_ms).await;
        }
        sleep(Duration::from_millis(delay_ms)).await;
    }
    Ok(())
}

pub(super) async fn pause(env: &Environment, store: Endpoint) -> Result<(), ActionError> {
    let (requested_us, confirmed_us) = env.stores.pause(store).await?;
    env.begin_fault(Fault::Pause { process: ProcessName::Store(store) }, requested_us, Some(confirmed_us));
    Ok(())
}

pub(super) async fn resume(env: &Environment, store: Endpoint) -> Result<(), ActionError> {
    let paused = Fault::Pause { process: ProcessName::Store(store) };
    env.end_faults(|active| *active == paused);
    env.stores.resume(store).await?;
    // Replicas may have dropped their connections during the pause. Wait for them to reconnect.
    env.stores.wait_for_sessions(store, 0).await
}

pub(super) async fn restart(env: &Environment, store: Endpoint) -> Result<(), ActionError> {
    let fault = Fault::Restart { process: ProcessName::Store(store) };
    env.stores.private(store)?;
    env.begin_fault(fault.clone(), now_us(), None);
    let requested_us = env.stores.restart(store).await?;
    env.end_faults(|active| *active == fault);
    wait_until_back(env, store, requested_us).await
}

/// A store does not report the locks that it lost in a restart. They are read here, before the next step takes them.
async fn wait_until_back(env: &Environment, store: Endpoint, requested_us: u64) -> Result<(), ActionError> {
    if store == Endpoint::Postgres {
        env.observer.wait_for_notifications().await;
    }
    read_locks(env).await;
    env.stores.wait_for_sessions(store, requested_us).await
}
