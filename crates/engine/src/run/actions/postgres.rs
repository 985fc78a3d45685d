//! `postgres`: injects a fault into the postmaster and all its backends. A restart is immediate: committed data
//! survives, but every session is lost. On shared stores, a restart only terminates this run's sessions, and the other
//! faults are not applicable.

use domain::action::PostgresAction;
use domain::event::{Fault, ProcessName};
use domain::ids::Endpoint;

use crate::clock::now_us;
use crate::run::backends;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

const POSTGRES: Endpoint = Endpoint::Postgres;

pub(super) async fn run(env: &Environment, action: PostgresAction) -> Result<(), ActionError> {
    match action {
        PostgresAction::Restart if env.arena.is_shared() => terminate_sessions(env).await,
        PostgresAction::Restart => super::process::restart(env, POSTGRES).await,
        PostgresAction::Kill => super::process::kill(env, POSTGRES).await,
        PostgresAction::Start => super::process::start(env, POSTGRES).await,
        PostgresAction::Pause => super::process::pause(env, POSTGRES).await,
        PostgresAction::Resume => super::process::resume(env, POSTGRES).await,
    }
}

async fn terminate_sessions(env: &Environment) -> Result<(), ActionError> {
    let fault = Fault::Restart { process: ProcessName::Store(POSTGRES) };
    let begun_us = now_us();
    env.begin_fault(fault.clone(), begun_us, None);
    backends::terminate_all(env).await?;
    env.end_faults(|active| *active == fault);
    env.stores.wait_for_sessions(POSTGRES, begun_us).await
}
