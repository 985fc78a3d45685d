//! `pg-lease`: a lease in a Postgres row. A single statement takes a free or expired lock and increments its epoch. The
//! database's clock measures the lease.

use super::{Anchor, Commands, EpochSource, LockAt, LockScope, StrategyInfo, Variant};
use crate::ids::{CommandName, Endpoint};

pub mod sql;

pub const REPLICA_CLOCK: &str = "replica-clock";
pub const ZONE_LESS: &str = "zone-less";
pub const NO_OWNER_CHECK: &str = "no-owner-check";
pub const HOST_TOKEN: &str = "host-token";
pub const TIMEOUT_AS_GRANTED: &str = "timeout-as-granted";
pub const LEADS_ON: &str = "leads-on";

pub const COMMANDS: Commands =
    &[(CommandName::Acquire, sql::ACQUIRE), (CommandName::Renew, sql::RENEW), (CommandName::Release, sql::RELEASE)];

pub const INFO: StrategyInfo = StrategyInfo {
    name: "pg-lease",
    text: "One row per lock. A replica inserts it, or takes it over once it has expired by the database's clock. The \
           fencing token goes up each time a replica gets the lock.",
    variants: &[
        Variant::broken(
            REPLICA_CLOCK,
            "The lease is compared with the replica's own clock: a replica whose clock is ahead takes a lock \
             that is still held.",
        )
        .with_commands(&[
            (CommandName::Acquire, sql::ACQUIRE_REPLICA),
            (CommandName::Renew, sql::RENEW_REPLICA),
            (CommandName::Release, sql::RELEASE_REPLICA),
        ]),
        Variant::broken(
            ZONE_LESS,
            "The lease's expiry is stored without a time zone: database sessions in other time zones read a \
             wrong time.",
        )
        .with_commands(&[
            (CommandName::Acquire, sql::ACQUIRE_ZONE_LESS),
            (CommandName::Renew, sql::RENEW_ZONE_LESS),
            (CommandName::Release, sql::RELEASE_ZONE_LESS),
        ]),
        Variant::broken(
            NO_OWNER_CHECK,
            "Renewal and release do not check the owner: a replica whose lease has expired releases or extends \
             another replica's lock.",
        )
        .with_commands(&[(CommandName::Renew, sql::RENEW_ANY), (CommandName::Release, sql::RELEASE_ANY)]),
        Variant::broken(
            HOST_TOKEN,
            "The token is the host name, and the lock is re-entrant for the same token: two processes on one \
             host both hold the lock.",
        )
        .with_commands(&[(CommandName::Acquire, sql::ACQUIRE_REENTRANT)]),
        Variant::broken(
            TIMEOUT_AS_GRANTED,
            "A lock request that gets no reply is treated as successful: the replica starts its work without \
             knowing whether it holds the lock.",
        ),
        Variant::broken(LEADS_ON, "The holder ignores failed renewals and does not stop at its deadline."),
        super::SYNC_STANDBY,
    ],
    scope: LockScope::Schedule,
    has_lease: true,
    epochs: EpochSource::Granted,
    lock_at: LockAt::LocksRow,
    uses: &[Endpoint::Postgres],
    transitions: super::lease::TRANSITIONS,
    commands: COMMANDS,
    short_commands: &[
        (
            CommandName::Acquire,
            "INSERT INTO locks … ($1, $2, …) ON CONFLICT … DO UPDATE … WHERE held.token IS NULL \
             OR held.expires_at <= clock_timestamp() …",
        ),
        (CommandName::Renew, "UPDATE locks SET expires_at = … + $3 … WHERE name = $1 AND token = $2 …"),
        (CommandName::Release, "UPDATE locks SET token = NULL, … WHERE name = $1 AND token = $2 …"),
        (CommandName::Release, "UPDATE locks SET token = NULL, … WHERE name = $1 AND … expires_at > …"),
    ],
    listings: &[
        (
            None,
            &[
                (Anchor::Acquire, "var lease = db.tryLock(JOB);"),
                (Anchor::Skip, "if (lease == null) return;"),
                (Anchor::Work, "var total = sumInvoices();"),
                (Anchor::Check, "if (lease.valid())"),
                (Anchor::Pay, "  bank.pay(total);"),
                (Anchor::Release, "lease.release();"),
            ],
        ),
        (
            Some(NO_OWNER_CHECK),
            &[
                (Anchor::Acquire, "var lease = db.tryLock(JOB);"),
                (Anchor::Skip, "if (lease == null) return;"),
                (Anchor::Work, "var total = sumInvoices();"),
                (Anchor::Check, "if (lease.valid())"),
                (Anchor::Pay, "  bank.pay(total);"),
                (Anchor::Release, "db.unlockAnyOwner(JOB);"),
            ],
        ),
    ],
};
