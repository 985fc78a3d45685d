//! Reads the locks in etcd and ZooKeeper and the job queue in Redis, and reports the waiting replicas or queued slots.
//! Held locks are polled.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use domain::event::{Kind, Param, Source, WAITING};
use domain::ids::{Endpoint, LockName, Token};
use domain::judge::Job;
use domain::machine::LockState;
use domain::strategy::k8s_lease::LEASES;
use domain::strategy::{LockAt, redis_queue};
use redis::aio::MultiplexedConnection;
use sqlx::PgPool;
use strategies::k8s_lease::LeaseObject;
use tokio::time::Instant;

use super::locks_read::Reading;
use crate::arena::Arena;
use crate::clock::now_us;
use crate::protocol::skipped_time::SkippedTime;
use crate::run::log::Recorder;
use crate::run::state_watch::StateWatch;
use crate::stores::coordinators::admin::Admin;

const POLL_INTERVAL: Duration = Duration::from_millis(40);
const SECOND_US: i64 = 1_000_000;
/// Two expiry times of a lease count as equal if they differ by less than this.
const EXPIRY_TOLERANCE_US: i64 = 50_000;

/// A Lua script that returns the queue and, for each busy worker, its slot, its token and its heartbeat's TTL.
const READ_QUEUE_SCRIPT: &str = "\
local busy = {}
for _, worker in ipairs(redis.call('ZRANGE', KEYS[1] .. 'workers', 0, -1)) do
  local slot = redis.call('LINDEX', KEYS[1] .. 'working:' .. worker, 0)
  if slot then table.insert(busy, {slot, worker, redis.call('PTTL', KEYS[1] .. 'alive:' .. worker)}) end
end
return {redis.call('LRANGE', KEYS[1] .. 'queue', -50, -1), busy}";

pub(super) struct QueueReader {
    arena: Arc<Arena>,
    pool: PgPool,
    recorder: Recorder,
    admin: Option<Admin>,
    redis: Option<MultiplexedConnection>,
    holders: BTreeMap<LockName, ObservedHolder>,
    waiting: BTreeMap<String, Vec<String>>,
    epochs: BTreeMap<LockName, i64>,
}

/// The latest holder of a lock.
#[derive(Clone, Default)]
struct ObservedHolder {
    state: LockState,
    token: Option<String>,
    /// The holder's attempt, if the store records it.
    attempt: Option<String>,
    /// When the lease ends, on the monotonic clock.
    lease_end_us: Option<i64>,
    /// When the observer first saw that the holder's etcd key or ZooKeeper node was gone.
    gone_us: Option<u64>,
    /// The latest revision of a Kubernetes Lease.
    revision: i64,
    /// When the observer first saw that revision, in microseconds on the replicas' lease clock.
    revision_seen_us: i64,
}

impl QueueReader {
    pub(super) fn new(arena: Arc<Arena>, pool: PgPool, recorder: Recorder) -> QueueReader {
        let (holders, waiting, epochs) = Default::default();
        QueueReader { arena, pool, recorder, admin: None, redis: None, holders, waiting, epochs }
    }

    /// Clears the known holders and waiters, and drops the etcd or ZooKeeper client. Call this after a strategy change.
    pub(super) fn forget(&mut self) {
        self.admin = None;
        self.holders.clear();
        self.waiting.clear();
    }

    /// Reads the state of the given locks. Also returns the time of the next poll, if one is needed.
    pub(super) async fn read(
        &mut self,
        lock_at: LockAt,
        known_locks: &[LockName],
        watch: &StateWatch,
    ) -> io::Result<(Vec<Reading>, Option<Instant>)> {
        let store = match lock_at {
            LockAt::Queue => Endpoint::Redis(1),
            LockAt::ZooKeeperQueue => Endpoint::ZooKeeper,
            _ => Endpoint::Etcd,
        };
        if !watch.read(|run| run.store_runs(store)) {
            return Err(io::ErrorKind::NotConnected.into());
        }
        // Refresh the fencing tokens (epochs) from Postgres. If Postgres is down, keep the last known values.
        if watch.read(|run| run.has_epochs && run.store_runs(Endpoint::Postgres))
            && let Ok(rows) =
                sqlx::query_as::<_, (String, i64)>("select name, epoch from lock_epochs").fetch_all(&self.pool).await
        {
            self.epochs = rows.into_iter().collect();
        }
        let before_us = now_us();
        let schedules: BTreeSet<&str> = known_locks.iter().map(|lock| Job::of_lock(lock).schedule).collect();
        for schedule in schedules {
            // Retry once, because the existing connection is dead if the store has restarted.
            let waiting = match self.read_schedule(lock_at, store, schedule, watch).await {
                Ok(waiting) => waiting,
                Err(_) => self.read_schedule(lock_at, store, schedule, watch).await?,
            };
            if self.waiting.insert(schedule.to_owned(), waiting.clone()).as_ref() != Some(&waiting) {
                let row = Some([(WAITING.to_owned(), waiting.into())].into());
                let kind = Kind::Row { table: WAITING.to_owned(), key: schedule.to_owned(), row };
                self.recorder.record(before_us, Some(now_us()), Source::Store(store), kind);
            }
        }
        let after_us = now_us();
        let reading = |lock: &LockName| {
            let holder = self.holders.get(lock).filter(|holder| holder.state != LockState::Free);
            let ObservedHolder { state, token, attempt, lease_end_us, .. } = holder.cloned().unwrap_or_default();
            let owner = attempt.or_else(|| watch.read(|run| Some(run.owners.get(&Token(token.clone()?))?.to_string())));
            let epoch = self.epochs.get(lock).copied();
            let ttl_us = lease_end_us.map(|end_us| (end_us - before_us as i64).max(0));
            Reading {
                lock: lock.clone(),
                store,
                before_us,
                after_us,
                state,
                token,
                owner,
                epoch,
                expires_us: lease_end_us,
                ttl_us,
                expires: None,
            }
        };
        let is_held = self.holders.values().any(|holder| holder.state == LockState::Held);
        let may_change = is_held || watch.read(|run| run.has_attempts());
        Ok((known_locks.iter().map(reading).collect(), may_change.then(|| Instant::now() + POLL_INTERVAL)))
    }

    /// Updates the holders of a schedule's locks, and returns the waiting replicas or queued slots. After an error, the
    /// connection is dropped, so that the next call reconnects.
    async fn read_schedule(
        &mut self,
        lock_at: LockAt,
        store: Endpoint,
        schedule: &str,
        watch: &StateWatch,
    ) -> io::Result<Vec<String>> {
        if lock_at == LockAt::Queue {
            return self.read_queue(schedule).await;
        }
        let mut admin = match self.admin.take() {
            Some(admin) => admin,
            None => self.arena.connect_coordinator(store).await?,
        };
        let holder = self.holders.entry(schedule.to_owned()).or_default();
        let waiting = match lock_at {
            LockAt::LeaseObject => read_lease(&mut admin, schedule, holder, &self.arena).await.map(|()| Vec::new())?,
            _ => read_waiters(&mut admin, schedule, holder, watch).await?,
        };
        self.admin = Some(admin);
        Ok(waiting)
    }

    async fn read_queue(&mut self, schedule: &str) -> io::Result<Vec<String>> {
        let mut redis = match self.redis.take() {
            Some(redis) => redis,
            None => self.arena.connect_redis(1).await.map_err(io::Error::other)?,
        };
        let prefix = format!("{}{}{}", self.arena.key_prefix(), Param::KEY, redis_queue::key(schedule, ""));
        let asked_us = now_us() as i64;
        let read = redis::cmd("EVAL").arg(READ_QUEUE_SCRIPT).arg(1).arg(prefix).query_async(&mut redis).await;
        let (queue, busy_workers): (Vec<String>, Vec<(String, String, i64)>) = read.map_err(io::Error::other)?;
        self.redis = Some(redis);
        self.holders.retain(|lock, _| {
            Job::of_lock(lock).schedule != schedule || busy_workers.iter().any(|(slot, ..)| slot == lock)
        });
        for (slot, token, heartbeat_ttl_ms) in busy_workers {
            let holder = self.holders.entry(slot).or_default();
            let lease_end_us = asked_us + heartbeat_ttl_ms * 1000;
            holder.lease_end_us = holder
                .lease_end_us
                .filter(|old| (old - lease_end_us).abs() < EXPIRY_TOLERANCE_US)
                .or(Some(lease_end_us));
            holder.state = if heartbeat_ttl_ms > 0 { LockState::Held } else { LockState::Expired };
            holder.token = Some(token);
        }
        Ok(queue.into_iter().rev().collect())
    }
}

/// Reads a Kubernetes Lease object. etcd does not expire these objects, so compute the expiry as Kubernetes clients do:
/// the time when the object was last seen to change, plus the lease duration.
async fn read_lease(admin: &mut Admin, lock: &str, holder: &mut ObservedHolder, arena: &Arena) -> io::Result<()> {
    let entry = admin.get(&format!("{LEASES}{lock}")).await?;
    let lease = entry.and_then(|entry| Some((entry.revision, LeaseObject::parse(&entry.value)?)));
    let Some((revision, lease)) = lease.filter(|(_, lease)| !lease.spec.holder_identity.is_empty()) else {
        *holder = ObservedHolder::default();
        return Ok(());
    };
    let skipped_ms = SkippedTime::read(arena.folder())?.total_ms;
    let (now_us, skipped_us) = (now_us() as i64, skipped_ms as i64 * 1000);
    if holder.revision != revision {
        holder.revision = revision;
        holder.revision_seen_us = now_us + skipped_us;
    }
    let lease_end_us = holder.revision_seen_us - skipped_us + lease.spec.lease_duration_seconds as i64 * SECOND_US;
    holder.state = if now_us < lease_end_us { LockState::Held } else { LockState::Expired };
    holder.attempt = lease.attempt().map(str::to_owned);
    (holder.token, holder.lease_end_us) = (Some(lease.spec.holder_identity), Some(lease_end_us));
    Ok(())
}

/// Updates `holder` from the lock's wait queue, and returns the names of the waiting replicas.
async fn read_waiters(
    admin: &mut Admin,
    lock: &str,
    holder: &mut ObservedHolder,
    watch: &StateWatch,
) -> io::Result<Vec<String>> {
    let queue = admin.line(lock).await?;
    let attempt_of = |token: &String| watch.read(|run| run.owners.get(&Token(token.clone())).cloned());
    if let Some(holder_token) = queue.tokens.first() {
        // etcd rounds the TTL down to seconds, and reports 0 for a lease that has expired but is not yet removed. The
        // earlier estimate of the expiry is more precise, so keep it unless the TTL contradicts it.
        let earlier_estimate_us = holder.lease_end_us.filter(|_| holder.token.as_ref() == Some(holder_token));
        let lease_end_us = queue.seconds_left.map(|seconds| {
            let earliest_us = now_us() as i64 + seconds * SECOND_US;
            earlier_estimate_us
                .filter(|old| seconds <= 0 || old + EXPIRY_TOLERANCE_US >= earliest_us)
                .unwrap_or(earliest_us + SECOND_US)
        });
        // The store knows nothing of the time that a replay has repeated.
        let replayed_end_us =
            attempt_of(holder_token).and_then(|attempt| watch.read(|run| run.deadlines.of_etcd_lease(&attempt)));
        let lease_end_us = replayed_end_us.map(u64::cast_signed).or(lease_end_us);
        *holder = ObservedHolder {
            state: LockState::Held,
            token: Some(holder_token.clone()),
            lease_end_us,
            ..ObservedHolder::default()
        };
    } else if let Some(token) = &holder.token {
        // etcd and ZooKeeper do not say why a lock entry was removed. Treat the lock as expired unless its holder had
        // released it.
        let gone_us = *holder.gone_us.get_or_insert_with(now_us);
        let has_released =
            |attempt| watch.read(|run| run.release_sent_us.get(&attempt).is_some_and(|us| *us <= gone_us));
        holder.state = if attempt_of(token).is_none_or(has_released) { LockState::Free } else { LockState::Expired };
    }
    Ok(queue.tokens.iter().skip(1).filter_map(attempt_of).map(|attempt| attempt.replica).collect())
}
