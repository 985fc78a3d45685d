//! A session owns one dedicated connection, which is never pooled. It sends calls one at a time, and reconnects when
//! the connection is lost or discarded. It never repeats a call. If a call was sent but not answered, its result is
//! unknown, and the caller decides what to do.

pub(super) mod adapter;
pub(super) mod bank;
pub(super) mod coordinator;
mod error;
mod peer;
pub(super) mod postgres;
pub(super) mod redis;

use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use domain::event::{Kind, LoggedWhy, Why};
use domain::ids::Endpoint;
use domain::setup::Setup;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use self::error::ConnectionError;
use super::context::{ReplicaContext, now, repeated_time};

/// The protocol-specific part of a session, implemented for each store and the bank.
pub(super) trait Client: 'static {
    type Conn;
    type Call;
    type Answer;
    /// The result of a call that was definitely never sent.
    const NOT_SENT: Self::Answer;
    /// The result of a call that was sent but got no reply. The call may or may not have been executed.
    const UNKNOWN: Self::Answer;
    /// Connects, and prepares any statements or scripts. `limit` is the timeout for each round trip.
    fn open(&self, limit: Duration) -> impl Future<Output = Result<Self::Conn, ConnectionError>>;
    /// Sends a call and waits for the answer. An error means that the connection was lost.
    fn call(
        &self,
        conn: &mut Self::Conn,
        call: Self::Call,
    ) -> impl Future<Output = Result<Self::Answer, ConnectionError>>;
    /// Waits until the other side closes the idle connection, and returns the reason.
    fn closed(&self, conn: &mut Self::Conn) -> impl Future<Output = String>;
}

/// Handle of a session. The connection is closed when the last handle is dropped.
pub(super) struct SessionHandle<C: Client> {
    requests: mpsc::UnboundedSender<SessionRequest<C>>,
    /// Number of the connection that carried the latest call, from 1.
    last_used_connection: Rc<Cell<u64>>,
}

impl<C: Client> Clone for SessionHandle<C> {
    fn clone(&self) -> Self {
        SessionHandle { requests: self.requests.clone(), last_used_connection: self.last_used_connection.clone() }
    }
}

pub(super) struct SessionConfig {
    pub(super) endpoint: Endpoint,
    /// The session's name, unique within the replica.
    pub(super) name: String,
    /// The timeout for each round trip while reconnecting.
    pub(super) timeout: Duration,
    /// The session's settings, for the event log.
    pub(super) settings: BTreeMap<String, String>,
    /// Called when the connection is lost unexpectedly. `SessionHandle::discard` does not trigger it.
    pub(super) on_lost: Box<dyn Fn()>,
}

enum SessionRequest<C: Client> {
    Call(QueuedCall<C>),
    Discard,
}

struct QueuedCall<C: Client> {
    call: C::Call,
    deadline: Instant,
    /// If given, send the call only on the connection with this number.
    only_on_connection: Option<u64>,
    answer: Box<dyn FnOnce(C::Answer)>,
}

/// The timeout for each round trip of the initial connect. It is generous, because all replicas of a run start at once.
const FIRST_CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The initial reconnect backoff. It doubles after each failure, up to `MAX_BACKOFF_MS`.
const FIRST_BACKOFF_MS: u64 = 15;
const MAX_BACKOFF_MS: u64 = 250;
/// How many times to yield before declaring a timeout. Yielding lets other tasks read a reply that has already arrived.
const YIELD_COUNT: usize = 8;

/// A timeout that no run lives to see.
const NEVER: Duration = Duration::from_secs(365 * 86_400);

/// The timeout of a payment or an audit row. In lockstep they wait for as long as a fault holds them back.
pub(super) fn long_timeout(setup: &Setup, minimum: Duration) -> Duration {
    if setup.is_in_lockstep() { NEVER } else { (Duration::from_millis(setup.store_timeout_ms) * 10).max(minimum) }
}

/// Lets all ready tasks run.
pub(super) async fn yield_to_ready_tasks() {
    for _ in 0..YIELD_COUNT {
        tokio::task::yield_now().await;
    }
}

impl<C: Client> SessionHandle<C> {
    /// Spawns the session's task. The returned receiver completes after the first successful connection.
    pub(super) fn start(
        context: Rc<ReplicaContext>,
        client: C,
        spec: SessionConfig,
    ) -> (SessionHandle<C>, oneshot::Receiver<()>) {
        let (requests, inbox) = mpsc::unbounded_channel();
        let (opened, opened_receiver) = oneshot::channel();
        let last_used_connection = Rc::new(Cell::new(0));
        let session = SessionHandle { requests, last_used_connection: last_used_connection.clone() };
        let task = SessionTask {
            context,
            client,
            spec,
            inbox,
            queue: VecDeque::new(),
            opened: Some(opened),
            connection_number: 0,
            last_used_connection,
        };
        tokio::task::spawn_local(task.run());
        (session, opened_receiver)
    }

    /// Sends a call. The `answer` callback receives the reply, or a failure shortly after `deadline`.
    pub(super) fn call(&self, call: C::Call, deadline: Instant, answer: impl FnOnce(C::Answer) + 'static) {
        self.queue(QueuedCall { call, deadline, only_on_connection: None, answer: Box::new(answer) });
    }

    /// Sends a call only if the connection is still the one that carried the previous call. Use it for calls in a
    /// transaction that an earlier call has begun.
    pub(super) fn call_on_same_connection(
        &self,
        call: C::Call,
        deadline: Instant,
        answer: impl FnOnce(C::Answer) + 'static,
    ) {
        self.queue(QueuedCall {
            call,
            deadline,
            only_on_connection: Some(self.last_used_connection.get()),
            answer: Box::new(answer),
        });
    }

    fn queue(&self, mut pending: QueuedCall<C>) {
        // From here on, the deadline is on a clock that includes repeated time.
        pending.deadline += repeated_time();
        // Sending cannot fail, because the session's task runs as long as a handle exists.
        let _ = self.requests.send(SessionRequest::Call(pending));
    }

    /// Closes the connection at once and opens a new one. Does nothing if none is open.
    pub(super) fn discard(&self) {
        let _ = self.requests.send(SessionRequest::Discard);
    }
}

/// The task that owns the connection.
struct SessionTask<C: Client> {
    context: Rc<ReplicaContext>,
    client: C,
    spec: SessionConfig,
    inbox: mpsc::UnboundedReceiver<SessionRequest<C>>,
    queue: VecDeque<QueuedCall<C>>,
    opened: Option<oneshot::Sender<()>>,
    /// Number of the current connection, from 1.
    connection_number: u64,
    /// The sequence number of the connection that carried the latest call. Shared with the `SessionHandle` handles.
    last_used_connection: Rc<Cell<u64>>,
}

enum CallResult<C: Client> {
    Answered(C::Answer),
    Lost(ConnectionError),
    TimedOut,
    Discarded,
    Abandoned,
}

impl<C: Client> SessionTask<C> {
    async fn run(mut self) {
        while let Some(conn) = self.open().await {
            self.connection_number += 1;
            self.context.emit(Kind::SessionOpened {
                endpoint: self.spec.endpoint,
                session: self.spec.name.clone(),
                settings: self.spec.settings.clone(),
            });
            if let Some(opened) = self.opened.take() {
                let _ = opened.send(());
            }
            let why = self.serve(conn).await;
            let is_needed = why.is_some();
            let why = why.map_or(Why::NotNeeded.into(), LoggedWhy::Other);
            self.context.emit(Kind::SessionClosed {
                endpoint: self.spec.endpoint,
                session: self.spec.name.clone(),
                why,
            });
            if !is_needed {
                return;
            }
        }
    }

    /// Connects, with retries. `None` if all handles were dropped.
    async fn open(&mut self) -> Option<C::Conn> {
        let mut backoff_ms = FIRST_BACKOFF_MS;
        loop {
            let limit = if self.opened.is_some() { FIRST_CONNECT_TIMEOUT } else { self.spec.timeout };
            let SessionTask { client, inbox, queue, context, .. } = self;
            match queue_calls_during(context, inbox, queue, client.open(limit)).await? {
                Ok(conn) => return Some(conn),
                Err(error) => tracing::debug!("{}: {error}", self.spec.name),
            }
            let jittered = backoff_ms / 2 + u64::from(context.random_jitter()) % backoff_ms;
            queue_calls_during(context, inbox, queue, sleep(Duration::from_millis(jittered))).await?;
            backoff_ms = (backoff_ms * 2).min(MAX_BACKOFF_MS);
        }
    }

    /// Sends calls until the connection closes, and returns why it closed. Returns `None` if all `SessionHandle` handles were
    /// dropped.
    async fn serve(&mut self, mut conn: C::Conn) -> Option<String> {
        loop {
            let pending = match self.queue.pop_front() {
                Some(pending) => pending,
                None => tokio::select! {
                    biased;
                    request = self.inbox.recv() => match request? {
                        SessionRequest::Call(pending) => pending,
                        SessionRequest::Discard => return Some("discarded".to_owned()),
                    },
                    why = self.client.closed(&mut conn) => {
                        (self.spec.on_lost)();
                        return Some(why);
                    }
                },
            };
            if Instant::now() + repeated_time() >= pending.deadline
                || pending.only_on_connection.is_some_and(|number| number != self.connection_number)
            {
                (pending.answer)(C::NOT_SENT);
                continue;
            }
            self.last_used_connection.set(self.connection_number);
            let SessionTask { client, inbox, queue, context, .. } = self;
            let call_result =
                await_answer(context, inbox, queue, client.call(&mut conn, pending.call), pending.deadline).await;
            match call_result {
                CallResult::Answered(answer) => (pending.answer)(answer),
                CallResult::TimedOut => (pending.answer)(C::UNKNOWN),
                CallResult::Lost(why) => {
                    drop(conn);
                    (pending.answer)(C::UNKNOWN);
                    (self.spec.on_lost)();
                    return Some(why.to_string());
                }
                CallResult::Discarded => {
                    drop(conn);
                    (pending.answer)(C::UNKNOWN);
                    return Some("discarded".to_owned());
                }
                CallResult::Abandoned => return None,
            }
        }
    }
}

/// Polls the future `awaited` while the session is disconnected. Incoming calls are queued, and fail with `NOT_SENT` at
/// their deadlines.
async fn queue_calls_during<C: Client, T>(
    context: &ReplicaContext,
    inbox: &mut mpsc::UnboundedReceiver<SessionRequest<C>>,
    queue: &mut VecDeque<QueuedCall<C>>,
    awaited: impl Future<Output = T>,
) -> Option<T> {
    let mut awaited = pin!(awaited);
    loop {
        let earliest = queue.iter().map(|pending| pending.deadline).min();
        tokio::select! {
            biased;
            done = &mut awaited => return Some(done),
            request = inbox.recv() => match request? {
                SessionRequest::Call(pending) if pending.only_on_connection.is_some() => (pending.answer)(C::NOT_SENT),
                SessionRequest::Call(pending) => queue.push_back(pending),
                SessionRequest::Discard => {}
            },
            now = wait_for_deadline(context, earliest) => {
                while let Some(expired_index) = queue.iter().position(|pending| pending.deadline <= now) {
                    if let Some(pending) = queue.remove(expired_index) {
                        (pending.answer)(C::NOT_SENT);
                    }
                }
            }
        }
    }
}

/// Waits for a deadline, or for the order to time out early. Returns the deadline.
async fn wait_for_deadline(context: &ReplicaContext, deadline: Option<Instant>) -> Instant {
    let Some(deadline) = deadline else { return std::future::pending().await };
    loop {
        let real_deadline = deadline - repeated_time();
        let time_left = real_deadline.saturating_duration_since(Instant::now());
        if time_left >= NEVER / 2 {
            return std::future::pending().await;
        }
        let _registration = context.register_timer(now().plus(time_left.as_millis() as u64 + 1));
        tokio::select! {
            () = sleep_until(real_deadline) => return deadline,
            () = context.timeout_requested.notified() => return deadline,
            () = context.time_skipped.notified() => {}
        }
    }
}

/// Waits for the answer to a call. Further calls are queued.
async fn await_answer<C: Client>(
    context: &ReplicaContext,
    inbox: &mut mpsc::UnboundedReceiver<SessionRequest<C>>,
    queue: &mut VecDeque<QueuedCall<C>>,
    answer: impl Future<Output = Result<C::Answer, ConnectionError>>,
    deadline: Instant,
) -> CallResult<C> {
    let mut answer = pin!(answer);
    let to_result =
        |answer: Result<C::Answer, ConnectionError>| answer.map_or_else(CallResult::Lost, CallResult::Answered);
    loop {
        tokio::select! {
            biased;
            done = &mut answer => return to_result(done),
            request = inbox.recv() => match request {
                Some(SessionRequest::Call(pending)) => queue.push_back(pending),
                Some(SessionRequest::Discard) => return CallResult::Discarded,
                None => return CallResult::Abandoned,
            },
            _ = wait_for_deadline(context, Some(deadline)) => {
                let mut yielding = pin!(yield_to_ready_tasks());
                return tokio::select! {
                    biased;
                    done = &mut answer => to_result(done),
                    () = &mut yielding => CallResult::TimedOut,
                };
            }
        }
    }
}

/// Applies a timeout to one step of opening a connection.
async fn with_timeout<T, E: Into<ConnectionError>>(
    limit: Duration,
    step: impl Future<Output = Result<T, E>>,
) -> Result<T, ConnectionError> {
    timeout(limit, step).await.map_err(|_| ConnectionError::Timeout)?.map_err(Into::into)
}
