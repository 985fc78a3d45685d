//! The [`LockRecipe`] of `zookeeper`: which request follows each reply.

use domain::event::Why;
use domain::ids::{At, Endpoint};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::zookeeper::*;

use crate::contract::{Param, Reply, SessionSpec, took_effect};
use crate::recipe::{AcquireResult, AttemptProgress, LockRecipe, NextStep, RecipeMachine, lock_session, reply_values};
use crate::zookeeper::ZnodeAction;

pub type ZooKeeper = RecipeMachine<NodeRecipe>;

/// A waiter blocks this long at most, so that it notices when it is cancelled.
const MAX_WAIT_MS: u64 = 1000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct NodeRecipe {
    variant: Option<&'static str>,
    lease_ms: u64,
    max_wait_ms: u64,
    /// The session's timeout. The server may choose a shorter timeout than the requested lease.
    session_ms: u64,
    /// The name of the attempt's node. Empty until it is created.
    node: String,
    /// The id of the ZooKeeper transaction that created the attempt's node. It serves as the epoch.
    zxid: u64,
    /// The name of the preceding node, which the attempt watches.
    predecessor: String,
}

impl NodeRecipe {
    fn check_queue_position(&mut self, answer: &AcquireResult) -> NextStep<ZnodeAction> {
        let names = reply_values(answer.reply)
            .iter()
            .filter_map(|name| if let Param::Text(name) = name { Some(name) } else { None });
        if !names.clone().any(|name| *name == self.node) && self.variant != Some(OLD_NODE) {
            return NextStep::Failed(Why::SessionExpired);
        }
        match names.filter(|name| parse_node(name) < parse_node(&self.node)).max_by_key(|name| parse_node(name)) {
            Some(predecessor) => {
                self.predecessor.clone_from(predecessor);
                NextStep::Busy(Why::Busy)
            }
            None => NextStep::Granted { since: answer.sent, epoch: Some(self.zxid), slot: None },
        }
    }
}

impl LockRecipe for NodeRecipe {
    type Action = ZnodeAction;
    const INFO: &'static StrategyInfo = &INFO;

    fn new(setup: &Setup, variant: Option<&'static str>, _: &str) -> Self {
        // In lockstep, nobody releases the lock while this replica has its turn.
        let max_wait_ms = if setup.is_in_lockstep() { 0 } else { MAX_WAIT_MS };
        NodeRecipe { variant, lease_ms: setup.lease_ms, max_wait_ms, ..NodeRecipe::default() }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        vec![lock_session(Endpoint::ZooKeeper, Vec::new())]
    }

    fn start(&mut self) -> ZnodeAction {
        self.node.clear();
        ZnodeAction::Connect { timeout_ms: self.lease_ms }
    }

    fn retry(&mut self, _: At, remaining_wait_ms: u64) -> ZnodeAction {
        let wait_ms = remaining_wait_ms.min(self.session_ms / 3).min(self.max_wait_ms);
        match self.variant {
            Some(WATCHES_ALL) => ZnodeAction::WaitForAny { wait_ms },
            _ => ZnodeAction::Wait { node: self.predecessor.clone(), wait_ms },
        }
    }

    fn next(&mut self, action: &ZnodeAction, answer: &AcquireResult) -> NextStep<ZnodeAction> {
        NextStep::Send(match (action, took_effect(answer.reply), reply_values(answer.reply)) {
            (ZnodeAction::Connect { .. }, Some(true), [Param::Int(granted_ms)]) => {
                self.session_ms = self.lease_ms.min(granted_ms.unsigned_abs());
                if self.node.is_empty() { ZnodeAction::Ensure } else { ZnodeAction::Look }
            }
            (ZnodeAction::Ensure, Some(true), _) => ZnodeAction::Acquire,
            (ZnodeAction::Acquire, Some(true), [Param::Text(node), Param::Int(zxid)]) => {
                (self.node, self.zxid) = (node.clone(), zxid.unsigned_abs());
                ZnodeAction::Look
            }
            (ZnodeAction::Acquire, ..)
                if *answer.reply == Reply::Unknown
                    && self.variant == Some(CREATES_AGAIN)
                    && answer.remaining_wait_ms > 0 =>
            {
                ZnodeAction::Acquire
            }
            (ZnodeAction::Look, Some(true), _) => return self.check_queue_position(answer),
            (ZnodeAction::Look, ..) if self.variant == Some(OLD_NODE) => {
                ZnodeAction::Connect { timeout_ms: self.lease_ms }
            }
            (ZnodeAction::Wait { .. }, Some(true), _) => return NextStep::Busy(Why::Busy),
            // The watched node is gone, or the connection was lost. The session may still exist, so list the nodes
            // again.
            (ZnodeAction::Wait { .. } | ZnodeAction::WaitForAny { .. }, ..) => ZnodeAction::Look,
            (_, Some(false), _) => return NextStep::Failed(Why::SessionExpired),
            _ => return NextStep::after_error(answer.reply),
        })
    }

    fn valid_ms(&self) -> u64 {
        self.session_ms
    }

    fn renew(&self) -> ZnodeAction {
        ZnodeAction::Renew { node: self.node.clone() }
    }

    fn release(&self, progress: AttemptProgress) -> Option<ZnodeAction> {
        Some(if progress == AttemptProgress::NotGranted { ZnodeAction::Rollback } else { ZnodeAction::Release })
    }
}
