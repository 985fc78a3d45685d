//! A Redis primary with a replica, for experiments with replication and failover. Replication goes through its own
//! link, such as `redis-1/replica`, which can cut or delay it. A failover does what Redis Sentinel does: it promotes
//! the replica, moves the clients to it, and turns the old primary into a replica.

use std::time::Duration;

use domain::event::{Fault, ProcessName};
use domain::ids::Endpoint;
use tokio::time::{Instant, sleep};

use super::environment::Environment;
use super::error::ActionError;
use super::{outsider, redis_nodes};
use crate::clock::now_us;

const INITIAL_SYNC_TIMEOUT: Duration = Duration::from_secs(10);
/// How long one `WAIT` command waits for the replica's acknowledgement.
const ACKNOWLEDGE_TIMEOUT: Duration = Duration::from_millis(100);
/// How often to poll the initial sync. Redis sends no notification when the sync completes.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Starts a standby for a Redis node that has none, and waits until the primary reports the standby as connected. This
/// can happen up to a second after the initial sync. Until then, `WAIT` gets no acknowledgement.
pub async fn ensure_started(env: &Environment, node: u8) -> Result<(), ActionError> {
    if env.arena.store(Endpoint::RedisReplica(node)).is_some() {
        return Ok(());
    }
    redis_nodes::ensure_started(env, node).await?;
    env.stores.check_runs(Endpoint::Redis(node))?;
    env.arena.start_replica(node).await.map_err(ActionError::arena)?;
    env.stores.record_start(Endpoint::RedisReplica(node)).await;
    replicate_from_primary(env, node).await?;
    wait_for_standby(env, node).await
}

/// Waits until the node's standby has all that was written so far.
pub(super) async fn wait_for_standby(env: &Environment, node: u8) -> Result<(), ActionError> {
    let deadline = Instant::now() + INITIAL_SYNC_TIMEOUT;
    while !(has_finished_initial_sync(env, node).await? && is_acknowledged(env, node).await?) {
        if Instant::now() > deadline {
            return Err(ActionError::Lab(format!(
                "the replica of redis-{node} did not finish its initial sync within {INITIAL_SYNC_TIMEOUT:?}"
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Sends `REPLICAOF` to the node's Redis replica, so that it follows the current primary through a link.
async fn replicate_from_primary(env: &Environment, node: u8) -> Result<(), ActionError> {
    let primary = env
        .arena
        .upstream(Endpoint::Redis(node))
        .ok_or(ActionError::NotApplicable("replicas of shared Redis nodes"))?;
    let port = env.links.add_replication(Endpoint::RedisReplica(node), primary).map_err(ActionError::lab)?;
    outsider::redis(env, Endpoint::RedisReplica(node), &["REPLICAOF", "127.0.0.1", &port.to_string()]).await?;
    Ok(())
}

async fn has_finished_initial_sync(env: &Environment, node: u8) -> Result<bool, ActionError> {
    let mut replica = outsider::connect(env, Endpoint::RedisReplica(node)).await?;
    let info: String =
        redis::cmd("INFO").arg("replication").query_async(&mut replica).await.map_err(ActionError::lab)?;
    Ok(info.lines().any(|line| line.trim() == "master_link_status:up"))
}

/// Whether the Redis primary reports that its standby has acknowledged all writes.
async fn is_acknowledged(env: &Environment, node: u8) -> Result<bool, ActionError> {
    let mut primary = outsider::connect(env, Endpoint::Redis(node)).await?;
    let mut pipeline = redis::pipe();
    // Send `PING` first, because `WAIT` only covers writes made before this connection's previous command.
    pipeline.cmd("PING").ignore().cmd("WAIT").arg(1).arg(ACKNOWLEDGE_TIMEOUT.as_millis() as u64);
    let (replicas,): (u64,) = pipeline.query_async(&mut primary).await.map_err(ActionError::lab)?;
    Ok(replicas > 0)
}

/// Promotes the Redis replica of a node to primary. Waits until every scheduler replica that can reach the new primary
/// has reconnected.
pub async fn fail_over(env: &Environment, node: u8) -> Result<(), ActionError> {
    let (primary, standby) = (Endpoint::Redis(node), Endpoint::RedisReplica(node));
    let name = primary.to_string();
    ensure_started(env, node).await?;

    let begun_us = now_us();
    env.begin_fault(Fault::Failover { node: primary }, begun_us, None);
    let was_cut = env.links.rules(&name, standby).is_some_and(|rules| rules.cut);
    // Cut the replication connection. Writes that have not reached the Redis replica by now are lost.
    env.links.cut(&name, standby).map_err(ActionError::lab)?;
    outsider::redis(env, standby, &["REPLICAOF", "NO", "ONE"]).await?;

    env.stores.swap(node).await;
    let promoted = env.arena.upstream(primary).ok_or(ActionError::NotApplicable("replicas of shared Redis nodes"))?;
    env.links.set_upstream(primary, promoted);
    env.links.reset(primary);
    env.end_faults(|active| match active {
        Fault::Kill { process } | Fault::Pause { process } => *process == ProcessName::Store(primary),
        _ => false,
    });
    // The roles are now swapped, so the endpoint `standby` refers to the former primary. Disconnect its clients, so
    // that they reconnect to the promoted node.
    let is_former_primary_running = env.stores.check_runs(standby).is_ok();
    if is_former_primary_running {
        disconnect(env, standby).await?;
        replicate_from_primary(env, node).await?;
        super::lockstep::read_locks(env).await;
    }
    if !was_cut {
        let drop_connections = true;
        env.links.heal(&name, standby, drop_connections).map_err(ActionError::lab)?;
    }
    env.stores.wait_for_sessions(primary, begun_us).await?;
    env.end_faults(|active| *active == Fault::Failover { node: primary });
    Ok(())
}

/// Disconnects the clients that are connected without a link, so that they reconnect to the new primary.
async fn disconnect(env: &Environment, endpoint: Endpoint) -> Result<(), ActionError> {
    let mut connection = outsider::connect(env, endpoint).await?;
    for kind in ["pubsub", "normal"] {
        let kill = outsider::command(&["CLIENT", "KILL", "TYPE", kind])?;
        kill.query_async::<i64>(&mut connection).await.map_err(ActionError::lab)?;
    }
    Ok(())
}
