//! `drain`: lets replicas finish the attempts that are under way, and then removes them from the run. A replica that
//! still runs after the grace period is killed.

use std::time::Duration;

use domain::action::Drain;
use futures_util::future::try_join_all;

use crate::run::environment::Environment;
use crate::run::error::ActError;

pub(super) async fn run(env: &Environment, drain: &Drain) -> Result<(), ActError> {
    for name in &drain.replica {
        env.check_not_gone(name)?;
        if env.is_paused(name) {
            return Err(ActError::BadValue(format!(
                "{name} is paused, so it cannot finish its job; resume it first, or remove it"
            )));
        }
    }
    let grace = Duration::from_millis(drain.grace_ms);
    let exited = try_join_all(drain.replica.iter().map(|name| env.replicas.drain(name, grace))).await?;
    for (name, has_exited) in drain.replica.iter().zip(exited) {
        if !has_exited && !env.is_gone(name) {
            super::kill::run(env, std::slice::from_ref(name)).await?;
            // No later process catches up on the slots of a replica that leaves the run.
            env.state().killed.remove(name);
        }
    }
    super::remove::run(env, &drain.replica).await
}
