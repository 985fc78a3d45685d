//! `zookeeper`: the lock recipe of Curator's `InterProcessMutex`. Each attempt opens a session and creates an
//! ephemeral, numbered node. The lowest number holds the lock, and every waiter watches the node before its own. The
//! epoch is the id of the transaction that created the node.
//!
//! Every request extends the session. The session outlives its connection, so only `close` or the timeout frees the
//! lock.

use super::recipe::transitions;
use super::{Anchor, EpochSource, LockAt, LockScope, StrategyInfo, Variant, epochs};
use crate::ids::{CommandName, Endpoint};

pub const CREATES_AGAIN: &str = "creates-again";
pub const OLD_NODE: &str = "old-node";
pub const WATCHES_ALL: &str = "watches-all";

/// Splits the name of a node into its number and its token.
pub fn parse_node(name: &str) -> Option<(u64, &str)> {
    let (token, number) = name.rsplit_once('-')?;
    Some((number.parse().ok()?, token))
}

pub const CONNECT: &str = "connect $1";
pub const ENSURE: &str = "create -p /locks/$1";
pub const ACQUIRE: &str = "create -e -s /locks/$1/$2-";
pub const LOOK: &str = "ls /locks/$1";
pub const WAIT: &str = "stat -w /locks/$1/$2 $3";
pub const RENEW: &str = "stat /locks/$1/$2";
pub const CLOSE: &str = "close";

pub const WAIT_FOR_ANY: &str = "ls -w /locks/$1 $2";

pub const INFO: StrategyInfo = StrategyInfo {
    name: "zookeeper",
    text: "Each replica creates a numbered node in ZooKeeper, which is deleted when the replica's session ends. The \
           lowest number holds the lock, and each waiter watches the node before its own.",
    variants: &[
        Variant::broken(
            CREATES_AGAIN,
            "If the reply to creating its ZooKeeper node is lost, the replica creates a second node, and then \
             waits behind its own first node.",
        ),
        Variant::broken(
            OLD_NODE,
            "After its ZooKeeper session has expired, a waiting replica keeps the queue position of its deleted \
             node, and starts work while another replica holds the lock.",
        ),
        Variant::broken(
            WATCHES_ALL,
            "All waiting replicas watch the lock's parent node: every release wakes all of them, a thundering \
             herd.",
        )
        .with_commands(&[(CommandName::Wait, WAIT_FOR_ANY)]),
    ],
    scope: LockScope::Schedule,
    has_lease: true,
    epochs: EpochSource::Own,
    lock_at: LockAt::ZooKeeperQueue,
    uses: &[Endpoint::ZooKeeper],
    transitions: transitions!(lease, "this replica's node has the lowest sequence number", "watch the preceding node"),
    commands: &[
        (CommandName::Begin, CONNECT),
        (CommandName::Ensure, ENSURE),
        (CommandName::Acquire, ACQUIRE),
        (CommandName::Look, LOOK),
        (CommandName::Wait, WAIT),
        (CommandName::Renew, RENEW),
        (CommandName::Release, CLOSE),
        (CommandName::Rollback, CLOSE),
        (CommandName::Publish, epochs::PUBLISH),
    ],
    short_commands: &[],
    listings: &[(
        None,
        &[
            (Anchor::Acquire, "var node = zk.lowestNode(JOB);"),
            (Anchor::Skip, "if (node == null) return;"),
            (Anchor::Work, "var total = sumInvoices();"),
            (Anchor::Check, "if (session.isAlive())"),
            (Anchor::Pay, "  bank.pay(total);"),
            (Anchor::Release, "session.close();"),
        ],
    )],
};
