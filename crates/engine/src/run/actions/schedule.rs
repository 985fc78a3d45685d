//! The `schedule` action changes the catalog of cron schedules. It returns when every replica that can reach its stores
//! has loaded the new catalog.

use std::time::Duration;

use domain::action::CatalogUpdate;
use domain::event::Kind;
use domain::setup::Setup;

use crate::protocol::control::ControlMessage;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::{catalog, connections};

const RELOAD_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn run(env: &Environment, update: &CatalogUpdate) -> Result<(), ActionError> {
    let mut setup = env.state().setup.clone();
    setup.change_catalog(&update.changes).map_err(|error| ActionError::BadValue(error.to_string()))?;
    scenario::cron::check(&setup.schedules).map_err(|error| ActionError::BadValue(error.to_string()))?;

    connections::reserve(&env.reservation, &setup).await?;
    publish(env, &setup, update.to.as_deref()).await?;
    env.replicas.wait_all_ready().await
}

/// Writes the cron schedules of `setup` to Postgres, and makes the replicas in `to` reload them. If `to` is `None`, all
/// replicas reload.
pub(super) async fn publish(env: &Environment, setup: &Setup, to: Option<&[String]>) -> Result<(), ActionError> {
    let catalog = catalog::with_interval(setup.catalog(), setup.every_s);
    env.observer.write_catalog(&catalog).await?;
    {
        let mut state = env.state();
        state.setup.schedules.clone_from(&setup.schedules);
        state.catalog.clone_from(&catalog);
        state.latest_fired_slots.retain(|name, _| catalog.iter().any(|schedule| schedule.name == *name));
    }
    env.recorder.note(Kind::CatalogChanged { catalog: catalog.clone() });
    let alive_replicas = || env.replicas.alive().into_iter().map(|(name, ..)| name).collect();
    let names: Vec<String> = to.map_or_else(alive_replicas, <[String]>::to_vec);
    names.iter().try_for_each(|name| env.replicas.send_control(name, ControlMessage::Rebind))?;
    let reloaded = env.state_watch.until(RELOAD_TIMEOUT, |run| {
        let mut reachable =
            names.iter().filter(|name| env.stores.can_be_ready(run, name)).filter_map(|name| run.replicas.get(name));
        reachable.all(|replica| !replica.runs() || replica.catalog == catalog).then_some(())
    });
    reloaded.await.ok_or_else(|| {
        ActionError::Inconclusive(format!(
            "the catalog was changed, but a replica did not reload it within {RELOAD_TIMEOUT:?}"
        ))
    })
}
