//! Observes Postgres row locks. No column names the holder of such a lock: the holder is the open transaction in the
//! row's `xmax`. Postgres sends no notification when a disconnect ends a transaction, so held locks are polled.

use std::time::Duration;

use domain::ids::{Endpoint, LockName};
use domain::machine::LockState;
use sqlx::{PgPool, Row};
use tokio::time::Instant;

use super::locks_read::Reading;
use crate::clock;
use crate::protocol::session::SessionName;
use crate::run::state::RunState;
use crate::run::state_watch::StateWatch;

/// How often a held lock is read.
const POLL_INTERVAL: Duration = Duration::from_millis(25);

pub(super) const READ_ROW_LOCKS_SQL: &str = "\
select known.name,
       session.application_name as session,
       published.epoch
  from unnest($1::text[]) as known(name)
  left join row_locks as locked on locked.name = known.name
  left join pg_locks as held
         on held.locktype = 'transactionid' and held.mode = 'ExclusiveLock' and held.granted
        and held.transactionid = locked.xmax
  left join pg_stat_activity as session on session.pid = held.pid
  left join lock_epochs as published on published.name = known.name";

pub(super) const READ_JOB_LOCKS_SQL: &str = "\
select known.name, session.application_name as session, published.epoch
  from unnest($1::text[]) as known(name)
  left join slot_jobs as locked on locked.slot = known.name and locked.state = 'due'
  left join pg_locks as held
    on held.locktype = 'transactionid' and held.mode = 'ExclusiveLock' and held.granted
   and held.transactionid = locked.xmax
  left join pg_stat_activity as session on session.pid = held.pid
  left join lock_epochs as published on published.name = known.name";

/// Reads advisory locks from `pg_locks`, which splits each 64-bit key into `classid` and `objid`.
pub(super) const READ_ADVISORY_LOCKS_SQL: &str = "\
select known.name, session.application_name as session, published.epoch
  from unnest($1::text[]) as known(name)
  left join pg_locks as held
    on held.locktype = 'advisory' and held.objsubid = 1 and held.granted
   and held.database = (select oid from pg_database where datname = current_database())
   and ((held.classid::bigint << 32) | held.objid::bigint) = hashtextextended(known.name, 0)
  left join pg_stat_activity as session on session.pid = held.pid
  left join lock_epochs as published on published.name = known.name";

/// Reads the holders of the given row locks or advisory locks by running `statement`. Also returns the time of the
/// next poll, if one is needed.
pub(super) async fn read(
    pool: &PgPool,
    statement: &'static str,
    known_locks: &[LockName],
    state_watch: &StateWatch,
) -> Result<(Vec<Reading>, Option<Instant>), sqlx::Error> {
    if known_locks.is_empty() {
        return Ok((Vec::new(), None));
    }
    let mut connection = pool.acquire().await?;
    let before_us = clock::now_us();
    let rows = sqlx::query(statement).bind(known_locks).fetch_all(&mut *connection).await?;
    let after_us = clock::now_us();
    let mut readings = Vec::new();
    for row in rows {
        let lock: LockName = row.try_get("name")?;
        let session: Option<String> = row.try_get("session")?;
        let owner =
            session.as_deref().and_then(|session| state_watch.read(|run| attempt_of_session(run, &lock, session)));
        readings.push(Reading {
            lock,
            store: Endpoint::Postgres,
            before_us,
            after_us,
            state: if session.is_some() { LockState::Held } else { LockState::Free },
            token: None,
            owner,
            epoch: row.try_get("epoch")?,
            expires_us: None,
            ttl_us: None,
            expires: None,
        });
    }
    let is_any_held = readings.iter().any(|reading| reading.state == LockState::Held);
    let may_change = is_any_held || state_watch.read(RunState::has_attempts);
    Ok((readings, may_change.then(|| Instant::now() + POLL_INTERVAL)))
}

/// Maps a Postgres session to its replica, and returns that replica's unfinished attempt for `lock`.
fn attempt_of_session(run: &RunState, lock: &LockName, session: &str) -> Option<String> {
    let session: SessionName = session.parse().ok()?;
    let replica = run.replicas.get(&session.replica).filter(|replica| replica.incarnation == session.incarnation)?;
    let mut attempts = replica.attempts.iter().filter(|(_, attempt)| attempt.progress.lock.as_ref() == Some(lock));
    attempts.find(|(_, attempt)| attempt.progress.finished.is_none()).map(|(attempt, _)| attempt.to_string())
}
