//! Reads locks that are rows in Postgres with an owner token and an expiry time. One statement reads the row, the
//! fencing token (epoch) and the database's clock, so that the database itself decides whether a lock has expired.

use std::time::Duration;

use domain::event::{Kind, Source};
use domain::ids::{AttemptId, Endpoint, LockName, Token};
use domain::machine::LockState;
use sqlx::{PgPool, Row};
use tokio::time::Instant;

use crate::clock;
use crate::run::log::Recorder;
use crate::run::state_watch::StateWatch;

/// How long after its expiry a lock is read again. The delay ensures that the database agrees that the lock has
/// expired.
pub(super) const EXPIRY_DELAY: Duration = Duration::from_micros(500);

/// Expiry times computed from a TTL are imprecise. Two that differ by at most this much count as equal.
const EXPIRY_TOLERANCE: Duration = Duration::from_millis(25);

/// Reads rows of the table `locks`.
pub(super) const READ_LOCKS_SQL: &str = "\
select known.name,
       held.token,
       held.owner,
       published.epoch,
       (extract(epoch from held.expires_at) * 1000000)::bigint as expires_us,
       floor(extract(epoch from held.expires_at - now.at) * 1000000)::bigint as ttl_us
  from unnest($1::text[]) as known(name)
 cross join (select clock_timestamp() as at offset 0) as now
  left join locks as held on held.name = known.name
  left join lock_epochs as published on published.name = known.name";

/// Reads the table `slot_claims`, in which a replica claims one firing of a job. A claim counts as a held lock until
/// its last heartbeat is older than the lease.
pub(super) const READ_CLAIMS_SQL: &str = "\
select known.name,
       held.picked_by as token,
       held.owner,
       published.epoch,
       (extract(epoch from held.dead_at) * 1000000)::bigint as expires_us,
       floor(extract(epoch from held.dead_at - now.at) * 1000000)::bigint as ttl_us
  from unnest($1::text[]) as known(name)
 cross join (select clock_timestamp() as at offset 0) as now
  left join (select *, heartbeat_at + lease_ms * interval '1 millisecond' as dead_at
               from slot_claims where state in ('claimed', 'sending')) as held on held.slot = known.name
  left join lock_epochs as published on published.name = known.name";

/// The state of one lock, as a store reported it.
pub(super) struct Reading {
    pub(super) lock: LockName,
    /// The store that keeps the lock. For a lock on several Redis nodes, this is the first node.
    pub(super) store: Endpoint,
    /// The read took place between `before_us` and `after_us`.
    pub(super) before_us: u64,
    pub(super) after_us: u64,
    pub(super) state: LockState,
    pub(super) token: Option<String>,
    pub(super) owner: Option<String>,
    pub(super) epoch: Option<i64>,
    /// The expiry time by the database's clock, in microseconds since the Unix epoch.
    pub(super) expires_us: Option<i64>,
    pub(super) ttl_us: Option<i64>,
    /// When the lock expires. The observer must read the lock again at that time.
    pub(super) expires: Option<Instant>,
}

/// Reads the locks from Postgres. `statement` is [`READ_LOCKS_SQL`] or [`READ_CLAIMS_SQL`].
pub(super) async fn read(
    pool: &PgPool,
    statement: &'static str,
    known_locks: &[LockName],
) -> Result<Vec<Reading>, sqlx::Error> {
    if known_locks.is_empty() {
        return Ok(Vec::new());
    }
    let mut connection = pool.acquire().await?;
    let before_us = clock::now_us();
    let started_at = Instant::now();
    let rows = sqlx::query(statement).bind(known_locks).fetch_all(&mut *connection).await?;
    let after_us = clock::now_us();
    rows.into_iter()
        .map(|row| {
            let token: Option<String> = row.try_get("token")?;
            let ttl_us: Option<i64> = row.try_get("ttl_us")?;
            let state = match (&token, ttl_us) {
                (Some(_), Some(ttl_us)) if ttl_us <= 0 => LockState::Expired,
                (Some(_), _) => LockState::Held,
                (None, _) => LockState::Free,
            };
            let expires = ttl_us.filter(|_| state == LockState::Held).and_then(|us| u64::try_from(us).ok());
            Ok(Reading {
                lock: row.try_get("name")?,
                store: Endpoint::Postgres,
                before_us,
                after_us,
                state,
                owner: row.try_get::<Option<String>, _>("owner")?.filter(|_| token.is_some()),
                token,
                epoch: row.try_get("epoch")?,
                expires_us: row.try_get("expires_us")?,
                ttl_us,
                expires: expires.map(|us| started_at + Duration::from_micros(us) + EXPIRY_DELAY),
            })
        })
        .collect()
}

impl Reading {
    /// Has the lock changed between two readings?
    pub(super) fn differs(&self, other: &Reading) -> bool {
        (self.state, &self.token, &self.owner, self.epoch) != (other.state, &other.token, &other.owner, other.epoch)
            || (other.state == LockState::Held && (self.expires_us != other.expires_us || self.has_expiry_moved(other)))
    }

    /// Whether the expiry time has changed. Redis reports only the remaining time, so small differences do not count.
    fn has_expiry_moved(&self, other: &Reading) -> bool {
        match (self.expires, other.expires) {
            (Some(before), Some(now)) if self.expires_us.is_none() => {
                let (early, late) = (before.min(now), before.max(now));
                late - early > EXPIRY_TOLERANCE
            }
            (before, now) => before.is_some() != now.is_some(),
        }
    }

    /// Appends the reading to the log.
    pub(super) fn record(&self, recorder: &Recorder, state_watch: &StateWatch) {
        let token = self.token.clone().map(Token);
        // Prefer the owner stored in the row. Otherwise look up which attempt was granted the token.
        let owner = self
            .owner
            .as_ref()
            .and_then(|owner| owner.parse::<AttemptId>().ok())
            .or_else(|| state_watch.read(|run| token.as_ref().and_then(|token| run.owners.get(token)).cloned()));
        let kind = Kind::StoreSays {
            lock: self.lock.clone(),
            state: self.state,
            owner,
            token,
            epoch: self.epoch.and_then(|epoch| u64::try_from(epoch).ok()),
            ttl_ms: self.ttl_us.filter(|_| self.token.is_some()).map(|us| us.div_euclid(1_000)),
        };
        recorder.record(self.before_us, Some(self.after_us), Source::Store(self.store), kind);
    }
}
