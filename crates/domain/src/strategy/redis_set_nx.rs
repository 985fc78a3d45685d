//! `redis-set-nx`: a lease in one key on one Redis node. `SET NX PX` with a random token takes the lock. Lua scripts
//! check the token before they renew or release the lock. The node's clock decides when the lease expires.
//!
//! A failover, a restart or a clock jump of the node can lose the key, and the lock with it.

use super::{Anchor, Commands, EpochSource, LockAt, LockScope, StrategyInfo, Variant, epochs, redis_keys};
use crate::ids::{CommandName, Endpoint};

pub const WAIT_1: &str = "wait-1";
pub const PLAIN_DEL: &str = "plain-del";
pub const LOOK_THEN_TAKE: &str = "look-then-take";
pub const SETNX_EXPIRE: &str = "setnx-expire";
pub const WHOLE_SECONDS: &str = "whole-seconds";
pub const NO_EVAL: &str = "no-eval";
pub const HOST_TOKEN: &str = "host-token";
pub const INSISTS: &str = "insists";
pub const LATE_COUNT: &str = "late-count";
pub const ANY_POLICY: &str = "any-policy";
pub const NO_JITTER: &str = "no-jitter";
pub const LEADS_ON: &str = "leads-on";
pub const LEAKS_CANCELLED: &str = "leaks-cancelled";
pub const TWO_KEYS: &str = "two-keys";

pub const COMMANDS: Commands = &[
    (CommandName::Acquire, redis_keys::SET),
    (CommandName::Renew, redis_keys::EXTEND_OWN),
    (CommandName::Release, redis_keys::DELETE_OWN),
    (CommandName::Mint, epochs::MINT_AND_READ),
    (CommandName::Publish, epochs::PUBLISH_IF_UNCHANGED),
];

const fn broken(name: &'static str, text: &'static str, commands: Commands) -> Variant {
    Variant { name, text, broken: true, commands }
}

pub const INFO: StrategyInfo = StrategyInfo {
    name: "redis-set-nx",
    text: "The lock is one key on one Redis node, set by SET NX PX with a random token. A replica deletes or extends \
           the key only if the token still matches.",
    variants: &[
        Variant {
            name: WAIT_1,
            text: "A replica holds the lock only once Redis has replicated the key (WAIT 1). If that fails, it \
                   releases the lock.",
            broken: false,
            commands: &[(CommandName::Confirm, redis_keys::WAIT)],
        },
        broken(
            PLAIN_DEL,
            "The release is a plain DEL: a replica whose lease has expired releases another replica's lock.",
            &[(CommandName::Release, redis_keys::DELETE)],
        ),
        broken(
            LOOK_THEN_TAKE,
            "One command checks whether the key exists, and a second one sets it unconditionally: another replica \
             that checks between the two commands also gets the lock.",
            &[(CommandName::Look, redis_keys::LOOK), (CommandName::Acquire, redis_keys::OVERWRITE)],
        ),
        broken(
            SETNX_EXPIRE,
            "SETNX creates the key, and a second command sets its expiry: a replica that dies in between leaves a lock \
             that never expires.",
            &[(CommandName::Acquire, redis_keys::SET_WITHOUT_EXPIRY), (CommandName::Expire, redis_keys::EXPIRE)],
        ),
        broken(
            WHOLE_SECONDS,
            "The lease is rounded down to whole seconds: half a second becomes zero, which Redis refuses.",
            &[(CommandName::Acquire, redis_keys::SET_SECONDS)],
        ),
        broken(
            NO_EVAL,
            "Scripts are called by their hash only: after a node has lost its script cache, the lock cannot be \
             released.",
            &[],
        ),
        broken(
            HOST_TOKEN,
            "The token is the host name, and the lock is re-entrant for the same token: two processes on one host \
             both hold the lock.",
            &[(CommandName::Acquire, redis_keys::SET_OR_SAME)],
        ),
        broken(
            INSISTS,
            "If a release fails because the replica no longer owns the lock, the replica retries it for ever.",
            &[],
        ),
        broken(
            LATE_COUNT,
            "The lease is counted from the reply instead of from the request: a replica starts its work after the \
             lock has expired.",
            &[],
        ),
        broken(
            ANY_POLICY,
            "The lock is stored on a node that may evict keys, so it can disappear while a replica still holds it.",
            &[],
        ),
        broken(NO_JITTER, "All waiting replicas retry at the same moment: a thundering herd.", &[]),
        broken(LEADS_ON, "The holder ignores failed renewals and does not stop at its deadline.", &[]),
        broken(
            LEAKS_CANCELLED,
            "A cancelled attempt does not release the lock, which stays taken until it expires.",
            &[],
        ),
        broken(
            TWO_KEYS,
            "The release script also writes a second key to wake waiting replicas: Redis Cluster refuses the script \
             because the keys are in different hash slots, and the lock stays taken until it expires.",
            &[(CommandName::Release, redis_keys::DELETE_OWN_AND_SIGNAL)],
        ),
    ],
    scope: LockScope::Schedule,
    has_lease: true,
    epochs: EpochSource::Minted,
    lock_at: LockAt::Keys { nodes: 1, quorum: 1 },
    uses: &[Endpoint::Redis(1)],
    transitions: super::lease::MINTING_TRANSITIONS,
    commands: COMMANDS,
    short_commands: &[],
    listings: &[
        (
            None,
            &[
                (Anchor::Acquire, "var lock = setNx(JOB, me, TTL);"),
                (Anchor::Skip, "if (lock == null) return;"),
                (Anchor::Work, "var total = sumInvoices();"),
                (Anchor::Check, "if (lock.valid())"),
                (Anchor::Pay, "  bank.pay(total);"),
                (Anchor::Release, "deleteIfMine(JOB, me);"),
            ],
        ),
        (
            Some(LOOK_THEN_TAKE),
            &[
                (Anchor::Look, "var holder = redis.get(JOB);"),
                (Anchor::Skip, "if (holder != null) return;"),
                (Anchor::Acquire, "redis.set(JOB, me, TTL);"),
                (Anchor::Work, "var total = sumInvoices();"),
                (Anchor::Pay, "bank.pay(total);"),
                (Anchor::Release, "deleteIfMine(JOB, me);"),
            ],
        ),
        (
            Some(PLAIN_DEL),
            &[
                (Anchor::Acquire, "var lock = setNx(JOB, me, TTL);"),
                (Anchor::Skip, "if (lock == null) return;"),
                (Anchor::Work, "var total = sumInvoices();"),
                (Anchor::Check, "if (lock.valid())"),
                (Anchor::Pay, "  bank.pay(total);"),
                (Anchor::Release, "redis.del(JOB);"),
            ],
        ),
        (
            Some(LEADS_ON),
            &[
                (Anchor::Acquire, "var lock = setNx(JOB, me, TTL);"),
                (Anchor::Skip, "if (lock == null) return;"),
                (Anchor::Work, "var total = sumInvoices();"),
                (Anchor::Pay, "bank.pay(total);"),
                (Anchor::Release, "deleteIfMine(JOB, me);"),
            ],
        ),
    ],
};
