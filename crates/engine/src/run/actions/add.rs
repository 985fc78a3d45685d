//! `add`: adds replicas with the current set-up. Returns when they are ready.

use domain::setup::Setup;

use crate::run::connections;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) async fn run(env: &Environment, names: &[String]) -> Result<(), ActionError> {
    env.stores.check_none_crashed()?;
    let existing = env.replicas.names();
    let max_replicas = if env.is_live() { Setup::MAX_LIVE_REPLICAS } else { Setup::MAX_REPLICAS };
    if existing.len() + names.len() > max_replicas {
        return Err(ActionError::TooMany { what: "the run would have too many replicas", most: max_replicas });
    }
    let mut extended_setup = env.state().setup.clone();
    extended_setup.replicas.extend_from_slice(names);
    connections::reserve(&env.reservation, &extended_setup).await?;
    for name in names {
        let setup = {
            let mut state = env.state();
            state.setup.replicas.push(name.clone());
            state.setup.clone()
        };
        if let Err(error) = env.replicas.start(name, &setup).await {
            env.state().setup.replicas.retain(|other| other != name);
            return Err(error);
        }
        env.sync_clocks(name).await?;
    }
    Ok(())
}
