//! Writes replica events and network messages to the event log. Replica events are written immediately. A network
//! message is buffered until [`Correlator`] has matched it to a command.

mod adapters;

use std::time::Duration;

use domain::event::{Kind, Line, Source};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::correlate::{Correlator, LabelledMessage, LinkMessage, MATCH_TIMEOUT_US, SessionKey};
use super::log::Recorder;
use crate::clock;
use crate::link::ForwardedMessage;
use crate::protocol::session::SessionName;

pub struct Traffic {
    recorder: Recorder,
    correlator: Mutex<Correlator>,
    adapter_traffic: Mutex<adapters::AdapterTraffic>,
    /// Wakes [`Traffic::run`] when a message is buffered because it matches no command yet.
    message_buffered: Notify,
}

impl Traffic {
    pub fn new(recorder: Recorder) -> Traffic {
        Traffic {
            recorder,
            correlator: Mutex::default(),
            adapter_traffic: Mutex::default(),
            message_buffered: Notify::new(),
        }
    }

    /// Records an event that a replica has reported.
    pub fn record_line(&self, name: &str, incarnation: u32, line: Line) {
        let mut correlator = self.correlator.lock();
        correlator.add_event(name, incarnation, line.at_us, &line.kind);
        let source = Source::Replica { name: name.to_owned(), incarnation };
        self.recorder.record(line.at_us, None, source, line.kind);
        self.record(correlator.take_ready(clock::now_us()));
    }

    /// Logs a network message that a link has forwarded. The message is buffered until it can be matched to the
    /// replica's command that it belongs to.
    pub fn record_forwarded(&self, mut forwarded: ForwardedMessage) {
        if let Some(decoded) = forwarded.decoded.take() {
            return self.adapter_traffic.lock().record(&self.recorder, forwarded, decoded);
        }
        let mut correlator = self.correlator.lock();
        let now_us = clock::now_us();
        correlator.add_message(now_us, to_link_message(forwarded));
        self.record(correlator.take_ready(now_us));
        if correlator.is_waiting() {
            self.message_buffered.notify_one();
        }
    }

    /// Forgets a replica process. Call this when the process is gone and all its output is read.
    pub fn remove_process(&self, name: &str, incarnation: u32) {
        self.correlator.lock().remove_process(name, incarnation);
    }

    /// Logs buffered messages that could not be matched to a command in time. Runs until the future is dropped.
    pub async fn run(&self) {
        loop {
            self.message_buffered.notified().await;
            while self.correlator.lock().is_waiting() {
                sleep(Duration::from_micros(MATCH_TIMEOUT_US / 2)).await;
                let mut correlator = self.correlator.lock();
                self.record(correlator.take_ready(clock::now_us()));
            }
        }
    }

    /// Logs all buffered messages. Call this at the end of the run.
    pub fn flush(&self) {
        let mut correlator = self.correlator.lock();
        self.record(correlator.take_ready(u64::MAX));
    }

    fn record(&self, ready: Vec<LabelledMessage>) {
        for (message, label) in ready {
            let (command, name, attempt) = match label {
                Some(label) => (label.command, Some(label.name), label.attempt),
                None => (None, None, None),
            };
            let kind = Kind::LinkPassed {
                session: message.session.map(|key| key.session),
                command,
                name,
                attempt,
                direction: message.direction,
                kept_us: message.kept_us,
            };
            let source = Source::Link { replica: message.replica, endpoint: message.endpoint };
            self.recorder.record(message.at_us, None, source, kind);
        }
    }
}

fn to_link_message(forwarded: ForwardedMessage) -> LinkMessage {
    let session = forwarded.session.as_deref().and_then(|name| name.parse::<SessionName>().ok());
    let session = session.map(|name| SessionKey {
        replica: name.replica,
        incarnation: name.incarnation,
        endpoint: forwarded.endpoint,
        session: name.session,
    });
    LinkMessage {
        at_us: forwarded.at_us,
        kept_us: forwarded.kept_us,
        replica: forwarded.replica,
        endpoint: forwarded.endpoint,
        connection: forwarded.connection,
        session,
        direction: forwarded.direction,
    }
}
