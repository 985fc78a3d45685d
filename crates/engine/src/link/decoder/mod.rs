//! Decodes the traffic between an adapter and a store. The decoded messages appear in the event log, and tell `hold`
//! faults which messages to hold back.
//!
//! Many lock libraries connect inside `acquire`. If a `hold` fault blocked their handshake, they would never send the
//! lock command. So on an adapter's connections, the fault catches only some requests, and blocks those or their
//! replies: all from a given number on, or else those that look as if they may write.

mod etcd;
mod postgres;
mod redis;
pub(super) mod redis_scripts;
#[cfg(test)]
mod tests;
mod zookeeper;

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use domain::action::Direction;
use domain::ids::Endpoint;

use super::error_reply::FallibleCommand;
use super::rules::{HeldDirections, LinkRules};
use crate::text::shortened;
use crate::wire::{Cursor, ParseError};

/// The decoder stops decoding a connection if it has to buffer more than this many bytes.
const MAX_MESSAGE_BYTES: usize = 256 << 10;
/// How much of a Postgres message or a Redis value is decoded. The rest is skipped.
const MAX_DECODED_BYTES: usize = 128 << 10;
const MAX_LOGGED_REQUEST_CHARS: usize = 1500;

/// A request or a reply as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decoded {
    /// The sequence number of the request on its connection. A reply has the same number as its request.
    pub nth: u64,
    pub text: String,
    /// Whether a `hold` fault starts to block the connection at this request, by holding back the request or its reply.
    pub is_held: bool,
    pub(super) fallible_span: Option<FallibleSpan>,
}

/// The first command of a request that can be made to fail, and where it is among all that the client has sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct FallibleSpan {
    pub command: FallibleCommand,
    pub bytes: Range<usize>,
}

impl Decoded {
    /// The number of the error with which a store ends an idle connection. No request has it.
    pub const UNASKED: u64 = 0;
}

/// Counts the requests that adapters send on one link, across all its connections.
#[derive(Clone, Default)]
pub(super) struct RequestCounter(Arc<AtomicU64>);

impl RequestCounter {
    pub(super) fn total(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    /// Counts a request and returns its number, from 1.
    fn count(&self) -> u64 {
        self.0.fetch_add(1, Ordering::Relaxed) + 1
    }
}

#[derive(Clone, Default)]
struct ParsedRequest {
    text: String,
    may_write: bool,
}

/// A store's wire protocol. Each method reads one protocol message, and returns `None` if the request or reply
/// continues in further messages.
trait Protocol {
    fn request(&mut self, input: &mut Cursor) -> Result<Option<ParsedRequest>, ParseError>;
    fn reply(&mut self, input: &mut Cursor) -> Result<Option<String>, ParseError>;

    /// The number of the request that the latest reply belongs to, if the store may answer out of order.
    fn answered_request_number(&self) -> Option<u64> {
        None
    }

    /// Whether the latest reply was the store's reason to end the connection.
    fn has_hung_up(&self) -> bool {
        false
    }

    /// The command that the client's latest message has completed, with its length in bytes.
    fn take_fallible(&mut self) -> Option<(FallibleCommand, usize)> {
        None
    }

    /// Whether the rest of a long message from the store is still to come.
    fn is_skipping_reply(&self) -> bool {
        false
    }
}

/// How many bytes of a long message are still to be skipped.
#[derive(Default)]
struct BytesToSkip(usize);

impl BytesToSkip {
    /// Returns whether `input` had any of them.
    fn skip(&mut self, input: &mut Cursor) -> bool {
        let count = self.0.min(input.0.len());
        input.0 = &input.0[count..];
        self.0 -= count;
        count > 0
    }
}

#[derive(Default)]
pub(super) struct Decoder {
    /// `None` for an unknown store, and after decoding has stopped because of an invalid or oversized message.
    protocol: Option<Box<dyn Protocol>>,
    /// Bytes that are not decoded yet: index 0 for requests, index 1 for replies.
    unread: [Vec<u8>; 2],
    request_count: u64,
    reply_count: u64,
    /// The sequence number of the latest request that a `hold` fault catches.
    last_held_request: u64,
    link_counter: RequestCounter,
    bytes_sent: usize,
    /// The first command that can be made to fail in the request that is being read.
    fallible_span: Option<FallibleSpan>,
}

impl Decoder {
    pub(super) fn new(endpoint: Endpoint, link_counter: RequestCounter) -> Decoder {
        let protocol: Option<Box<dyn Protocol>> = match endpoint {
            Endpoint::Postgres => Some(Box::<postgres::PostgresDecoder>::default()),
            Endpoint::Etcd => Some(Box::<etcd::EtcdDecoder>::default()),
            Endpoint::ZooKeeper => Some(Box::<zookeeper::ZooKeeperDecoder>::default()),
            Endpoint::Other => None,
            _ => Some(Box::<redis::RedisDecoder>::default()),
        };
        Decoder { protocol, link_counter, ..Decoder::default() }
    }

    /// Whether a request that a `hold` fault catches is still unanswered. The fault blocks this connection only while
    /// that is true.
    pub(super) fn has_held_request(&self) -> bool {
        self.last_held_request > self.reply_count
    }

    pub(super) fn is_between_replies(&self) -> bool {
        self.protocol.as_ref().is_none_or(|protocol| self.unread[1].is_empty() && !protocol.is_skipping_reply())
    }

    /// Buffers `bytes` and returns the messages that are now complete.
    pub(super) fn feed(&mut self, direction: Direction, bytes: &[u8], rules: &LinkRules) -> Vec<Decoded> {
        if direction == Direction::Request {
            self.bytes_sent += bytes.len();
        }
        let side = usize::from(direction == Direction::Reply);
        let unread = [&std::mem::take(&mut self.unread[side]), bytes].concat();
        let (mut input, mut messages) = (Cursor(&unread), Vec::new());
        while let Some(protocol) = &mut self.protocol {
            let rest = input.0;
            let message = match direction {
                Direction::Request => {
                    let request = protocol.request(&mut input);
                    if let Some((command, length)) = protocol.take_fallible() {
                        let end = self.bytes_sent - input.0.len();
                        self.fallible_span.get_or_insert(FallibleSpan { command, bytes: end - length..end });
                    }
                    request.map(|request| Some(self.count_request(request?, rules)))
                }
                Direction::Reply => protocol.reply(&mut input).map(|reply| self.count_reply(&reply?)),
            };
            match message {
                Ok(message) => messages.extend(message),
                Err(ParseError::Incomplete) if rest.len() <= MAX_MESSAGE_BYTES => {
                    self.unread[side] = rest.to_vec();
                    return messages;
                }
                Err(_) => self.protocol = None,
            }
        }
        self.fallible_span = None;
        let text = format!("({} bytes that the lab cannot read)", bytes.len());
        messages.extend(match direction {
            Direction::Request if self.request_count > self.reply_count => None,
            Direction::Request => Some(self.count_request(ParsedRequest { text, may_write: true }, rules)),
            Direction::Reply => self.count_reply(&text),
        });
        messages
    }

    fn count_request(&mut self, request: ParsedRequest, rules: &LinkRules) -> Decoded {
        let number = self.link_counter.count();
        let is_caught_by_hold = rules.first_held_request.map_or(request.may_write, |first| number >= first);
        let is_held = rules.hold != HeldDirections::default() && is_caught_by_hold && !self.has_held_request();
        self.request_count += 1;
        if is_caught_by_hold {
            self.last_held_request = self.request_count;
        }
        Decoded {
            nth: self.request_count,
            text: shortened(&request.text, MAX_LOGGED_REQUEST_CHARS),
            is_held,
            fallible_span: self.fallible_span.take(),
        }
    }

    /// Gives a reply the sequence number of its request. Returns `None` if no request awaits a reply, as with a
    /// notification.
    fn count_reply(&mut self, text: &str) -> Option<Decoded> {
        let nth = if self.reply_count < self.request_count {
            self.reply_count += 1;
            self.protocol.as_ref().and_then(|protocol| protocol.answered_request_number()).unwrap_or(self.reply_count)
        } else {
            self.protocol.as_ref()?.has_hung_up().then_some(Decoded::UNASKED)?
        };
        Some(Decoded { nth, text: shortened(text, 80), is_held: false, fallible_span: None })
    }
}

/// Puts a script or a statement on one line.
fn one_line(text: &str) -> String {
    shortened(&text.split_whitespace().collect::<Vec<_>>().join(" "), 600)
}
