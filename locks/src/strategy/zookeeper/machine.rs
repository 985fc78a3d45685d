//! The [`Recipe`] of `zookeeper`: which request follows each reply.

use super::*;
use crate::ids::At;
use crate::setup::Setup;
use crate::strategy::recipe::{Answer, Ending, Next, Recipe, RecipeMachine, lock_session, took_effect, values};
use crate::strategy::{Param, Reply, SessionSpec};

pub type ZooKeeper = RecipeMachine<NodeRecipe>;

/// A waiter blocks this long at most, so that it notices when it is cancelled.
const LONGEST_WAIT_MS: u64 = 1000;

const EXPIRED: &str = "the session expired while waiting for the lock";

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct NodeRecipe {
    mutant: Option<&'static str>,
    lease_ms: u64,
    /// The session's timeout. The server may choose a shorter timeout than the requested lease.
    session_ms: u64,
    /// The name of the attempt's node. Empty until it is created.
    node: String,
    /// The id of the ZooKeeper transaction that created the attempt's node. It serves as the epoch.
    zxid: u64,
    /// The name of the preceding node, which the attempt watches.
    before: String,
}

impl NodeRecipe {
    fn find_place(&mut self, answer: &Answer) -> Next<NodeAction> {
        let names =
            values(answer.reply).iter().filter_map(|name| if let Param::Text(name) = name { Some(name) } else { None });
        if !names.clone().any(|name| *name == self.node) && self.mutant != Some(OLD_NODE) {
            return Next::Failed(EXPIRED);
        }
        match names.filter(|name| parse_node(name) < parse_node(&self.node)).max_by_key(|name| parse_node(name)) {
            Some(before) => {
                self.before.clone_from(before);
                Next::Busy("busy")
            }
            None => Next::Granted { since: answer.sent, epoch: Some(self.zxid), slot: None },
        }
    }
}

impl Recipe for NodeRecipe {
    type Action = NodeAction;
    const INFO: &'static Info = &INFO;

    fn new(setup: &Setup, mutant: Option<&'static str>, _: &str) -> Self {
        NodeRecipe { mutant, lease_ms: setup.lease_ms, ..NodeRecipe::default() }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        vec![lock_session(Endpoint::ZooKeeper, Vec::new())]
    }

    fn start(&mut self) -> NodeAction {
        self.node.clear();
        NodeAction::Connect { timeout_ms: self.lease_ms }
    }

    fn retry(&mut self, _: At, patience_ms: u64) -> NodeAction {
        let wait_ms = patience_ms.min(self.session_ms / 3).min(LONGEST_WAIT_MS);
        match self.mutant {
            Some(WATCHES_ALL) => NodeAction::WaitForAny { wait_ms },
            _ => NodeAction::Wait { node: self.before.clone(), wait_ms },
        }
    }

    fn next(&mut self, action: &NodeAction, answer: &Answer) -> Next<NodeAction> {
        Next::Send(match (action, took_effect(answer.reply), values(answer.reply)) {
            (NodeAction::Connect { .. }, Some(true), [Param::Int(granted_ms)]) => {
                self.session_ms = self.lease_ms.min(granted_ms.unsigned_abs());
                if self.node.is_empty() { NodeAction::Ensure } else { NodeAction::Look }
            }
            (NodeAction::Ensure, Some(true), _) => NodeAction::Acquire,
            (NodeAction::Acquire, Some(true), [Param::Text(node), Param::Int(zxid)]) => {
                (self.node, self.zxid) = (node.clone(), zxid.unsigned_abs());
                NodeAction::Look
            }
            (NodeAction::Acquire, ..)
                if *answer.reply == Reply::Unknown && self.mutant == Some(CREATES_AGAIN) && answer.patience_ms > 0 =>
            {
                NodeAction::Acquire
            }
            (NodeAction::Look, Some(true), _) => return self.find_place(answer),
            (NodeAction::Look, ..) if self.mutant == Some(OLD_NODE) => {
                NodeAction::Connect { timeout_ms: self.lease_ms }
            }
            (NodeAction::Wait { .. }, Some(true), _) => return Next::Busy("busy"),
            // The watched node is gone, or the connection was lost. The session may still exist, so list the nodes
            // again.
            (NodeAction::Wait { .. } | NodeAction::WaitForAny { .. }, ..) => NodeAction::Look,
            (_, Some(false), _) => return Next::Failed(EXPIRED),
            _ => return Next::after_error(answer.reply),
        })
    }

    fn valid_ms(&self) -> u64 {
        self.session_ms
    }

    fn renew(&self) -> NodeAction {
        NodeAction::Renew { node: self.node.clone() }
    }

    fn release(&self, ending: Ending) -> Option<NodeAction> {
        Some(if ending == Ending::NotGranted { NodeAction::Rollback } else { NodeAction::Release })
    }
}
