//! `kill`: kills replica processes and waits for them to exit. The fault stays active until the replica is restarted.

use domain::event::{Fault, ProcessName};

use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) async fn run(env: &Environment, names: &[String]) -> Result<(), ActionError> {
    for name in names {
        let requested_us = env.replicas.kill(name).await?;
        super::time::remember_kill(env, name);
        let process = ProcessName::Replica(name.clone());
        env.end_faults(|active| *active == Fault::Pause { process: process.clone() });
        env.begin_fault(Fault::Kill { process }, requested_us, Some(crate::clock::now_us()));
    }
    Ok(())
}
