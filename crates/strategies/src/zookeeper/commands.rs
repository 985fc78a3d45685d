//! The requests of `zookeeper`, and how each one changes the model of the waiting queue.

use domain::event::CommandName;
use domain::ids::{At, Token};
use domain::strategy::zookeeper::*;

use crate::contract::{CommandLanguage, Param, Reply, WireCommand, int, no_rows, one_row, text};
use crate::recipe::{RecipeAction, RecipeRequest};
use crate::wait_queue::WaitQueue;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ZnodeAction {
    Connect {
        timeout_ms: u64,
    },
    /// Creates the lock's parent node.
    Ensure,
    Acquire,
    Look,
    /// Waits until `node` is gone, but no longer than `wait_ms`. The reply says whether the node still exists.
    Wait {
        node: String,
        wait_ms: u64,
    },
    WaitForAny {
        wait_ms: u64,
    },
    Renew {
        node: String,
    },
    Release,
    /// Closes the session of a waiter that never got the lock.
    Rollback,
}

fn node_name((number, token): (&u64, &Token)) -> Param {
    text(format!("{token}-{:010}", number - 1))
}

impl RecipeAction for ZnodeAction {
    type Store = WaitQueue;

    fn wire(&self, RecipeRequest { lock, token, .. }: &RecipeRequest) -> WireCommand {
        let (name, text, params) = match self {
            Self::Connect { timeout_ms } => (CommandName::Begin, CONNECT, vec![int(*timeout_ms)]),
            Self::Ensure => (CommandName::Ensure, ENSURE, vec![text(lock)]),
            Self::Acquire => (CommandName::Acquire, ACQUIRE, vec![text(lock), text(token)]),
            Self::Look => (CommandName::Look, LOOK, vec![text(lock)]),
            Self::Wait { node, wait_ms } => (CommandName::Wait, WAIT, vec![text(lock), text(node), int(*wait_ms)]),
            Self::WaitForAny { wait_ms } => (CommandName::Wait, WAIT_FOR_ANY, vec![text(lock), int(*wait_ms)]),
            Self::Renew { node } => (CommandName::Renew, RENEW, vec![text(lock), text(node)]),
            Self::Release => (CommandName::Release, CLOSE, Vec::new()),
            Self::Rollback => (CommandName::Rollback, CLOSE, Vec::new()),
        };
        WireCommand { name, language: CommandLanguage::ZooKeeper, text, params }
    }

    fn apply(&self, RecipeRequest { token, .. }: &RecipeRequest, queue: &mut WaitQueue, now: At) -> Reply {
        queue.drop_expired(now);
        match self {
            Self::Connect { timeout_ms } => {
                queue.grant(token, *timeout_ms, now);
                one_row(vec![int(*timeout_ms)])
            }
            _ if !queue.extend(token, now) => no_rows(),
            Self::Ensure => one_row(Vec::new()),
            Self::Acquire => {
                let number = queue.join(token);
                one_row(vec![node_name((&number, token)), int(number)])
            }
            Self::Look | Self::WaitForAny { .. } => one_row(queue.waiters.iter().map(node_name).collect()),
            Self::Wait { node, .. } | Self::Renew { node } => {
                if queue.waiters.iter().any(|waiter| node_name(waiter) == text(node)) {
                    one_row(Vec::new())
                } else {
                    no_rows()
                }
            }
            Self::Release | Self::Rollback => {
                queue.revoke(token);
                one_row(Vec::new())
            }
        }
    }

    fn blocks_ms(&self) -> u64 {
        if let Self::Wait { wait_ms, .. } | Self::WaitForAny { wait_ms } = self { *wait_ms } else { 0 }
    }
}
