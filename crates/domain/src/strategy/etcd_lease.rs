//! `etcd-lease`: the lock of etcd's `concurrency` package. Each attempt takes a lease and puts a key of its own under
//! the lock's prefix. The key with the lowest revision holds the lock, and that revision is the epoch.

use super::recipe::transitions;
use super::{Anchor, EpochSource, LockAt, LockScope, StrategyInfo, Variant, epochs};
use crate::ids::{CommandName, Endpoint};

pub const OWN_KEY_UNCHECKED: &str = "own-key-unchecked";
pub const HOST_LEASE: &str = "host-lease";
pub const UNLOCK_BY_NAME: &str = "unlock-by-name";

pub const GRANT: &str = r#"lease/grant {"ID": "$1", "TTL": "$2"}"#;
/// Creates the replica's key under the lock's prefix, and reads the oldest key there. The range ends at `~`, which
/// sorts after every token.
pub const ACQUIRE: &str = r#"kv/txn {
"compare": [{"key": "/locks/$1/$2", "target": "CREATE", "create_revision": 0}],
"success": [{"request_put": {"key": "/locks/$1/$2", "value": "$2", "lease": "$3"}},
  {"request_range": {"key": "/locks/$1/", "range_end": "/locks/$1/~",
    "sort_target": "CREATE", "sort_order": "ASCEND", "limit": 1}}]}"#;
/// Reads the oldest key under the lock's prefix, but only if the replica's own key still exists.
pub const LOOK: &str = r#"kv/txn {
"compare": [{"key": "/locks/$1/$2", "target": "CREATE", "result": "GREATER", "create_revision": 0}],
"success": [{"request_range": {"key": "/locks/$1/", "range_end": "/locks/$1/~",
  "sort_target": "CREATE", "sort_order": "ASCEND", "limit": 1}}]}"#;
pub const RENEW: &str = r#"lease/keepalive {"ID": "$1"}"#;
/// Revokes the lease, which deletes its key. If a delayed `acquire` with this lease arrives later, etcd rejects it.
pub const REVOKE: &str = r#"lease/revoke {"ID": "$1"}"#;

pub const LOOK_UNCHECKED: &str = r#"kv/range {"key": "/locks/$1/", "range_end": "/locks/$1/~",
  "sort_target": "CREATE", "sort_order": "ASCEND", "limit": 1}"#;
pub const DELETE_ALL: &str = r#"kv/deleterange {"key": "/locks/$1/", "range_end": "/locks/$1/~"}"#;

pub const INFO: StrategyInfo = StrategyInfo {
    name: "etcd-lease",
    text: "Each replica creates a key in etcd, bound to a lease. The key with the lowest revision holds the lock, and \
           disappears when its lease is revoked or expires.",
    variants: &[
        Variant::broken(
            OWN_KEY_UNCHECKED,
            "A waiter assumes that it holds the lock once all older keys are gone, even if its own lease has \
             expired.",
        )
        .with_commands(&[(CommandName::Look, LOOK_UNCHECKED)]),
        Variant::broken(
            HOST_LEASE,
            "The lease and the key are named after the host: two processes on one host share the key, and both \
             hold the lock.",
        ),
        Variant::broken(
            UNLOCK_BY_NAME,
            "A replica releases the lock by deleting all of the lock's keys instead of revoking its lease, so a \
             late release deletes the next holder's key.",
        )
        .with_commands(&[(CommandName::Release, DELETE_ALL)]),
    ],
    scope: LockScope::Schedule,
    has_lease: true,
    epochs: EpochSource::Own,
    lock_at: LockAt::EtcdQueue,
    uses: &[Endpoint::Etcd],
    transitions: transitions!(lease, "its key is the oldest", "an older key exists"),
    commands: &[
        (CommandName::Begin, GRANT),
        (CommandName::Acquire, ACQUIRE),
        (CommandName::Look, LOOK),
        (CommandName::Renew, RENEW),
        (CommandName::Release, REVOKE),
        (CommandName::Rollback, REVOKE),
        (CommandName::Publish, epochs::PUBLISH),
    ],
    short_commands: &[],
    listings: &[(
        None,
        &[
            (Anchor::Acquire, "var lock = etcd.lock(JOB);"),
            (Anchor::Skip, "if (lock == null) return;"),
            (Anchor::Work, "var total = sumInvoices();"),
            (Anchor::Check, "if (lease.valid())"),
            (Anchor::Pay, "  bank.pay(total);"),
            (Anchor::Release, "lease.revoke();"),
        ],
    )],
};
