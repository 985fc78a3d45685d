//! The background tasks that write the links' messages and the bank's payments to a run's event log.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use domain::action::Direction;
use domain::event::{Kind, Source};
use domain::ids::{Endpoint, SinkName};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::log::Recorder;
use super::observer::Observer;
use super::traffic::Traffic;
use crate::bank::SettledPayment;
use crate::link::ForwardedMessage;

/// How long an ending run waits for pending network messages and payments to be logged.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct LogWriters {
    /// Cancelled when the run ends. The tasks then drain their channels and stop.
    shutdown: CancellationToken,
    tasks: TaskTracker,
}

impl LogWriters {
    pub(super) fn spawn(
        messages: mpsc::UnboundedReceiver<ForwardedMessage>,
        effects: mpsc::UnboundedReceiver<SettledPayment>,
        recorder: &Recorder,
        traffic: &Arc<Traffic>,
        observer: &Arc<Observer>,
    ) -> LogWriters {
        let (shutdown, tasks) = (CancellationToken::new(), TaskTracker::new());
        tasks.spawn(forward(messages, shutdown.clone(), {
            let (traffic, observer) = (traffic.clone(), observer.clone());
            let mut replies = LatestAdapterReplies::default();
            move |message| record_message(&traffic, &observer, &mut replies, message)
        }));
        tasks.spawn(forward(effects, shutdown.clone(), {
            let recorder = recorder.clone();
            move |effect| record_effect(&recorder, effect)
        }));
        tasks.spawn({
            let (traffic, shutdown) = (traffic.clone(), shutdown.clone());
            async move { shutdown.run_until_cancelled(traffic.run()).await.unwrap_or_default() }
        });
        LogWriters { shutdown, tasks }
    }

    /// Stops the writer tasks, and waits up to `FLUSH_TIMEOUT` for them to log their pending events.
    pub(super) async fn finish(&self) {
        self.shutdown.cancel();
        self.tasks.close();
        if timeout(FLUSH_TIMEOUT, self.tasks.wait()).await.is_err() {
            tracing::warn!("timed out writing the event log; the run's last events may be missing");
        }
    }
}

/// Passes every item from `items` to `record`. Once `shutdown` is cancelled, drains the channel and returns.
async fn forward<T>(mut items: mpsc::UnboundedReceiver<T>, shutdown: CancellationToken, mut record: impl FnMut(T)) {
    while let Some(Some(item)) = shutdown.run_until_cancelled(items.recv()).await {
        record(item);
    }
    while let Ok(item) = items.try_recv() {
        record(item);
    }
}

/// The latest reply on each link of an adapter. A library that polls gets the same reply many times a second, and to
/// read all locks after each would cost more than the poll. If a key did change, Redis notifies the observer.
#[derive(Default)]
struct LatestAdapterReplies(BTreeMap<(String, Endpoint), String>);

impl LatestAdapterReplies {
    fn is_repeated_reply(&mut self, reply: &ForwardedMessage) -> bool {
        let Some(decoded) = &reply.decoded else { return false };
        let previous = self.0.insert((reply.replica.clone(), reply.endpoint), decoded.text.clone());
        previous.as_ref() == Some(&decoded.text)
    }
}

/// Logs a message that a link has forwarded, unless it is replication traffic. After a store's reply, asks the
/// observer to read the locks again, because the command may have changed them.
fn record_message(
    traffic: &Traffic,
    observer: &Observer,
    replies: &mut LatestAdapterReplies,
    message: ForwardedMessage,
) {
    if message.endpoint.primary().is_some() {
        return;
    }
    let is_store = message.endpoint != Endpoint::Bank;
    let may_have_changed = is_store && message.direction == Direction::Reply && !replies.is_repeated_reply(&message);
    traffic.record_forwarded(message);
    if may_have_changed {
        observer.request_read();
    }
}

fn record_effect(recorder: &Recorder, settled: SettledPayment) {
    let SettledPayment { at_us, attempt, lock, slot, epoch, answer, nth } = settled;
    let kind = Kind::EffectSettled { attempt, lock, slot, epoch, answer, nth };
    recorder.record(at_us, None, Source::Sink(SinkName::Bank), kind);
}
