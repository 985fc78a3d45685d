//! `start`: starts killed replicas again, as new processes. Returns when they are ready, unless a fault keeps them
//! from their stores.

use domain::event::{Fault, ProcessName};

use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) async fn run(env: &Environment, names: &[String]) -> Result<(), ActionError> {
    env.stores.check_none_crashed()?;
    for name in names {
        let setup = env.state().setup.clone();
        env.replicas.start(name, &setup).await?;
        let fault = Fault::Kill { process: ProcessName::Replica(name.clone()) };
        env.end_faults(|active| *active == fault);
        env.sync_clocks(name).await?;
        super::time::catch_up(env, name).await?;
    }
    Ok(())
}
