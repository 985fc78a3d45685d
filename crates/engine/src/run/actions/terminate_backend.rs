//! `terminate_backend`: terminates the Postgres backends of replicas, as an administrator would. Returns when they are
//! gone. The replicas notice it and open new sessions.

use domain::event::Fault;

use crate::clock::now_us;
use crate::run::backends;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::state::RunState;

pub(super) async fn run(env: &Environment, names: &[String]) -> Result<(), ActionError> {
    for name in names {
        let fault = Fault::Terminate { replica: name.clone() };
        let requested_us = now_us();
        let terminated = backends::terminate_replica(env, name).await?;
        // A script must know if its fault has missed. A learner sees that.
        if terminated == 0 && !env.state_watch.read(RunState::is_interactive) {
            return Err(ActionError::Inconclusive(format!("{name} has no Postgres connection to terminate")));
        }
        env.begin_fault(fault.clone(), requested_us, Some(now_us()));
        env.end_faults(|active| *active == fault);
    }
    Ok(())
}
