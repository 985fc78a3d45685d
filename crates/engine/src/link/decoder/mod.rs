//! Decodes the traffic between an adapter and a store. The decoded messages appear in the event log, and tell `hold`
//! faults which messages to hold back.
//!
//! Many lock libraries connect inside `acquire`. If a `hold` fault blocked their handshake, they would never send the
//! lock command. So on an adapter's connections, the fault blocks only requests that may write, and their replies.

mod postgres;
mod redis;
#[cfg(test)]
mod tests;
mod zookeeper;

use locks::action::Direction;
use locks::ids::Endpoint;

use crate::text::shortened;
use crate::wire::{Cursor, Unreadable};

/// The decoder stops decoding a connection after a message of more than this many bytes.
const MAX_MESSAGE: usize = 256 << 10;

/// A request or a reply as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decoded {
    /// The sequence number of the request on its connection. A reply has the same number as its request.
    pub nth: u64,
    pub text: String,
    /// Whether a `hold` fault starts to block the connection at this request, by holding back the request or its reply.
    pub is_held: bool,
}

struct Request {
    text: String,
    may_write: bool,
}

/// A store's wire protocol. Each method reads one protocol message, and returns `None` if the request or reply
/// continues in further messages.
trait Protocol {
    fn request(&mut self, input: &mut Cursor) -> Result<Option<Request>, Unreadable>;
    fn reply(&mut self, input: &mut Cursor) -> Result<Option<String>, Unreadable>;
}

pub(super) struct Decoder {
    /// `None` after decoding has stopped because of an invalid or oversized message.
    protocol: Option<Box<dyn Protocol>>,
    /// Bytes that are not decoded yet: index 0 for requests, index 1 for replies.
    unread: [Vec<u8>; 2],
    requests: u64,
    replies: u64,
    /// The sequence number of the latest request that may write to the store.
    last_write: u64,
}

impl Decoder {
    pub(super) fn new(endpoint: Endpoint) -> Decoder {
        let protocol: Box<dyn Protocol> = match endpoint {
            Endpoint::Postgres => Box::<postgres::Postgres>::default(),
            Endpoint::ZooKeeper => Box::<zookeeper::ZooKeeper>::default(),
            _ => Box::new(redis::Redis),
        };
        Decoder { protocol: Some(protocol), unread: Default::default(), requests: 0, replies: 0, last_write: 0 }
    }

    /// Whether a request that may write to the store is still unanswered. A `hold` fault blocks this connection only
    /// while that is true.
    pub(super) fn is_writing(&self) -> bool {
        self.last_write > self.replies
    }

    /// Buffers `bytes` and returns the messages that are now complete. `has_hold` says whether a fault is holding back
    /// traffic on this link.
    pub(super) fn feed(&mut self, direction: Direction, bytes: &[u8], has_hold: bool) -> Vec<Decoded> {
        let side = usize::from(direction == Direction::Reply);
        let unread = [&std::mem::take(&mut self.unread[side]), bytes].concat();
        let (mut input, mut messages) = (Cursor(&unread), Vec::new());
        while let Some(protocol) = &mut self.protocol {
            let rest = input.0;
            let message = match direction {
                Direction::Request => {
                    protocol.request(&mut input).map(|request| Some(self.count_request(request?, has_hold)))
                }
                Direction::Reply => protocol.reply(&mut input).map(|reply| self.count_reply(&reply?)),
            };
            match message {
                Ok(message) => messages.extend(message),
                Err(Unreadable::Incomplete) if rest.len() <= MAX_MESSAGE => {
                    self.unread[side] = rest.to_vec();
                    return messages;
                }
                Err(_) => self.protocol = None,
            }
        }
        let text = format!("({} bytes that the lab cannot read)", bytes.len());
        messages.extend(match direction {
            Direction::Request if self.is_writing() => None,
            Direction::Request => Some(self.count_request(Request { text, may_write: true }, has_hold)),
            Direction::Reply => self.count_reply(&text),
        });
        messages
    }

    fn count_request(&mut self, request: Request, has_hold: bool) -> Decoded {
        let is_held = has_hold && request.may_write && !self.is_writing();
        self.requests += 1;
        if request.may_write {
            self.last_write = self.requests;
        }
        Decoded { nth: self.requests, text: shortened(&request.text, 1500), is_held }
    }

    /// Gives a reply the sequence number of its request. Returns `None` if no request awaits a reply, as with a
    /// notification.
    fn count_reply(&mut self, text: &str) -> Option<Decoded> {
        (self.replies < self.requests).then(|| {
            self.replies += 1;
            Decoded { nth: self.replies, text: shortened(text, 80), is_held: false }
        })
    }
}

/// Puts a script or a statement on one line.
fn one_line(text: &str) -> String {
    shortened(&text.split_whitespace().collect::<Vec<_>>().join(" "), 600)
}
