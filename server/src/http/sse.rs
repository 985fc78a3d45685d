//! Event streams (server-sent events) for runs, the matrix and the lesson. A stream reads the run's log by event
//! number, so a slow reader never misses an event. The stream ends with its run or with the server.
//!
//! Browsers open at most six connections per host, across all tabs, so only a few streams per browser may stay open. A
//! newly opened page evicts the browser's oldest stream. A stream over the limit sends the existing events and ends,
//! and the page reconnects after a second.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::sse::{Event as Message, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use engine::run::log::Log;
use parking_lot::Mutex;
use prometheus_client::metrics::gauge::Gauge;
use serde::Deserialize;
use tokio::sync::watch;
use tokio_stream::{Stream, StreamExt};
use tokio_util::sync::CancellationToken;

use super::App;
use super::learner::Learner;
use super::problem::ApiError;
use crate::live::WatchGuard;

/// The maximum number of events in one message.
const MAX_EVENTS_PER_MESSAGE: usize = 500;
/// The maximum number of open event streams across all browsers.
const MAX_STREAMS: usize = 64;
/// The maximum number of open event streams per browser. A browser opens at most six connections to a host, so three
/// remain for other requests.
const MAX_STREAMS_PER_BROWSER: usize = 3;
/// How soon a page reconnects after its stream has ended.
const RECONNECT_DELAY: Duration = Duration::from_secs(1);
/// How often an idle stream sends a comment, to notice when the client has disconnected.
const KEEP_ALIVE: Duration = Duration::from_secs(10);

pub fn router() -> Router<App> {
    Router::new()
        .route("/api/runs/{id}/events", get(events))
        .route("/api/matrix/events", get(matrix))
        .route("/api/lesson/events", get(lesson))
}

#[derive(Deserialize)]
struct StreamStart {
    #[serde(default)]
    after: u64,
    /// Send events in the binary format of `domain::packed` instead of JSON.
    #[serde(default)]
    packed: bool,
}

async fn events(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(start): Query<StreamStart>,
    learner: Learner,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let last_event_id = last_event(&headers);
    let after = last_event_id.unwrap_or(start.after);
    let (log, watching) = match app.sessions.get(&id) {
        Some(live) => {
            if live.owner() != learner.0 {
                app.sessions.keep_link(&id);
            }
            (live.log(), Some(live.watch()))
        }

        None => (app.archive.log(&id).await?, None),
    };
    if log.is_ended() && after >= log.newest() {
        // This status tells an `EventSource` not to reconnect.
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    // Reject a position beyond the end of the log, because the client would wait forever for those events.
    if after > log.newest() {
        let count = log.newest();
        return Err(ApiError::Bad(format!("This run has only {count} events, so there are none after {after}.")));
    }
    let reader = LogReader {
        log,
        after,
        packed: start.packed,
        permit: app.streams.open(&learner.0, last_event_id.is_some(), &app.metrics.streams),
        _watching: watching,
        sent: app.metrics.events_sent.clone(),
        shutdown: app.shutdown.clone(),
    };
    Ok(respond(first_message(after).chain(reader.stream())))
}

/// The header tells nginx to pass on each message at once, instead of waiting for a full buffer.
fn respond(messages: impl Stream<Item = Result<Message, Infallible>> + Send + 'static) -> Response {
    ([("x-accel-buffering", "no")], Sse::new(messages).keep_alive(KeepAlive::new().interval(KEEP_ALIVE)))
        .into_response()
}

/// The last event that a browser received before it reconnected.
fn last_event(headers: &HeaderMap) -> Option<u64> {
    headers.get("last-event-id")?.to_str().ok()?.parse().ok()
}

/// The first message of an event stream. It tells the browser how soon to reconnect, and after which event to resume.
fn first_message(after: u64) -> impl Stream<Item = Result<Message, Infallible>> {
    tokio_stream::once(Ok(Message::default().retry(RECONNECT_DELAY).id(after.to_string())))
}

/// Notify the matrix page of changes. The page then fetches its new content.
async fn matrix(State(app): State<App>, learner: Learner, headers: HeaderMap) -> Response {
    changes(&app, &learner, &headers, app.matrix_queue.changes())
}

/// Notify the lesson's pages of changes.
async fn lesson(State(app): State<App>, learner: Learner, headers: HeaderMap) -> Response {
    changes(&app, &learner, &headers, app.tutor.changes())
}

fn changes(app: &App, learner: &Learner, headers: &HeaderMap, changes: watch::Receiver<u64>) -> Response {
    let last_event_id = last_event(headers);
    let permit = app.streams.open(&learner.0, last_event_id.is_some(), &app.metrics.streams);
    let known_count = last_event_id.unwrap_or_else(|| *changes.borrow());
    let state = (changes, known_count, app.shutdown.clone(), permit);
    let stream = futures_util::stream::unfold(state, |(mut changes, known_count, shutdown, permit)| async move {
        let changed = changes.wait_for(|count| *count != known_count);
        let count = tokio::select! {
            biased;
            () = shutdown.cancelled() => return None,
            count = changed => *count.ok()?,
            () = evicted(permit.as_ref()) => return None,
        };
        let message = Message::default().event("changed").id(count.to_string()).data(count.to_string());
        Some((Ok::<_, Infallible>(message), (changes, count, shutdown, permit)))
    });
    respond(first_message(known_count).chain(stream))
}

/// The open streams of each browser, oldest first.
#[derive(Clone, Default)]
pub struct Streams(Arc<Mutex<BTreeMap<String, VecDeque<CancellationToken>>>>);

impl Streams {
    /// Gets a permit for a long-lived stream. At the limit, a newly opened page evicts its browser's oldest stream. A
    /// reconnecting page gets `None`, or else pages would keep evicting each other.
    fn open(&self, learner: &str, is_reconnect: bool, gauge: &Gauge) -> Option<StreamPermit> {
        let mut streams = self.0.lock();
        let total: usize = streams.values().map(VecDeque::len).sum();
        let own_count = streams.get(learner).map_or(0, VecDeque::len);
        if own_count >= MAX_STREAMS_PER_BROWSER || total >= MAX_STREAMS {
            let oldest = streams.get_mut(learner).filter(|_| !is_reconnect)?.pop_front()?;
            oldest.cancel();
        }
        let evicted = CancellationToken::new();
        streams.entry(learner.to_owned()).or_default().push_back(evicted.clone());
        gauge.inc();
        Some(StreamPermit { streams: self.clone(), learner: learner.to_owned(), evicted, gauge: gauge.clone() })
    }
}

/// A permit to keep one event stream open. Dropping the permit releases it.
struct StreamPermit {
    streams: Streams,
    learner: String,
    /// Cancelled when a newer stream evicts this one.
    evicted: CancellationToken,
    gauge: Gauge,
}

/// Waits until a newer stream evicts this one. Returns immediately if the stream has no permit.
async fn evicted(permit: Option<&StreamPermit>) {
    if let Some(permit) = permit {
        permit.evicted.cancelled().await;
    }
}

impl Drop for StreamPermit {
    fn drop(&mut self) {
        self.gauge.dec();
        // Cancel this stream's token, then remove all cancelled tokens from its browser's list.
        self.evicted.cancel();
        let mut all = self.streams.0.lock();
        if let Some(own) = all.get_mut(&self.learner) {
            own.retain(|token| !token.is_cancelled());
            if own.is_empty() {
                all.remove(&self.learner);
            }
        }
    }
}

/// Reads a run's log on behalf of one event stream.
struct LogReader {
    log: Arc<Log>,
    after: u64,
    packed: bool,
    /// The permit to stay open. Without it, the stream sends the events logged so far and ends.
    permit: Option<StreamPermit>,
    _watching: Option<WatchGuard>,
    sent: prometheus_client::metrics::counter::Counter,
    shutdown: CancellationToken,
}

impl LogReader {
    fn stream(self) -> impl Stream<Item = Result<Message, Infallible>> {
        futures_util::stream::unfold(self, |mut reader| async move {
            let message = reader.next().await?;
            Some((Ok(message), reader))
        })
    }

    /// Waits for the next batch of events. Returns `None` once the run has ended, the server shuts down, or the stream
    /// limit forces this stream to close.
    async fn next(&mut self) -> Option<Message> {
        loop {
            let mut changed = self.log.changed();
            let page = self.log.page(self.after, MAX_EVENTS_PER_MESSAGE);
            if let Some(last) = page.last() {
                self.after = last.seq;
                self.sent.inc_by(page.len() as u64);
                let events: Vec<&domain::event::Event> = page.iter().map(Arc::as_ref).collect();
                let message = Message::default().event("events").id(self.after.to_string());
                if self.packed {
                    return Some(message.data(domain::packed::pack_text(&events)));
                }
                let message = message.json_data(&events);
                return message.inspect_err(|error| tracing::error!(%error, "an event cannot be serialized")).ok();
            }
            if self.log.is_ended() {
                return None;
            }
            tokio::select! {
                () = self.shutdown.cancelled() => return None,
                () = evicted(self.permit.as_ref()) => return None,
                changed = changed.changed() => changed.ok()?,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_browser_cannot_keep_all_its_connections_busy_with_streams() {
        let (streams, gauge) = (Streams::default(), Gauge::default());
        let open = |reconnects| streams.open("me", reconnects, &gauge);
        let mut first: Vec<StreamPermit> = (0..MAX_STREAMS_PER_BROWSER).map(|_| open(false).unwrap()).collect();
        // At the stream limit, a reconnecting page is refused.
        assert!(open(true).is_none());
        assert!(first.iter().all(|permit| !permit.evicted.is_cancelled()));
        // A newly opened page evicts the oldest stream.
        let new = open(false).unwrap();
        assert!(first[0].evicted.is_cancelled() && !first[1].evicted.is_cancelled());
        assert!(streams.open("another", true, &gauge).is_some());
        // Dropping the evicted stream must not free a permit, because the newer stream now holds it.
        first.remove(0);
        assert!(open(true).is_none());
        drop(new);
        let back = open(true).unwrap();
        assert!(!back.evicted.is_cancelled());
        drop((first, back));
        assert!(streams.0.lock().is_empty());
        assert_eq!(gauge.get(), 0);
    }
}
