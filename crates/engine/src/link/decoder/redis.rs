//! Decodes versions 2 and 3 of the Redis protocol (RESP).

use std::collections::VecDeque;

use super::{
    BytesToSkip, Cursor, FallibleCommand, HEAD_BYTES, ParseError, ParsedRequest, Protocol, REQUEST_CHARS, one_line,
    redis_scripts,
};
use crate::wire::redis::{self, RespItem};
use crate::wire::{printable, text};

/// Commands that set up a connection or only read.
const READS: &str = "AUTH CLIENT COMMAND CONFIG EXISTS GET HELLO HEXISTS HGET INFO MGET MULTI PING PTTL SCRIPT SELECT \
                     SUBSCRIBE TIME TTL WATCH";
/// Redis runs these even while a script keeps it busy.
const NEVER_BUSY: &str = "AUTH DISCARD HELLO MULTI QUIT RESET UNWATCH WATCH";
/// Redis confirms each channel of these commands with a notification of the same name, and sends no other reply.
const SUBSCRIPTIONS: [&str; 6] =
    ["subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe"];
const MESSAGES: [&str; 3] = ["message", "pmessage", "smessage"];
/// Bounds memory if a client keeps sending while the server answers nothing.
const MAX_AWAITED: usize = 1 << 20;

#[derive(Default)]
pub(super) struct RedisDecoder {
    requests: ValueReader,
    replies: ValueReader,
    awaited: VecDeque<ExpectedReply>,
    /// In version 2, a notification looks like any list. Only a connection that has subscribed gets them.
    gets_notifications_as_lists: bool,
    /// How many bytes of the current command have been read.
    length: usize,
    fallible: Option<(FallibleCommand, usize)>,
    /// Whether a write has come since the last `MULTI`.
    has_written: bool,
}

/// What ends a request.
enum ExpectedReply {
    Reply,
    Confirmations { command: &'static str, missing: usize },
}

impl Protocol for RedisDecoder {
    fn request(&mut self, input: &mut Cursor) -> Result<Option<ParsedRequest>, ParseError> {
        let available = input.0.len();
        // Redis also accepts a command as a plain line.
        let value = match self.requests.is_idle() && !input.0.starts_with(b"*") {
            true => Some(FlatValue::of_line(&text(input.until(b"\n")?))),
            false => self.requests.read(input)?,
        };
        self.length += available - input.0.len();
        let Some(value) = value.filter(|value| value.count > 0) else { return Ok(None) };
        if self.awaited.len() > MAX_AWAITED {
            return Err(ParseError::Invalid);
        }
        let fallible = value.as_fallible(self.has_written);
        self.has_written &= value.begins_with(["MULTI"]).is_none();
        self.has_written |= fallible == Some(FallibleCommand::RedisWrite);
        self.fallible = fallible.zip(Some(std::mem::take(&mut self.length)));
        self.awaited.push_back(match value.begins_with(SUBSCRIPTIONS) {
            Some(command) => ExpectedReply::Confirmations { command, missing: value.count - 1 },
            None => ExpectedReply::Reply,
        });
        Ok(Some(ParsedRequest {
            text: value.words.join(" "),
            may_write: value.begins_with(READS.split(' ')).is_none(),
        }))
    }

    fn reply(&mut self, input: &mut Cursor) -> Result<Option<String>, ParseError> {
        let reply = self.replies.read(input)?.filter(|value| self.ends_a_request(value));
        Ok(reply.map(|value| {
            self.awaited.pop_front();
            value.words.join(" ")
        }))
    }

    fn take_fallible(&mut self) -> Option<(FallibleCommand, usize)> {
        self.fallible.take()
    }

    fn skips_a_reply(&self) -> bool {
        self.replies.to_skip.0 > 0
    }
}

impl RedisDecoder {
    fn ends_a_request(&mut self, value: &FlatValue) -> bool {
        let confirmed = value.begins_with(SUBSCRIPTIONS);
        let is_subscribing = matches!(self.awaited.front(), Some(ExpectedReply::Confirmations { .. }));
        let is_listed_notification = value.tag == b'*'
            && (self.gets_notifications_as_lists || is_subscribing)
            && confirmed.or(value.begins_with(MESSAGES)).is_some();
        if is_listed_notification && confirmed.is_some() {
            // A confirmation ends with the number of channels that are left.
            self.gets_notifications_as_lists = value.words.last().is_some_and(|channels| channels != "0");
        }
        match self.awaited.front_mut() {
            _ if value.tag != b'>' && !is_listed_notification => true,
            Some(ExpectedReply::Confirmations { command, missing }) if confirmed == Some(*command) => {
                *missing = missing.saturating_sub(1);
                *missing == 0
            }
            _ => false,
        }
    }
}

/// A command or a reply, without the structure of its lists and maps.
#[derive(Default)]
struct FlatValue {
    /// The first byte, which says what kind of value it is.
    tag: u8,
    /// The first of its `count` simple values.
    words: Vec<String>,
    count: usize,
}

impl FlatValue {
    fn of_line(line: &str) -> FlatValue {
        let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        FlatValue { tag: b'*', count: words.len(), words }
    }

    fn add(&mut self, word: String) {
        self.count += 1;
        if self.words.len() <= REQUEST_CHARS {
            self.words.push(word);
        }
    }

    fn as_fallible(&self, has_written: bool) -> Option<FallibleCommand> {
        let is_in = |names: &'static str| self.begins_with(names.split(' ')).is_some();
        if is_in(NEVER_BUSY) {
            None
        } else if is_in("EXEC") {
            Some(FallibleCommand::RedisExec { writes: has_written })
        } else if redis_scripts::writes(&self.words.join(" ")) {
            Some(FallibleCommand::RedisWrite)
        } else {
            Some(FallibleCommand::RedisRead)
        }
    }

    fn begins_with(&self, names: impl IntoIterator<Item = &'static str>) -> Option<&'static str> {
        let first = self.words.first()?;
        names.into_iter().find(|name| name.eq_ignore_ascii_case(first))
    }
}

/// Reads values item by item, so that their size does not matter.
#[derive(Default)]
struct ValueReader {
    value: FlatValue,
    missing_items: usize,
    to_skip: BytesToSkip,
}

impl ValueReader {
    fn is_idle(&self) -> bool {
        self.missing_items == 0 && self.to_skip.0 == 0
    }

    /// Returns the value that the next item completes.
    fn read(&mut self, input: &mut Cursor) -> Result<Option<FlatValue>, ParseError> {
        if !self.to_skip.skip(input) {
            let tag = *input.0.first().ok_or(ParseError::Incomplete)?;
            let announced = self.read_item(input)?;
            if self.missing_items == 0 {
                self.value.tag = tag;
            }
            self.missing_items = self.missing_items.saturating_sub(1).saturating_add(announced);
        }
        Ok(self.is_idle().then(|| std::mem::take(&mut self.value)))
    }

    /// Returns how many more items this one announces.
    fn read_item(&mut self, input: &mut Cursor) -> Result<usize, ParseError> {
        let line = Cursor(input.0).until(b"\r\n")?;
        let length = line.strip_prefix(b"$").or(line.strip_prefix(b"=")).and_then(|digits| text(digits).parse().ok());
        if let Ok(RespItem::Text(argument)) = redis::item(&mut Cursor(input.0)) {
            redis_scripts::remember(&self.value.words, argument);
        }
        let word = match length.filter(|length: &usize| *length > HEAD_BYTES) {
            Some(length) => {
                input.until(b"\r\n")?;
                self.to_skip = BytesToSkip(length.saturating_add(2));
                format!("({length} bytes)")
            }
            None => match redis::item(input)? {
                RespItem::Int(number) => number.to_string(),
                RespItem::Nil => "(nil)".to_owned(),
                RespItem::Text(bytes) | RespItem::Error(bytes) | RespItem::Other(bytes) => one_line(&printable(bytes)),
                RespItem::List(values) => return Ok(values),
                RespItem::Map(pairs) => return Ok(pairs.saturating_mul(2)),
            },
        };
        self.value.add(word);
        Ok(0)
    }
}
