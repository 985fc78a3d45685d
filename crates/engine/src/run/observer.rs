//! The observer reads the true lock state directly from the stores and writes it to the event log. Its connections
//! bypass the fault-injecting links, so network faults do not affect it. It does not rely on what replicas report.
//!
//! All known locks are read again whenever one may have changed or expired. Expiry is judged by the store's clock. The
//! stores report changed rows and keys through Postgres `NOTIFY` and Redis keyspace notifications. The observer writes
//! to the stores only to update the catalog of schedules, or on behalf of an action.

pub(super) mod keys;
mod keys_read;
mod locks_read;
mod owner;
mod queues;
mod row_locks;
mod rows;
mod statements;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use domain::ids::{Endpoint, LockName};
use domain::strategy::LockAt;
use parking_lot::Mutex;
use sqlx::postgres::{PgConnectOptions, PgListener, PgPool, PgPoolOptions};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use self::keys_read::{ExpiredKeys, KeyReader, ReadResult};
use self::locks_read::{READ_CLAIMS_SQL, READ_LOCKS_SQL, Reading, read};
use super::error::ActionError;
use super::lab_failure;
use super::log::Recorder;
use super::state_watch::StateWatch;
use crate::arena::Arena;

/// How long one read or statement may take.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// How long subscribing to Redis nodes may take.
const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long closing the connections may take.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(500);
/// The delay before reconnecting or retrying a failed read.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// The idle timeout of the connection that scenario actions use. Each open connection costs a Postgres process.
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);
const MARKER_RESEND_INTERVAL: Duration = Duration::from_millis(100);
/// The `NOTIFY` channel on which triggers in the run's database report changed rows.
const ROW_CHANGE_CHANNEL: &str = "aegis_rows";

/// Reads locks, keys and rows from the stores in the background, until it is dropped.
pub struct Observer {
    /// A pool of two connections: one receives notifications, and one reads locks.
    observer_pool: PgPool,
    /// A single connection for the SQL statements that scenario actions run.
    action_pool: PgPool,
    /// Connection options for the read-only role that runs a scenario's SQL assertions.
    reader_options: PgConnectOptions,
    requests: mpsc::UnboundedSender<ReadRequest>,
    /// The number of the latest marker that the observer has received. See [`Observer::flush_notifications`].
    received_marker: watch::Receiver<u64>,
    expired_keys: Arc<ExpiredKeys>,
    is_frozen: Arc<AtomicBool>,
    tasks: Mutex<Vec<JoinHandle<()>>>,
}

/// A request to the observer's background task to read all known locks.
enum ReadRequest {
    /// Read the locks, because they may have changed. The caller does not wait for the result.
    Changed,
    /// The caller is notified on this channel once the lock states are in the log.
    Wait(oneshot::Sender<()>),
}

impl Observer {
    /// Connects to the stores that have started, and starts the background tasks.
    pub async fn start(
        arena: &Arc<Arena>,
        recorder: Recorder,
        state_watch: Arc<StateWatch>,
    ) -> Result<Observer, sqlx::Error> {
        let options = arena.postgres_options();
        // Scenario actions share one connection. Without a timeout, a statement that waits for a row lock would block
        // them all.
        let action_options = options.clone().options([("statement_timeout", READ_TIMEOUT.as_millis())]);
        let action_pool =
            PgPoolOptions::new().max_connections(1).idle_timeout(IDLE_TIMEOUT).connect_lazy_with(action_options);
        let observer_pool = PgPoolOptions::new().max_connections(2).connect_with(options).await?;
        let mut listener = PgListener::connect_with(&observer_pool).await?;
        listener.listen(ROW_CHANGE_CHANNEL).await?;
        let (requests, received) = mpsc::unbounded_channel();
        let (marker_sender, received_marker) = watch::channel(0);
        let is_shared = arena.store(Endpoint::Postgres).is_none();
        let mut tasks =
            vec![tokio::spawn(listen(listener, is_shared, recorder.clone(), requests.clone(), marker_sender))];
        let expired_keys = Arc::new(ExpiredKeys::default());
        let key_reader = KeyReader::new(arena.clone(), observer_pool.clone(), expired_keys.clone());
        let queue_reader = queues::QueueReader::new(arena.clone(), observer_pool.clone(), recorder.clone());
        let is_frozen = Arc::new(AtomicBool::new(false));
        let reading = read_locks(
            observer_pool.clone(),
            key_reader,
            queue_reader,
            received,
            recorder.clone(),
            state_watch,
            is_frozen.clone(),
        );
        tasks.push(tokio::spawn(reading));
        let observer = Observer {
            observer_pool,
            action_pool,
            reader_options: arena.reader_options(),
            requests,
            received_marker,
            expired_keys,
            is_frozen,
            tasks: Mutex::new(tasks),
        };
        observer.watch_keys(arena, &recorder, &arena.started_nodes()).await;
        Ok(observer)
    }

    /// Call this before making a key expire. The observer may find the key gone before Redis has told it why, and would
    /// then log a release.
    pub(super) fn announce_expiry(&self, node: Endpoint, key: &str) {
        if let Endpoint::Redis(node) = node {
            self.expired_keys.update(node, key, "expired");
        }
    }

    /// Starts recording key changes on these Redis nodes in the event log. Call this once for each node.
    pub(super) async fn watch_keys(&self, arena: &Arc<Arena>, recorder: &Recorder, nodes: &[u8]) {
        let (subscribing, mut all_subscribed) = mpsc::channel::<()>(1);
        self.tasks.lock().extend(nodes.iter().map(|&node| {
            let (expired_keys, requests) = (self.expired_keys.clone(), self.requests.clone());
            let on_change = move |key: &str, event: &str| {
                expired_keys.update(node, key, event);
                let _ = requests.send(ReadRequest::Changed);
            };
            tokio::spawn(keys::observe(arena.clone(), node, recorder.clone(), on_change, subscribing.clone()))
        }));
        drop(subscribing);
        // The channel closes once the observer has subscribed to every node. After a timeout, continue anyway.
        if timeout(SUBSCRIBE_TIMEOUT, all_subscribed.recv()).await.is_err() {
            tracing::warn!(
                "timed out subscribing to some Redis nodes; their key changes may be missing from the event log"
            );
        }
    }

    /// Schedules a read of all known locks, without waiting for it. Call this whenever a lock may have changed.
    pub fn request_read(&self) {
        // This cannot fail: the reading task lives as long as the observer.
        let _ = self.requests.send(ReadRequest::Changed);
    }

    /// Reads all known locks now, and returns when the result is in the log.
    pub async fn read_now(&self) -> Result<(), ActionError> {
        let (answer, answered) = oneshot::channel();
        self.requests.send(ReadRequest::Wait(answer)).map_err(ActionError::lab)?;
        match timeout(READ_TIMEOUT, answered).await {
            Ok(Ok(())) => Ok(()),
            _ => Err(ActionError::Inconclusive(format!(
                "the locks could not be read from the stores within {READ_TIMEOUT:?}"
            ))),
        }
    }

    /// Waits until all row changes committed so far are in the log. Sends a numbered marker through `NOTIFY` and waits
    /// to receive it. This works because Postgres delivers notifications in commit order.
    pub async fn flush_notifications(&self) -> Result<(), ActionError> {
        let mut received_marker = self.received_marker.clone();
        let marker = *received_marker.borrow() + 1;
        let returned = async {
            // Resend the marker until it arrives, because notifications are lost while the listener reconnects.
            while *received_marker.borrow_and_update() < marker {
                sqlx::query("select pg_notify($1, $2)")
                    .bind(ROW_CHANGE_CHANNEL)
                    .bind(marker.to_string())
                    .execute(&self.action_pool)
                    .await?;
                if let Ok(changed) = timeout(MARKER_RESEND_INTERVAL, received_marker.changed()).await {
                    changed.map_err(|_| sqlx::Error::WorkerCrashed)?;
                }
            }
            Ok::<(), sqlx::Error>(())
        };
        match timeout(READ_TIMEOUT, returned).await {
            Ok(returned) => returned.map_err(ActionError::lab),
            Err(_) => Err(ActionError::Lab(format!(
                "timed out after {READ_TIMEOUT:?} waiting for row change notifications from Postgres"
            ))),
        }
    }

    /// Waits until row change notifications arrive again. Call this after Postgres restarts, so that the event log
    /// misses no row change of the next scenario step.
    pub async fn wait_for_notifications(&self) {
        if let Err(error) = self.flush_notifications().await {
            tracing::warn!(%error, "Postgres is up again, but its notifications have not resumed; row changes may be \
                missing from the event log");
        }
    }

    /// Logs no further change of a lock.
    pub fn freeze_locks(&self) {
        self.is_frozen.store(true, Ordering::SeqCst);
    }

    /// Stops the background tasks and closes the connections to Postgres.
    pub async fn close(&self) {
        self.stop();
        if timeout(CLOSE_TIMEOUT, async { tokio::join!(self.observer_pool.close(), self.action_pool.close()) })
            .await
            .is_err()
        {
            tracing::debug!("the observer's connections were not closed in time");
        }
    }

    fn stop(&self) {
        self.tasks.lock().iter().for_each(JoinHandle::abort);
    }
}

impl Drop for Observer {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Logs row changes as Postgres reports them, and reconnects if the connection is lost. Notifications are missed while
/// disconnected, so the locks are read again after each reconnect, and `audit` and `ledger` at the next marker.
async fn listen(
    mut listener: PgListener,
    is_shared: bool,
    recorder: Recorder,
    requests: mpsc::UnboundedSender<ReadRequest>,
    received_marker: watch::Sender<u64>,
) {
    let mut rows = rows::RowTracker::default();
    let mut record = |payload: &str| {
        for (at_us, until_us, source, kind) in rows.events_of(payload) {
            recorder.record(at_us, until_us, source, kind);
        }
    };
    let mut was_disconnected = false;
    let mut is_loss_reported = false;
    loop {
        match listener.try_recv().await {
            Ok(Some(notification)) => {
                if let Ok(marker) = notification.payload().parse() {
                    // A replica that had a row waiting may have reconnected before the listener.
                    if was_disconnected
                        && let Ok(payloads) = sqlx::query_scalar::<_, String>(rows::AUDIT_AND_LEDGER_NOTIFICATIONS_SQL)
                            .fetch_all(&mut listener)
                            .await
                    {
                        payloads.iter().for_each(|payload| record(payload));
                        was_disconnected = false;
                    }
                    received_marker.send_replace(marker);
                    continue;
                }
                record(notification.payload());
            }
            Ok(None) => was_disconnected = true,
            // Postgres is down or paused. Poll until it is back.
            Err(error) => {
                // No fault can stop a shared store, and nobody watches its process.
                if is_shared && !std::mem::replace(&mut is_loss_reported, true) {
                    lab_failure::note(&recorder, format!("the shared Postgres was lost: {error}"));
                }
                was_disconnected = true;
                sleep(RETRY_DELAY).await;
            }
        }
        if requests.send(ReadRequest::Changed).is_err() {
            return;
        }
    }
}

/// Reads all known locks on request and whenever a lease expires. Logs the locks whose state has changed.
async fn read_locks(
    pool: PgPool,
    mut key_reader: KeyReader,
    mut queue_reader: queues::QueueReader,
    mut requests: mpsc::UnboundedReceiver<ReadRequest>,
    recorder: Recorder,
    state_watch: Arc<StateWatch>,
    is_frozen: Arc<AtomicBool>,
) {
    let mut last_readings: BTreeMap<LockName, Reading> = BTreeMap::new();
    let mut last_lock_at = LockAt::default();
    let mut next_read: Option<Instant> = None;
    loop {
        let mut waiting_callers = Vec::new();
        tokio::select! {
            request = requests.recv() => match request {
                Some(ReadRequest::Changed) => {}
                Some(ReadRequest::Wait(answer)) => waiting_callers.push(answer),
                None => return,
            },
            () = sleep_until_if_some(next_read) => {}
        }
        // Collect all pending requests, so that a single read serves them all.
        while let Ok(request) = requests.try_recv() {
            if let ReadRequest::Wait(answer) = request {
                waiting_callers.push(answer);
            }
        }
        let (known_locks, lock_at, has_epochs, paused_stores) = state_watch.read(|run| {
            let known_locks: Vec<LockName> = run.locks.keys().cloned().collect();
            (known_locks, run.lock_at, run.has_epochs, run.stopped_stores())
        });
        // The new strategy stores its locks elsewhere, so discard the previous readings.
        if std::mem::replace(&mut last_lock_at, lock_at) != lock_at {
            last_readings.clear();
            queue_reader.forget();
        }
        key_reader.own_lock = state_watch.read(|run| run.adapters.profile.clone());
        key_reader.has_epochs = has_epochs;
        let read =
            read_from(lock_at, &pool, &mut key_reader, &mut queue_reader, &known_locks, &paused_stores, &state_watch);
        match timeout(READ_TIMEOUT, read).await {
            Ok(Ok(ReadResult { readings, next_poll, is_complete })) => {
                next_read = readings.iter().filter_map(|reading| reading.expires).chain(next_poll).min();
                for mut reading in readings {
                    // If the current strategy has no fencing tokens (epochs), ignore any that an earlier strategy left
                    // behind.
                    reading.epoch = reading.epoch.filter(|_| has_epochs);
                    let previous = last_readings.get(&reading.lock);
                    if key_reader.own_lock.is_some() {
                        reading.owner = owner::owner_of_own_lock(&reading, previous, &state_watch);
                    } else if matches!(lock_at, LockAt::Keys { .. }) {
                        reading.owner = owner::owner_of_key(&reading, previous, &state_watch).await;
                        if reading.token.is_some() && reading.owner.is_none() {
                            // The token's owner is unknown, but a replica may still report the token. Read the lock
                            // again soon.
                            next_read =
                                next_read.into_iter().chain([Instant::now() + owner::TOKEN_REPORT_TIMEOUT]).min();
                        }
                    }
                    if previous.is_none_or(|previous| previous.differs(&reading)) && !is_frozen.load(Ordering::SeqCst) {
                        reading.record(&recorder, &state_watch);
                        last_readings.insert(reading.lock.clone(), reading);
                    }
                }
                // Notify the waiting callers only if the read was complete. Otherwise drop their channels, which makes
                // `read_now` fail.
                if is_complete {
                    waiting_callers.into_iter().for_each(|answer| answer.send(()).unwrap_or_default());
                }
            }
            Ok(Err(sqlx::Error::Database(error))) if !is_shutdown(error.code().as_deref()) => {
                lab_failure::note(&recorder, format!("the locks could not be read from Postgres: {error}"));
            }
            // The store is down or paused. Retry soon, so that no change is missed once the store is back.
            _ => {
                next_read = Some(Instant::now() + RETRY_DELAY);
                sleep(RETRY_DELAY).await;
            }
        }
    }
}

/// Reads the locks from where the current strategy keeps them.
async fn read_from(
    lock_at: LockAt,
    pool: &PgPool,
    key_reader: &mut KeyReader,
    queue_reader: &mut queues::QueueReader,
    known_locks: &[LockName],
    paused_stores: &BTreeSet<Endpoint>,
    state_watch: &StateWatch,
) -> Result<ReadResult, sqlx::Error> {
    let (readings, next_poll) = match lock_at {
        LockAt::Keys { nodes: count, quorum } => {
            return Ok(key_reader.read(known_locks, (count, quorum), paused_stores).await);
        }
        LockAt::Nowhere | LockAt::LocksRow => (read(pool, READ_LOCKS_SQL, known_locks).await?, None),
        LockAt::Hidden => (Vec::new(), None),
        LockAt::SlotRow => (read(pool, READ_CLAIMS_SQL, known_locks).await?, None),
        LockAt::RowLock => row_locks::read(pool, row_locks::READ_ROW_LOCKS_SQL, known_locks, state_watch).await?,
        LockAt::JobRow => row_locks::read(pool, row_locks::READ_JOB_LOCKS_SQL, known_locks, state_watch).await?,
        LockAt::Advisory => row_locks::read(pool, row_locks::READ_ADVISORY_LOCKS_SQL, known_locks, state_watch).await?,
        LockAt::Queue | LockAt::LeaseObject | LockAt::EtcdQueue | LockAt::ZooKeeperQueue => {
            queue_reader.read(lock_at, known_locks, state_watch).await?
        }
    };
    Ok(ReadResult { readings, next_poll, is_complete: true })
}

/// Does this SQLSTATE mean that the server is stopping or starting?
fn is_shutdown(code: Option<&str>) -> bool {
    code.is_some_and(|code| code.starts_with("57P"))
}

async fn sleep_until_if_some(at: Option<Instant>) {
    match at {
        Some(at) => sleep_until(at).await,
        None => std::future::pending().await,
    }
}
