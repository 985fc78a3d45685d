//! `node`: injects a fault into one Redis node. Nodes have no persistence, so a killed node loses all keys. A single
//! node's clock cannot be changed, so a clock jump is simulated by shifting the expiry times of the run's keys.
//!
//! etcd and ZooKeeper keep their data when they are killed. Only `wipe` deletes it.
//!
//! On shared stores, `kill` makes the node unreachable and deletes the run's keys. To replicas, this looks like a real
//! kill. Other process faults are not applicable to shared nodes.

use domain::action::NodeAction;
use domain::event::{Fault, ProcessName};
use domain::ids::Endpoint;

use crate::clock::now_us;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::{coordinators, keys, outsider, redis_nodes};

pub(super) async fn run(env: &Environment, action: &NodeAction) -> Result<(), ActionError> {
    if let NodeAction::Kill(node)
    | NodeAction::Start(node)
    | NodeAction::Pause(node)
    | NodeAction::Resume(node)
    | NodeAction::Wipe(node) = *action
    {
        if let Endpoint::Redis(number) = node {
            redis_nodes::ensure_started(env, number).await?;
        } else if node.is_coordinator() {
            coordinators::ensure_started(env, node).await?;
            env.stores.private(node)?;
        }
    }
    match *action {
        NodeAction::Wipe(node) => {
            super::process::kill(env, node).await?;
            env.stores.private(node)?.delete_data().map_err(ActionError::lab)?;
            super::process::start(env, node).await
        }
        NodeAction::Kill(node) if env.arena.is_shared() => kill_shared(env, node).await,
        NodeAction::Start(node) if env.arena.is_shared() => start_shared(env, node).await,
        NodeAction::Kill(node) => super::process::kill(env, node).await,
        NodeAction::Start(node) => super::process::start(env, node).await,
        NodeAction::Pause(node) => super::process::pause(env, node).await,
        NodeAction::Resume(node) => super::process::resume(env, node).await,
        NodeAction::ScriptFlush(_) if env.arena.is_shared() => {
            Err(ActionError::NotApplicable("the Lua scripts of a shared Redis node cannot be flushed"))
        }
        NodeAction::ScriptFlush(node) => outsider::redis(env, node, &["SCRIPT", "FLUSH", "SYNC"]).await.map(drop),
        NodeAction::ClockShift { clock_shift: node, ms } => {
            env.begin_fault(Fault::NodeClock { node, shift_ms: ms }, now_us(), None);
            let shifted = keys::shift_expiries(env, node, ms).await;
            env.end_faults(
                |active| matches!(active, Fault::NodeClock { node: shifted_node, .. } if *shifted_node == node),
            );
            shifted
        }
    }
}

fn kill_fault(node: Endpoint) -> Fault {
    Fault::Kill { process: ProcessName::Store(node) }
}

async fn kill_shared(env: &Environment, node: Endpoint) -> Result<(), ActionError> {
    let begun_us = now_us();
    env.links.unset_upstream(node);
    env.links.reset(node);
    keys::delete_all(env, node).await?;
    env.begin_fault(kill_fault(node), begun_us, Some(now_us()));
    Ok(())
}

async fn start_shared(env: &Environment, node: Endpoint) -> Result<(), ActionError> {
    let upstream = env.arena.upstream(node).ok_or(ActionError::NotApplicable("there is no such Redis node"))?;
    let begun_us = now_us();
    super::process::wait_for_lost_leases(env, node).await?;
    env.links.set_upstream(node, upstream);
    env.stores.wait_for_sessions(node, begun_us).await?;
    env.end_faults(|active| *active == kill_fault(node));
    Ok(())
}
