//! `pg-row-lock`: a row locked with `FOR UPDATE` in a transaction that stays open during the work. The row
//! itself never changes. The lock ends with its transaction: by a commit, a closed connection or a restart of Postgres.
//!
//! The lock has an idle timeout instead of a lease. Postgres cannot tell that a holder is cut off, so it aborts a
//! transaction that is idle for [`IDLE_LIMIT_LEASES`] times `lease_ms`. The replica stops trusting its lock by then. A
//! holder that is paused for longer loses the lock, just as it would lose a lease.

use super::{Anchor, Commands, EpochSource, LockAt, LockScope, StrategyInfo, Variant};
use crate::ids::{CommandName, Endpoint};

pub mod sql;

/// How long a transaction may be idle before Postgres ends it, as a multiple of the lease.
pub const IDLE_LIMIT_LEASES: u64 = 3;

/// Returns the idle-transaction timeout: [`IDLE_LIMIT_LEASES`] times `lease_ms`, capped at the maximum that Postgres
/// accepts.
pub fn idle_limit_ms(lease_ms: u64) -> u64 {
    lease_ms.saturating_mul(IDLE_LIMIT_LEASES).min(i32::MAX as u64)
}

pub const NO_ROW: &str = "no-row";
pub const REPEATABLE_READ: &str = "repeatable-read";
pub const NO_BOUND: &str = "no-bound";
pub const UNHANDLED_ERROR: &str = "unhandled-error";

pub const COMMANDS: Commands = &[
    (CommandName::Mint, super::epochs::MINT),
    (CommandName::Ensure, sql::ENSURE),
    (CommandName::Begin, sql::BEGIN),
    (CommandName::Acquire, sql::ACQUIRE),
    (CommandName::Confirm, sql::CONFIRM),
    (CommandName::Publish, super::epochs::PUBLISH),
    (CommandName::Release, sql::COMMIT),
    (CommandName::Rollback, sql::ROLLBACK),
];

pub const INFO: StrategyInfo = StrategyInfo {
    name: "pg-row-lock",
    text: "A row locked FOR UPDATE in a transaction that stays open during the work. The lock ends with the \
           transaction: on a commit, a closed connection or a restart of Postgres, or when the transaction is idle for \
           three times the lease.",
    variants: &[
        Variant::broken(
            NO_ROW,
            "The row is never created, and the number of locked rows is not checked: FOR UPDATE finds nothing \
             to lock, and both replicas enter.",
        ),
        Variant::broken(
            REPEATABLE_READ,
            "The lock is taken in a REPEATABLE READ transaction: a replica that waited for it does not see what \
             the last holder wrote.",
        )
        .with_commands(&[(CommandName::Begin, sql::BEGIN_REPEATABLE)]),
        Variant::broken(
            NO_BOUND,
            "Idle transactions have no timeout: a holder that is cut off from Postgres keeps the lock for hours.",
        ),
        Variant::broken(
            UNHANDLED_ERROR,
            "Postgres returns an error when another replica gets the lock first. That error is not handled and \
             stops the scheduler: no later tick runs.",
        ),
    ],
    scope: LockScope::Schedule,
    has_lease: false,
    epochs: EpochSource::Minted,
    lock_at: LockAt::RowLock,
    uses: &[Endpoint::Postgres],
    transitions: &[
        ("idle", "slot due", "ensuring"),
        ("idle", "slot due, the row exists", "beginning"),
        ("idle", "slot due; the guard needs an epoch", "minting"),
        ("minting", "an epoch was drawn", "ensuring"),
        ("minting", "got an epoch, and the lock's row exists", "beginning"),
        ("minting", "no epoch, or attempt cancelled", "idle"),
        ("ensuring", "the row exists", "beginning"),
        ("ensuring", "row not confirmed, or attempt cancelled", "idle"),
        ("beginning", "the transaction is open", "acquiring"),
        ("beginning", "open, but cancelled", "rolling back"),
        ("beginning", "no answer, or not sent", "idle"),
        ("acquiring", "the row is locked", "entering"),
        ("acquiring", "row locked; the guard needs an epoch", "publishing"),
        ("acquiring", "locked after a wait: confirm it", "confirming"),
        ("acquiring", "row lock not acquired in time", "rolling back"),
        ("acquiring", "no answer, session lost, or attempt cancelled", "idle"),
        ("confirming", "still locked", "entering"),
        ("confirming", "lock confirmed; the guard needs an epoch", "publishing"),
        ("confirming", "lock unconfirmed, or attempt cancelled", "rolling back"),
        ("confirming", "session lost", "idle"),
        ("publishing", "epoch published", "entering"),
        ("publishing", "publishing the epoch failed, or attempt cancelled", "rolling back"),
        ("publishing", "session lost", "idle"),
        ("rolling back", "rolled back, or no answer: try again later", "waiting"),
        ("rolling back", "rolled back, or no answer", "idle"),
        ("waiting", "time to try again", "ensuring"),
        ("waiting", "time to try again; the lock's row exists", "beginning"),
        ("waiting", "time to try again, with a new epoch", "minting"),
        ("waiting", "cancelled", "idle"),
        ("entering", "entered", "working"),
        ("entering", "entered, though cancelled or lost", "stopping"),
        ("entering", "idle limit reached, or attempt cancelled", "releasing"),
        ("entering", "did not enter, and the connection is lost", "idle"),
        ("working", "work done", "effecting"),
        ("working", "idle limit reached, session lost, or attempt cancelled", "stopping"),
        ("working", "handler failed", "leaving"),
        ("stopping", "handler stopped", "leaving"),
        ("effecting", "effect sent", "effect sent"),
        ("effecting", "idle limit reached, or attempt cancelled", "leaving"),
        ("effect sent", "effect answered, lock may be lost, or attempt cancelled", "leaving"),
        ("leaving", "left", "releasing"),
        ("leaving", "left; connection already lost", "idle"),
        ("leaving", "left before Postgres confirmed the write", "settling"),
        ("settling", "effect answered", "idle"),
        ("settling", "effect answered: end the transaction", "releasing"),
        ("releasing", "transaction ended, or no answer", "idle"),
        ("releasing", "finished before the sink answered", "settling"),
    ],
    commands: COMMANDS,
    short_commands: &[
        (CommandName::Acquire, "SELECT name FROM row_locks WHERE name = $1 FOR UPDATE NOWAIT"),
        (CommandName::Acquire, "SELECT name FROM row_locks WHERE name = $1 FOR UPDATE"),
    ],
    listings: &[
        (
            None,
            &[
                (Anchor::Acquire, "var tx = db.forUpdate(JOB);"),
                (Anchor::Skip, "if (tx == null) return;"),
                (Anchor::Work, "var total = sumInvoices();"),
                (Anchor::Check, "if (tx.isAlive())"),
                (Anchor::Pay, "  bank.pay(total);"),
                (Anchor::Release, "tx.commit();"),
            ],
        ),
        (
            Some(NO_BOUND),
            &[
                (Anchor::Acquire, "var tx = db.forUpdate(JOB);"),
                (Anchor::Skip, "if (tx == null) return;"),
                (Anchor::Work, "var total = sumInvoices();"),
                (Anchor::Check, "if (tx.isAlive())"),
                (Anchor::Pay, "  bank.pay(total);"),
                (Anchor::Release, "tx.commit();"),
            ],
        ),
    ],
};
