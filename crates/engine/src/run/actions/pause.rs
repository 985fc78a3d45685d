//! `pause`: stops the processes of replicas. Returns when all their threads are stopped, because a thread that still
//! runs could handle another reply.

use domain::event::{Fault, ProcessName};

use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) async fn run(env: &Environment, names: &[String]) -> Result<(), ActionError> {
    for name in names {
        let (requested_us, confirmed_us) = env.replicas.pause(name).await?;

        let fault = Fault::Pause { process: ProcessName::Replica(name.clone()) };
        env.begin_fault(fault, requested_us, Some(confirmed_us));
    }
    Ok(())
}
