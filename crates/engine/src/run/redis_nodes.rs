//! The Redis nodes of a run. A node starts when a strategy, a fault or a command first needs it. Until then, scenarios
//! and pages treat it as a running node without keys.

use domain::ids::Endpoint;
use domain::setup::Setup;
use futures_util::future::join_all;

use super::environment::Environment;
use super::error::ActionError;

/// The Redis nodes that replicas may connect to. A user-supplied lock may use any node, so it needs all of them.
pub fn used_by(setup: &Setup) -> Vec<u8> {
    let is_used = |node: &u8| {
        setup.strategy_names().any(|name| {
            name.own().is_some() || setup.info(name).is_some_and(|info| info.uses.contains(&Endpoint::Redis(*node)))
        })
    };
    (1..=Endpoint::REDIS_NODES).filter(is_used).collect()
}

pub async fn start_for(env: &Environment, setup: &Setup) -> Result<(), ActionError> {
    join_all(used_by(setup).into_iter().map(|node| ensure_started(env, node))).await.into_iter().collect()
}

/// Starts the Redis node and subscribes to its key changes. Does nothing if the run has started the node before, so a
/// killed node stays down.
pub async fn ensure_started(env: &Environment, node: u8) -> Result<(), ActionError> {
    if env.arena.is_shared() || env.stores.state(Endpoint::Redis(node)).is_some() {
        return Ok(());
    }
    // Start the node in a separate task, which completes even if this future is dropped. Otherwise the new process
    // might never be registered, and would not be killed when the run ends.
    let arena = env.arena.clone();
    let start = tokio::spawn(async move { arena.start_node(node).await });
    start.await.map_err(ActionError::lab)?.map_err(ActionError::arena)?;
    env.stores.record_start(Endpoint::Redis(node)).await;
    env.observer.watch_keys(&env.arena, &env.recorder, &[node]).await;
    Ok(())
}
