//! `k8s-lease`: the leader election of client-go, with one Lease object per schedule. The replicas send etcd the
//! transaction that the Kubernetes API server would send for them.
//!
//! etcd never expires the Lease. A candidate takes it over after seeing it unchanged for a full lease duration. The
//! leader keeps the Lease between slots, and stops working if its last write is older than two thirds of that duration.

use super::recipe::transitions;
use super::{Anchor, EpochSource, LockAt, LockScope, StrategyInfo, Variant, epochs};
use crate::ids::{CommandName, Endpoint};

pub const TRUSTS_TIMES: &str = "trusts-times";
pub const HOST_IDENTITY: &str = "host-identity";
pub const WHOLE_SECONDS: &str = "whole-seconds";
pub const RELEASES_FIRST: &str = "releases-first";

/// The prefix of the Lease objects in etcd.
pub const LEASES: &str = "/registry/leases/aegis/";

pub const LOOK: &str = r#"kv/range {"key": "/registry/leases/aegis/$1"}"#;
/// Compare-and-swap: writes the Lease if its revision is unchanged, and otherwise returns the current Lease. An
/// expected revision of 0 creates the Lease.
pub const WRITE: &str = r#"kv/txn {
"compare": [{"key": "/registry/leases/aegis/$1", "target": "MOD", "mod_revision": "$2"}],
"success": [{"request_put": {"key": "/registry/leases/aegis/$1", "value": "$3"}}],
"failure": [{"request_range": {"key": "/registry/leases/aegis/$1"}}]}"#;

pub const INFO: StrategyInfo = StrategyInfo {
    name: "k8s-lease",
    text: "Leader election as in Kubernetes: the leader renews a Lease object in etcd and runs every tick. Another \
           replica takes over when the Lease has not changed for a full lease duration.",
    variants: &[
        Variant::broken(
            TRUSTS_TIMES,
            "A candidate compares the Lease's renewTime with its own clock: if that clock is ahead, it takes \
             over from a leader that is still running.",
        ),
        Variant::broken(
            HOST_IDENTITY,
            "Candidates identify themselves by host name, so two processes on one host both act as the leader.",
        ),
        Variant::broken(
            WHOLE_SECONDS,
            "The lease duration is rounded down to whole seconds: 0.9 s becomes 0, and every candidate takes \
             over at once.",
        ),
        Variant::broken(RELEASES_FIRST, "A cancelled leader gives up the Lease before its work has stopped."),
    ],
    scope: LockScope::Schedule,
    has_lease: true,
    epochs: EpochSource::Own,
    lock_at: LockAt::LeaseObject,
    uses: &[Endpoint::Etcd],
    transitions: transitions!(
        "it is the leader",
        "another replica leads",
        ("acquiring", "not the leader, no answer, or attempt cancelled", "idle"),
        ("waiting", "cancelled", "idle"),
        ("publishing", "publishing the epoch failed, or attempt cancelled", "idle"),
        ("entering", "grant expired, or attempt cancelled", "idle"),
        ("leaving", "left, and keeps the Lease", "idle"),
        ("leaving", "left while a renewal is pending", "releasing"),
        ("leaving", "left before the sink answered", "settling")
    ),
    commands: &[
        (CommandName::Look, LOOK),
        (CommandName::Acquire, WRITE),
        (CommandName::Renew, WRITE),
        (CommandName::Release, WRITE),
        (CommandName::Publish, epochs::PUBLISH),
    ],
    short_commands: &[],
    listings: &[(
        None,
        &[
            (Anchor::Look, "var lease = leases.get(NAME);"),
            (Anchor::Acquire, "if (!lead(lease)) return;"),
            (Anchor::Work, "var total = sumInvoices();"),
            (Anchor::Check, "if (isLeader())"),
            (Anchor::Pay, "  bank.pay(total);"),
            (Anchor::Release, "// and keeps renewing the lease"),
        ],
    )],
};
