//! Reads locks that are Redis keys. All nodes are asked at the same time for the key and its time to live. A lock is
//! held if the same token is on a quorum of nodes. A node that is down does not count towards the quorum. For a paused
//! node, the last known value of the key is used until that key expires.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use domain::event::Param;
use domain::ids::{Endpoint, LockName};
use domain::machine::LockState;
use parking_lot::Mutex;
use redis::aio::MultiplexedConnection;
use sqlx::{PgPool, Row};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::keys::{LOGGED_CHARS, NO_SUCH_KEY};
use super::locks_read::{EXPIRY_DELAY, Reading};
use crate::arena::Arena;
use crate::clock;
use crate::error::LabError;

/// The timeout for a read from a store. Long enough for a busy machine.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause before a node that did not answer is asked again.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Keys that have expired, or that the lab is about to let expire, and that have not been written since.
#[derive(Debug, Default)]
pub(super) struct ExpiredKeys(Mutex<BTreeSet<(u8, String)>>);

impl ExpiredKeys {
    /// Updates the set from a keyspace notification.
    pub(super) fn update(&self, node: u8, key: &str, event: &str) {
        let mut keys = self.0.lock();
        match event {
            "expired" => _ = keys.insert((node, key.to_owned())),
            // A skip of time sets a new time to live after it has announced the expiry.
            "expire" => {}
            _ => _ = keys.remove(&(node, key.to_owned())),
        }
    }

    fn contains(&self, node: u8, key: &str) -> bool {
        self.0.lock().contains(&(node, key.to_owned()))
    }
}

/// The last known value of a key on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
struct CachedKey {
    token: String,
    /// `None` if the key does not expire.
    expires: Option<Instant>,
}

/// The result of reading the lock keys from one Redis node.
enum NodeReply {
    /// The node answered. Contains the connection, the start time of the read, and the value and TTL of each key.
    Values(MultiplexedConnection, Instant, Vec<(Option<String>, i64)>),
    /// The node did not answer in time.
    Silent,
    Down,
}

/// The result of one read of all locks.
pub(super) struct ReadResult {
    pub(super) readings: Vec<Reading>,
    /// When to poll the locks again if no notification arrives first.
    pub(super) next_poll: Option<Instant>,
    /// False if a node that should be running did not answer in time.
    pub(super) is_complete: bool,
}

pub(super) struct KeyReader {
    /// Set if the current strategy is a user-supplied lock, whose adapter chooses its own key names.
    pub(super) own_lock: Option<domain::strategy::own::AdapterProfile>,
    /// Whether the current strategy has epochs. Asking Postgres for them delays each reading, and most of all the first.
    pub(super) has_epochs: bool,
    arena: Arc<Arena>,
    pool: PgPool,
    expired: Arc<ExpiredKeys>,
    connections: BTreeMap<u8, MultiplexedConnection>,
    cached_keys: BTreeMap<(u8, LockName), CachedKey>,
    epochs: BTreeMap<LockName, i64>,
    /// When each held lock will expire.
    held_until: BTreeMap<LockName, Option<Instant>>,
    states: BTreeMap<LockName, LockState>,
}

impl KeyReader {
    pub(super) fn new(arena: Arc<Arena>, pool: PgPool, expired: Arc<ExpiredKeys>) -> KeyReader {
        KeyReader {
            own_lock: None,
            has_epochs: false,
            arena,
            pool,
            expired,
            connections: BTreeMap::new(),
            cached_keys: BTreeMap::new(),
            epochs: BTreeMap::new(),
            held_until: BTreeMap::new(),
            states: BTreeMap::new(),
        }
    }

    /// Reads the locks from Redis nodes 1 to `nodes`. Skips the `paused_stores`, which cannot reply.
    pub(super) async fn read(
        &mut self,
        known_locks: &[LockName],
        (nodes, quorum): (u8, u8),
        paused_stores: &BTreeSet<Endpoint>,
    ) -> ReadResult {
        if known_locks.is_empty() {
            return ReadResult { readings: Vec::new(), next_poll: None, is_complete: true };
        }
        let before_us = clock::now_us();
        let keys: Arc<[String]> = known_locks.iter().map(|lock| self.key_of(lock)).collect();
        let mut requests = JoinSet::new();
        let (mut has_silent_node, mut is_complete) = (false, true);
        for node in 1..=nodes {
            if paused_stores.contains(&Endpoint::Redis(node)) {
                has_silent_node = true;
                continue;
            }
            let (arena, keys, connection) = (self.arena.clone(), keys.clone(), self.connections.remove(&node));
            requests.spawn(async move { (node, read_node(&arena, node, connection, &keys).await) });
        }
        while let Some(answer) = requests.join_next().await {
            match answer {
                Ok((node, NodeReply::Values(connection, started_at, values))) => {
                    self.connections.insert(node, connection);
                    self.update_cache(node, known_locks, started_at, values);
                }
                Ok((_, NodeReply::Silent)) => (has_silent_node, is_complete) = (true, false),
                Ok((node, NodeReply::Down)) => {
                    self.cached_keys.retain(|(cached_node, _), _| *cached_node != node);
                    has_silent_node = true;
                }
                Err(error) => tracing::error!(%error, "the task that reads locks from a Redis node failed"),
            }
        }
        if self.has_epochs && !paused_stores.contains(&Endpoint::Postgres) {
            self.read_epochs(known_locks).await;
        }
        let after_us = clock::now_us();
        let readings: Vec<Reading> =
            known_locks.iter().map(|lock| self.build_reading(lock, nodes, quorum, (before_us, after_us))).collect();
        ReadResult { readings, next_poll: has_silent_node.then(|| Instant::now() + RETRY_DELAY), is_complete }
    }

    fn key_of(&self, lock: &str) -> String {
        let own_key = self.own_lock.as_ref().and_then(|profile| profile.key_of(lock));
        own_key.unwrap_or_else(|| format!("{}{}{lock}", self.arena.key_prefix(), Param::KEY))
    }

    fn update_cache(
        &mut self,
        node: u8,
        known_locks: &[LockName],
        started_at: Instant,
        values: Vec<(Option<String>, i64)>,
    ) {
        for (lock, (value, pttl_ms)) in known_locks.iter().zip(values) {
            let cache_key = (node, lock.clone());
            match value {
                Some(token) => {
                    let expires = u64::try_from(pttl_ms).ok().map(|ms| started_at + Duration::from_millis(ms));
                    self.cached_keys.insert(cache_key, CachedKey { token, expires });
                }
                None => drop(self.cached_keys.remove(&cache_key)),
            }
        }
    }

    /// Reads each lock's fencing token (epoch) from Postgres. If Postgres is down, keeps the last known values.
    async fn read_epochs(&mut self, known_locks: &[LockName]) {
        let query = sqlx::query("select name, epoch from lock_epochs where name = any($1)").bind(known_locks);
        if let Ok(Ok(rows)) = timeout(ANSWER_TIMEOUT, query.fetch_all(&self.pool)).await {
            for row in rows {
                if let (Ok(name), Ok(epoch)) = (row.try_get("name"), row.try_get("epoch")) {
                    self.epochs.insert(name, epoch);
                }
            }
        }
    }

    fn build_reading(&mut self, lock: &LockName, nodes: u8, quorum: u8, (before_us, after_us): (u64, u64)) -> Reading {
        let now = Instant::now();
        let live_keys: Vec<&CachedKey> = (1..=nodes)
            .filter_map(|node| self.cached_keys.get(&(node, lock.clone())))
            .filter(|cached| cached.expires.is_none_or(|at| at > now))
            .collect();
        let nodes_with_token = |token: &str| live_keys.iter().filter(|cached| cached.token == token).count();
        let holder = live_keys
            .iter()
            .map(|cached| cached.token.clone())
            .find(|token| nodes_with_token(token) >= usize::from(quorum));
        let (state, expires) = match &holder {
            Some(token) => {
                let mut expiries: Vec<Option<Instant>> =
                    live_keys.iter().filter(|cached| cached.token == *token).map(|cached| cached.expires).collect();
                // Sort the keys by expiry, latest first. The lock expires when the `quorum`-th key does, because fewer
                // than `quorum` keys then remain.
                expiries.sort_by_key(|expiry| std::cmp::Reverse(expiry.map_or((1, now), |expiry| (0, expiry))));
                (LockState::Held, expiries.get(usize::from(quorum) - 1).copied().flatten())
            }
            None => (self.state_without_holder(lock, nodes, now), None),
        };
        if state == LockState::Held {
            self.held_until.insert(lock.clone(), expires);
        }
        self.states.insert(lock.clone(), state);
        let left_ms =
            expires.map(|at| i64::try_from(at.saturating_duration_since(now).as_millis()).unwrap_or(i64::MAX));
        Reading {
            lock: lock.clone(),
            store: Endpoint::Redis(1),
            before_us,
            after_us,
            state,
            token: holder,
            owner: None,
            epoch: self.epochs.get(lock).copied(),
            expires_us: None,
            ttl_us: left_ms.map(|ms| ms.saturating_mul(1000)),
            expires: expires.map(|at| at + EXPIRY_DELAY),
        }
    }

    /// Decides whether a lock that nobody holds has expired or is simply free.
    fn state_without_holder(&self, lock: &LockName, nodes: u8, now: Instant) -> LockState {
        let key = self.key_of(lock);
        match self.states.get(lock) {
            None | Some(LockState::Free) => LockState::Free,
            Some(LockState::Expired) => LockState::Expired,
            Some(LockState::Held) => {
                let is_reported_expired = (1..=nodes).any(|node| self.expired.contains(node, &key));
                let is_past_expiry = self.held_until.get(lock).copied().flatten().is_some_and(|at| at <= now);
                if is_reported_expired || is_past_expiry { LockState::Expired } else { LockState::Free }
            }
        }
    }
}

/// Reads the keys from one node. Opens a new connection if there is none or the old one fails.
async fn read_node(arena: &Arena, node: u8, connection: Option<MultiplexedConnection>, keys: &[String]) -> NodeReply {
    let read = async {
        if let Some(connection) = connection
            && let Ok(answer) = read_values(connection, keys).await
        {
            return Ok(answer);
        }
        read_values(arena.connect_redis(node).await?, keys).await
    };
    match timeout(ANSWER_TIMEOUT, read).await {
        Ok(Ok(answer)) => answer,
        Ok(Err(error)) => {
            tracing::debug!(node, %error, "the locks could not be read from a Redis node");
            NodeReply::Down
        }
        Err(_) => NodeReply::Silent,
    }
}

async fn read_values(mut connection: MultiplexedConnection, keys: &[String]) -> Result<NodeReply, LabError> {
    let mut pipeline = redis::pipe();
    for key in keys {
        pipeline.get(key).pttl(key);
    }
    let started_at = Instant::now();
    let replies: Vec<redis::Value> = pipeline.query_async(&mut connection).await?;
    let values = replies.chunks(2).map(|pair| {
        let value = pair.first().and_then(|value| redis::from_redis_value_ref::<Option<Vec<u8>>>(value).ok());
        let pttl_ms =
            pair.get(1).and_then(|value| redis::from_redis_value_ref::<i64>(value).ok()).unwrap_or(NO_SUCH_KEY);
        // The key may have expired between `GET` and `PTTL`.
        let bytes = value.flatten().filter(|_| pttl_ms != NO_SUCH_KEY);
        let token = bytes.map(|bytes| crate::text::shortened(&crate::wire::printable(&bytes), LOGGED_CHARS));
        (token, pttl_ms)
    });
    let values = values.collect();
    Ok(NodeReply::Values(connection, started_at, values))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_announced_expiry_outlasts_the_new_time_to_live_but_no_write() {
        for (event, is_expired) in [("expire", true), ("set", false), ("del", false)] {
            let keys = ExpiredKeys::default();
            keys.update(1, "lock:job", "expired");
            keys.update(1, "lock:job", event);
            assert_eq!(keys.contains(1, "lock:job"), is_expired, "{event}");
        }
    }
}
