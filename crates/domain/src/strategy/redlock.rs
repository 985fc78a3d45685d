//! `redlock`: the same key on five independent Redis nodes. The replica asks all of them at once, each with a short
//! timeout. It holds the lock if three nodes granted it and the lease has time left, after subtracting the duration of
//! the requests and the possible drift of the nodes' clocks. Otherwise it releases the key on every node.

use super::{Anchor, Commands, EpochSource, LockAt, LockScope, StrategyInfo, Variant, epochs, redis_keys};
use crate::ids::{CommandName, Endpoint};

pub const DELAYED_RESTART: &str = "delayed-restart";
pub const ELAPSED_UNCHECKED: &str = "elapsed-unchecked";
pub const LEAKS_ON_FAILURE: &str = "leaks-on-failure";
pub const ALL_NODES_NEEDED: &str = "all-nodes-needed";
pub const PLAIN_DEL: &str = "plain-del";

pub const NODES: [Endpoint; 5] =
    [Endpoint::Redis(1), Endpoint::Redis(2), Endpoint::Redis(3), Endpoint::Redis(4), Endpoint::Redis(5)];
pub const QUORUM: u8 = 3;

pub const COMMANDS: Commands = &[
    (CommandName::Acquire, redis_keys::SET),
    (CommandName::Renew, redis_keys::EXTEND_OWN),
    (CommandName::Release, redis_keys::DELETE_OWN),
    (CommandName::Mint, epochs::MINT_AND_READ),
    (CommandName::Publish, epochs::PUBLISH_IF_UNCHANGED),
];

pub const INFO: StrategyInfo = StrategyInfo {
    name: "redlock",
    text: "The lock is the same key on five Redis nodes. A replica holds the lock if three nodes granted it and enough \
           of the lease is left.",
    variants: &[
        Variant {
            name: DELAYED_RESTART,
            text: "After a restart, a Redis node stays offline for longer than the lease. Any lock that the node has \
                   forgotten expires before the node can grant it again.",
            broken: false,
            commands: &[],
        },
        Variant::broken(
            ELAPSED_UNCHECKED,
            "The time spent acquiring the lock is not subtracted from the lease: a replica starts its work \
             after the lock has expired.",
        ),
        Variant::broken(
            LEAKS_ON_FAILURE,
            "A replica that misses the quorum does not release the keys that it got: they block every replica \
             until they expire.",
        ),
        Variant::broken(ALL_NODES_NEEDED, "All five nodes must grant the lock: one dead node stops every replica."),
        Variant::broken(
            PLAIN_DEL,
            "The release is a plain DEL: a replica whose lease has expired releases another replica's lock.",
        )
        .with_commands(&[(CommandName::Release, redis_keys::DELETE)]),
    ],
    scope: LockScope::Schedule,
    has_lease: true,
    epochs: EpochSource::Minted,
    lock_at: LockAt::Keys { nodes: NODES.len() as u8, quorum: QUORUM },
    uses: &NODES,
    transitions: super::lease::MINTING_TRANSITIONS,
    commands: COMMANDS,
    short_commands: &[],
    listings: &[(
        None,
        &[
            (Anchor::Acquire, "var lock = redlock.lock(JOB);"),
            (Anchor::Skip, "if (lock == null) return;"),
            (Anchor::Work, "var total = sumInvoices();"),
            (Anchor::Check, "if (lock.valid())"),
            (Anchor::Pay, "  bank.pay(total);"),
            (Anchor::Release, "lock.release();"),
        ],
    )],
};
