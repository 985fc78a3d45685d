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
use self::locks_read::{CLAIMS, LOCKS, Reading, read};
use super::error::ActionError;
use super::lab_failure;
use super::log::Recorder;
use super::state_watch::StateWatch;
use crate::arena::Arena;

/// How long one read or statement may take.
const READ_LIMIT: Duration = Duration::from_secs(5);
/// How long subscribing to Redis nodes may take.
const SUBSCRIBE_LIMIT: Duration = Duration::from_secs(2);
/// How long closing the connections may take.
const CLOSE_LIMIT: Duration = Duration::from_millis(500);
/// The delay before reconnecting or retrying a failed read.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// The idle timeout of the connection that scenario actions use. Each open connection costs a Postgres process.
const IDLE_LIMIT: Duration = Duration::from_secs(5);
const MARKER_INTERVAL: Duration = Duration::from_millis(100);
/// The `NOTIFY` channel on which triggers in the run's database report changed rows.
const CHANNEL: &str = "aegis_rows";

/// Reads locks, keys and rows from the stores in the background, until it is dropped.
pub struct Observer {
    /// A pool of two connections: one receives notifications, and one reads locks.
    watching: PgPool,
    /// A single connection for the SQL statements that scenario actions run.
    pool: PgPool,
    /// Connection options for the read-only role that runs a scenario's SQL assertions.
    reader: PgConnectOptions,
    requests: mpsc::UnboundedSender<ReadRequest>,
    /// The number of the latest marker that the observer has received. See [`Observer::flush_notices`].
    marks: watch::Receiver<u64>,
    expired: Arc<ExpiredKeys>,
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
        let for_actions = options.clone().options([("statement_timeout", READ_LIMIT.as_millis())]);
        let pool = PgPoolOptions::new().max_connections(1).idle_timeout(IDLE_LIMIT).connect_lazy_with(for_actions);
        let watching = PgPoolOptions::new().max_connections(2).connect_with(options).await?;
        let mut listener = PgListener::connect_with(&watching).await?;
        listener.listen(CHANNEL).await?;
        let (requests, received) = mpsc::unbounded_channel();
        let (mark_sender, marks) = watch::channel(0);
        let is_shared = arena.store(Endpoint::Postgres).is_none();
        let mut tasks =
            vec![tokio::spawn(listen(listener, is_shared, recorder.clone(), requests.clone(), mark_sender))];
        let expired = Arc::new(ExpiredKeys::default());
        let nodes = KeyReader::new(arena.clone(), watching.clone(), expired.clone());
        let queues = queues::QueueReader::new(arena.clone(), watching.clone(), recorder.clone());
        let is_frozen = Arc::new(AtomicBool::new(false));
        let reading =
            read_locks(watching.clone(), nodes, queues, received, recorder.clone(), state_watch, is_frozen.clone());
        tasks.push(tokio::spawn(reading));
        let observer = Observer {
            watching,
            pool,
            reader: arena.reader_options(),
            requests,
            marks,
            expired,
            is_frozen,
            tasks: Mutex::new(tasks),
        };
        observer.watch_keys(arena, &recorder, &arena.started_nodes()).await;
        Ok(observer)
    }

    /// Starts recording key changes on these Redis nodes in the event log. Call this once for each node.
    pub(super) async fn watch_keys(&self, arena: &Arc<Arena>, recorder: &Recorder, nodes: &[u8]) {
        let (subscribing, mut all_subscribed) = mpsc::channel::<()>(1);
        self.tasks.lock().extend(nodes.iter().map(|&node| {
            let (expired, requests) = (self.expired.clone(), self.requests.clone());
            let on_change = move |key: &str, event: &str| {
                expired.update(node, key, event);
                let _ = requests.send(ReadRequest::Changed);
            };
            tokio::spawn(keys::observe(arena.clone(), node, recorder.clone(), on_change, subscribing.clone()))
        }));
        drop(subscribing);
        // The channel closes once the observer has subscribed to every node. After a timeout, continue anyway.
        if timeout(SUBSCRIBE_LIMIT, all_subscribed.recv()).await.is_err() {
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
        match timeout(READ_LIMIT, answered).await {
            Ok(Ok(())) => Ok(()),
            _ => Err(ActionError::Inconclusive(format!(
                "the locks could not be read from the stores within {READ_LIMIT:?}"
            ))),
        }
    }

    /// Waits until all row changes committed so far are in the log. Sends a numbered marker through `NOTIFY` and waits
    /// to receive it. This works because Postgres delivers notifications in commit order.
    pub async fn flush_notices(&self) -> Result<(), ActionError> {
        let mut marks = self.marks.clone();
        let mark = *marks.borrow() + 1;
        let returned = async {
            // Resend the marker until it arrives, because notifications are lost while the listener reconnects.
            while *marks.borrow_and_update() < mark {
                sqlx::query("select pg_notify($1, $2)")
                    .bind(CHANNEL)
                    .bind(mark.to_string())
                    .execute(&self.pool)
                    .await?;
                if let Ok(changed) = timeout(MARKER_INTERVAL, marks.changed()).await {
                    changed.map_err(|_| sqlx::Error::WorkerCrashed)?;
                }
            }
            Ok::<(), sqlx::Error>(())
        };
        match timeout(READ_LIMIT, returned).await {
            Ok(returned) => returned.map_err(ActionError::lab),
            Err(_) => Err(ActionError::Lab(format!(
                "timed out after {READ_LIMIT:?} waiting for row change notifications from Postgres"
            ))),
        }
    }

    /// Waits until row change notifications arrive again. Call this after Postgres restarts, so that the event log
    /// misses no row change of the next scenario step.
    pub async fn wait_for_notices(&self) {
        if let Err(error) = self.flush_notices().await {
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
        if timeout(CLOSE_LIMIT, async { tokio::join!(self.watching.close(), self.pool.close()) }).await.is_err() {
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
    marks: watch::Sender<u64>,
) {
    let mut rows = rows::RowTracker::default();
    let mut record = |payload: &str| {
        for (at_us, until_us, source, kind) in rows.events_of(payload) {
            recorder.record(at_us, until_us, source, kind);
        }
    };
    let mut was_disconnected = false;
    let mut is_reported = false;
    loop {
        match listener.try_recv().await {
            Ok(Some(notice)) => {
                if let Ok(mark) = notice.payload().parse() {
                    // A replica that had a row waiting may have reconnected before the listener.
                    if was_disconnected
                        && let Ok(payloads) =
                            sqlx::query_scalar::<_, String>(rows::EVIDENCE_NOTICES).fetch_all(&mut listener).await
                    {
                        payloads.iter().for_each(|payload| record(payload));
                        was_disconnected = false;
                    }
                    marks.send_replace(mark);
                    continue;
                }
                record(notice.payload());
            }
            Ok(None) => was_disconnected = true,
            // Postgres is down or paused. Poll until it is back.
            Err(error) => {
                // No fault can stop a shared store, and nobody watches its process.
                if is_shared && !std::mem::replace(&mut is_reported, true) {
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
    mut nodes: KeyReader,
    mut queues: queues::QueueReader,
    mut requests: mpsc::UnboundedReceiver<ReadRequest>,
    recorder: Recorder,
    state_watch: Arc<StateWatch>,
    is_frozen: Arc<AtomicBool>,
) {
    let mut last: BTreeMap<LockName, Reading> = BTreeMap::new();
    let mut last_at = LockAt::default();
    let mut expiry: Option<Instant> = None;
    loop {
        let mut waiting = Vec::new();
        tokio::select! {
            request = requests.recv() => match request {
                Some(ReadRequest::Changed) => {}
                Some(ReadRequest::Wait(answer)) => waiting.push(answer),
                None => return,
            },
            () = until(expiry) => {}
        }
        // Collect all pending requests, so that a single read serves them all.
        while let Ok(request) = requests.try_recv() {
            if let ReadRequest::Wait(answer) = request {
                waiting.push(answer);
            }
        }
        let (known, lock_at, has_epochs, stopped) = state_watch.read(|run| {
            let known: Vec<LockName> = run.locks.keys().cloned().collect();
            (known, run.lock_at, run.has_epochs, run.stopped_stores())
        });
        // The new strategy stores its locks elsewhere, so discard the previous readings.
        if std::mem::replace(&mut last_at, lock_at) != lock_at {
            last.clear();
            queues.forget();
        }
        nodes.own_lock = state_watch.read(|run| run.adapters.profile.clone());
        nodes.has_epochs = has_epochs;
        let read = read_from(lock_at, &pool, &mut nodes, &mut queues, &known, &stopped, &state_watch);
        match timeout(READ_LIMIT, read).await {
            Ok(Ok(ReadResult { readings, again, whole })) => {
                expiry = readings.iter().filter_map(|reading| reading.expires()).chain(again).min();
                for mut reading in readings {
                    // If the current strategy has no fencing tokens (epochs), ignore any that an earlier strategy left
                    // behind.
                    reading.epoch = reading.epoch.filter(|_| has_epochs);
                    let before = last.get(&reading.lock);
                    if nodes.own_lock.is_some() {
                        reading.owner = owner::of_own_lock(&reading, before, &state_watch);
                    } else if matches!(lock_at, LockAt::Keys { .. }) {
                        reading.owner = owner::of_key(&reading, before, &state_watch).await;
                        if reading.token.is_some() && reading.owner.is_none() {
                            // The token's owner is unknown, but a replica may still report the token. Read the lock
                            // again soon.
                            expiry = expiry.into_iter().chain([Instant::now() + owner::EVENT_LIMIT]).min();
                        }
                    }
                    if before.is_none_or(|before| before.differs(&reading)) && !is_frozen.load(Ordering::SeqCst) {
                        reading.record(&recorder, &state_watch);
                        last.insert(reading.lock.clone(), reading);
                    }
                }
                // Notify the waiting callers only if the read was complete. Otherwise drop their channels, which makes
                // `read_now` fail.
                if whole {
                    waiting.into_iter().for_each(|answer| answer.send(()).unwrap_or_default());
                }
            }
            Ok(Err(sqlx::Error::Database(error))) if !is_shutdown(error.code().as_deref()) => {
                lab_failure::note(&recorder, format!("the locks could not be read from Postgres: {error}"));
            }
            // The store is down or paused. Retry soon, so that no change is missed once the store is back.
            _ => {
                expiry = Some(Instant::now() + RETRY_DELAY);
                sleep(RETRY_DELAY).await;
            }
        }
    }
}

/// Reads the locks from where the current strategy keeps them.
async fn read_from(
    lock_at: LockAt,
    pool: &PgPool,
    nodes: &mut KeyReader,
    queues: &mut queues::QueueReader,
    known: &[LockName],
    stopped: &BTreeSet<Endpoint>,
    state_watch: &StateWatch,
) -> Result<ReadResult, sqlx::Error> {
    let (readings, again) = match lock_at {
        LockAt::Keys { nodes: count, quorum } => return Ok(nodes.read(known, (count, quorum), stopped).await),
        LockAt::Nowhere | LockAt::LocksRow => (read(pool, LOCKS, known).await?, None),
        LockAt::Hidden => (Vec::new(), None),
        LockAt::SlotRow => (read(pool, CLAIMS, known).await?, None),
        LockAt::RowLock => row_locks::read(pool, row_locks::ROWS, known, state_watch).await?,
        LockAt::JobRow => row_locks::read(pool, row_locks::JOBS, known, state_watch).await?,
        LockAt::Advisory => row_locks::read(pool, row_locks::ADVISORY, known, state_watch).await?,
        LockAt::Queue | LockAt::LeaseObject | LockAt::EtcdQueue | LockAt::ZooKeeperQueue => {
            queues.read(lock_at, known, state_watch).await?
        }
    };
    Ok(ReadResult { readings, again, whole: true })
}

/// Does this SQLSTATE mean that the server is stopping or starting?
fn is_shutdown(code: Option<&str>) -> bool {
    code.is_some_and(|code| code.starts_with("57P"))
}

async fn until(at: Option<Instant>) {
    match at {
        Some(at) => sleep_until(at).await,
        None => std::future::pending().await,
    }
}
