//! Manages etcd and ZooKeeper in a run. Each starts when a lock strategy or a fault first needs it. Until then, the
//! proxies in front of it refuse connections.

use std::io;
use std::time::Duration;

use domain::ids::{AttemptId, Endpoint, Token};
use domain::setup::Setup;
use domain::strategy::zookeeper::parse_node;

use tokio::time::timeout;

use super::environment::Environment;
use super::error::ActionError;
use super::outsider;

const ADMIN_COMMAND_TIMEOUT: Duration = Duration::from_secs(20);

/// SQL that raises the Postgres sequence for epochs (fencing tokens) to at least the highest epoch in `lock_epochs`,
/// and returns the sequence's value.
const RAISE_EPOCH_SEQUENCE_SQL: &str = "\
select setval('lock_epochs_minted', greatest(max(epoch), (select last_value from lock_epochs_minted)))::text
  from lock_epochs having count(*) > 0";

pub async fn start_for(env: &Environment, setup: &Setup) -> Result<(), ActionError> {
    for store in setup.coordinators() {
        ensure_started(env, store).await?;
    }
    Ok(())
}

/// Starts the store, unless the run has started it before.
pub async fn ensure_started(env: &Environment, store: Endpoint) -> Result<(), ActionError> {
    if env.state().coordinators.contains(&store) {
        return Ok(());
    }
    env.arena.start_coordinator(store).await.map_err(ActionError::arena)?;
    env.stores.record_start(store).await;
    if let Some(upstream) = env.arena.upstream(store) {
        env.links.set_upstream(store, upstream);
    }
    env.state().coordinators.insert(store);
    Ok(())
}

/// After a strategy change, raises each store's epoch counter to the highest epoch in `lock_epochs`. Each store has its
/// own counter, so the guards would otherwise reject new holders as stale.
pub async fn carry_epochs_over(env: &Environment, setup: &Setup) -> Result<(), ActionError> {
    if !setup.needs_epochs() || env.stores.check_runs(Endpoint::Postgres).is_err() {
        return Ok(());
    }
    let mut rows = env.observer.rows(RAISE_EPOCH_SEQUENCE_SQL).await?;
    let highest = rows.pop().and_then(|text| text.parse::<i64>().ok());
    let Some(highest) = highest else { return Ok(()) };
    for store in setup.coordinators().into_iter().filter(|store| env.stores.check_runs(*store).is_ok()) {
        let raise_revision = async {
            let mut admin = env.arena.connect_coordinator(store).await?;
            while admin.bump_revision().await? < highest {}
            Ok(())
        };
        run_admin_command(env, store, &format!("count up to {highest}"), raise_revision).await?;
    }
    Ok(())
}

/// Simulates the passing of `ms` milliseconds in etcd and ZooKeeper. These stores cannot shorten a lease. So this
/// revokes all leases if `ms` is at least as long as every replica's lease, and does nothing otherwise.
pub async fn elapse(env: &Environment, ms: u64) -> Result<(), ActionError> {
    let setup = env.state().setup.clone();
    if setup.replicas.iter().any(|name| ms < setup.of_replica(name).lease_ms) {
        return Ok(());
    }
    for store in setup.coordinators() {
        let clear_queues = async { env.arena.connect_coordinator(store).await?.clear_queues().await };
        run_admin_command(env, store, "end all leases", clear_queues).await?;
    }
    Ok(())
}

pub async fn end_etcd_lease(env: &Environment, lease: &str) -> Result<(), ActionError> {
    let revoke = async { env.arena.connect_coordinator(Endpoint::Etcd).await?.revoke(lease).await };
    run_admin_command(env, Endpoint::Etcd, &format!("end the lease {lease}"), revoke).await
}

/// Deletes the session's nodes. The replica closes the session itself before its next command.
pub async fn end_zookeeper_session(env: &Environment, attempt: &AttemptId) -> Result<(), ActionError> {
    let belongs_to_attempt = |node: &str| {
        let Some((_, token)) = parse_node(node) else { return false };
        env.state_watch.read(|run| run.owners.get(&Token(token.to_owned())) == Some(attempt))
    };
    let delete =
        async { env.arena.connect_coordinator(Endpoint::ZooKeeper).await?.delete_nodes(belongs_to_attempt).await };
    run_admin_command(env, Endpoint::ZooKeeper, &format!("end the session of {attempt}"), delete).await
}

pub async fn delete_all(env: &Environment) -> Result<(), ActionError> {
    let started = env.state().coordinators.clone();
    for store in started {
        let delete = async { env.arena.connect_coordinator(store).await?.delete_all().await };
        run_admin_command(env, store, "delete all keys", delete).await?;
    }
    Ok(())
}

/// Awaits a command to etcd or ZooKeeper with a timeout, and logs `description` if the command succeeds.
async fn run_admin_command(
    env: &Environment,
    store: Endpoint,
    description: &str,
    command: impl Future<Output = io::Result<()>>,
) -> Result<(), ActionError> {
    let result = timeout(ADMIN_COMMAND_TIMEOUT, command).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    result.map_err(|error| ActionError::Inconclusive(format!("{store} could not {description}: {error}")))?;
    outsider::note(env, store, description, "done");
    Ok(())
}
