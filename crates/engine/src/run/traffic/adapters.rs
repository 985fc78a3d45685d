//! Logs the messages between adapters and stores. Logging is rate-limited, because a library that polls for a busy lock
//! would otherwise fill the log.

use std::collections::HashSet;

use domain::action::Direction;
use domain::event::{Kind, Source};

use crate::link::{Decoded, ForwardedMessage};
use crate::run::log::Recorder;

/// After a burst of `MAX_BURST_REQUESTS` requests, one request per `REQUEST_INTERVAL_US` is logged.
const MAX_BURST_REQUESTS: u64 = 2000;
const REQUEST_INTERVAL_US: u64 = 10_000;
/// A log with this many events gets no more traffic, so that the run can still be imported.
const MAX_EVENTS: u64 = 50_500;

#[derive(Default)]
pub struct AdapterTraffic {
    /// The rate limiter's state. Each logged request moves this time forward by `REQUEST_INTERVAL_US`. Requests are not
    /// logged while it is too far in the future.
    busy_until_us: u64,
    /// The logged requests that have no reply yet, as pairs of connection number and request number.
    unanswered: HashSet<(u64, u64)>,
    has_reported_omission: bool,
}

impl AdapterTraffic {
    pub fn record(
        &mut self,
        recorder: &Recorder,
        forwarded: ForwardedMessage,
        Decoded { nth, text, is_held, .. }: Decoded,
    ) {
        let ForwardedMessage { replica, endpoint, connection, direction, at_us, .. } = forwarded;
        let is_over_limit = self.busy_until_us > at_us + MAX_BURST_REQUESTS * REQUEST_INTERVAL_US
            || recorder.log().newest() > MAX_EVENTS;
        let is_logged = match direction {
            Direction::Reply if nth == Decoded::UNASKED => !is_over_limit,
            Direction::Reply => self.unanswered.remove(&(connection, nth)),
            Direction::Request if !is_held && is_over_limit => false,
            Direction::Request => {
                self.busy_until_us = self.busy_until_us.max(at_us) + REQUEST_INTERVAL_US;
                self.unanswered.insert((connection, nth))
            }
        };
        if is_logged {
            recorder.record(
                at_us,
                None,
                Source::Link { replica, endpoint },
                Kind::AdapterTraffic { connection, nth, direction, text, is_held },
            );
        } else if !std::mem::replace(&mut self.has_reported_omission, true) {
            let text = "The log omits store commands beyond 100 a second, and all once it is full.".to_owned();
            recorder.note(Kind::AdapterOutput { text });
        }
    }
}
