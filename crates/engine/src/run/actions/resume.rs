//! `resume`: continues paused replicas.

use domain::event::{Fault, ProcessName};

use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) async fn run(env: &Environment, names: &[String]) -> Result<(), ActionError> {
    for name in names {
        let fault = Fault::Pause { process: ProcessName::Replica(name.clone()) };
        env.end_faults(|active| *active == fault);
        env.replicas.resume(name).await?;
        super::time::sync(env, name).await?;
    }
    Ok(())
}
