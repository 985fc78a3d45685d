//! `pg-advisory`: a session-level advisory lock. Postgres keeps the lock in memory, and releases it when the connection
//! closes. Postgres closes the holder's connection if it is idle for three times `lease_ms`.

use super::recipe::transitions;
use super::{Anchor, EpochSource, LockAt, LockScope, StrategyInfo, Variant, epochs};
use crate::ids::{CommandName, Endpoint};

pub const POOLED: &str = "pooled";
pub const SHARED_SESSION: &str = "shared-session";
pub const KEEPS_CONNECTION: &str = "keeps-connection";
pub const LOCK_IN_WHERE: &str = "lock-in-where";
pub const SHORT_KEY: &str = "short-key";

/// Tries to take the lock, and returns a row on success. Sets the idle timeout only if it gets the lock. Otherwise
/// Postgres would close the connections of waiting replicas between slots.
pub const ACQUIRE: &str = "\
select set_config('idle_session_timeout', $2::text, false)
 where pg_try_advisory_lock(hashtextextended($1::text, 0))";
/// Releases the lock. Returns no row if this session did not hold it.
pub const RELEASE: &str = "\
select set_config('idle_session_timeout', '0', false)
 where pg_advisory_unlock(hashtextextended($1::text, 0))";
/// Checks that the connection is alive, which means that the session still holds the lock.
pub const CONFIRM: &str = "select 1";

pub const ACQUIRE_IN_WHERE: &str = "\
select set_config('idle_session_timeout', $2::text, false)
  from (select name from schedules
         where pg_try_advisory_lock(hashtextextended(name, 0))
         order by name <> $1::text limit 1) as chosen
 where name = $1::text";
pub const ACQUIRE_SHORT_KEY: &str = "\
select set_config('idle_session_timeout', $2::text, false)
 where pg_try_advisory_lock(hashtext($1::text) & 1)";
pub const RELEASE_SHORT_KEY: &str = "\
select set_config('idle_session_timeout', '0', false)
 where pg_advisory_unlock(hashtext($1::text) & 1)";

pub const INFO: StrategyInfo = StrategyInfo {
    name: "pg-advisory",
    text: "An advisory lock: Postgres locks a number in its memory, not a table row. The lock ends on an unlock, a \
           closed connection or a restart of Postgres, or when the session is idle for three times the lease.",
    variants: &[
        Variant::broken(
            POOLED,
            "The unlock is sent on a different pooled connection: Postgres returns false, and the lock stays \
             held.",
        ),
        Variant::broken(
            SHARED_SESSION,
            "A pooler runs the statements of all replicas in one Postgres session: a session may take its own \
             lock again, so every replica gets the lock.",
        ),
        Variant::broken(
            KEEPS_CONNECTION,
            "The connection is reused after a lock request timed out: the connection may hold the lock without \
             the replica knowing.",
        ),
        Variant::broken(
            LOCK_IN_WHERE,
            "The lock function is called in the WHERE clause of a query with LIMIT 1: it takes a lock for every \
             row that Postgres scans, not only for the row returned.",
        )
        .with_commands(&[(CommandName::Acquire, ACQUIRE_IN_WHERE)]),
        Variant::broken(
            SHORT_KEY,
            "The key is a short hash of the name, so unrelated jobs block each other. This variant uses a 1-bit \
             hash to force a collision. A 32-bit hash collides at tens of thousands of names.",
        )
        .with_commands(&[(CommandName::Acquire, ACQUIRE_SHORT_KEY), (CommandName::Release, RELEASE_SHORT_KEY)]),
    ],
    scope: LockScope::Schedule,
    has_lease: false,
    epochs: EpochSource::Minted,
    lock_at: LockAt::Advisory,
    uses: &[Endpoint::Postgres],
    transitions: transitions!(session, "the session has the lock", "another session has the lock"),
    commands: &[
        (CommandName::Acquire, ACQUIRE),
        (CommandName::Confirm, CONFIRM),
        (CommandName::Release, RELEASE),
        (CommandName::Mint, epochs::MINT),
        (CommandName::Publish, epochs::PUBLISH),
    ],
    short_commands: &[
        (CommandName::Acquire, "SELECT … WHERE pg_try_advisory_lock(hashtextextended($1, 0))"),
        (CommandName::Release, "SELECT … WHERE pg_advisory_unlock(hashtextextended($1, 0))"),
    ],
    listings: &[(
        None,
        &[
            (Anchor::Acquire, "var session = db.advisory(JOB);"),
            (Anchor::Skip, "if (session == null) return;"),
            (Anchor::Work, "var total = sumInvoices();"),
            (Anchor::Check, "if (session.isAlive())"),
            (Anchor::Pay, "  bank.pay(total);"),
            (Anchor::Release, "session.unlock(JOB);"),
        ],
    )],
};
