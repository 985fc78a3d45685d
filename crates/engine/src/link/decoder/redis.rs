//! Decodes versions 2 and 3 of the Redis protocol (RESP).

use std::collections::VecDeque;

use super::{
    BytesToSkip, Cursor, FallibleCommand, MAX_DECODED_BYTES, MAX_LOGGED_REQUEST_CHARS, ParseError, ParsedRequest,
    Protocol, one_line, redis_scripts,
};
use crate::wire::redis::{self, RespItem};
use crate::wire::{printable, text};

/// Commands that set up a connection or only read.
const READ_ONLY_COMMANDS: &str = "AUTH CLIENT COMMAND CONFIG EXISTS GET HELLO HEXISTS HGET INFO MGET MULTI PING PTTL \
                     SCRIPT SELECT SUBSCRIBE TIME TTL WATCH";
/// Redis runs these even while a script keeps it busy.
const ALLOWED_WHILE_BUSY: &str = "AUTH DISCARD HELLO MULTI QUIT RESET UNWATCH WATCH";
/// Redis confirms each channel of these commands with a notification of the same name, and sends no other reply.
const SUBSCRIPTION_COMMANDS: [&str; 6] =
    ["subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe"];
const NOTIFICATION_KINDS: [&str; 3] = ["message", "pmessage", "smessage"];
/// Bounds memory if a client keeps sending while the server answers nothing.
const MAX_UNANSWERED: usize = 1 << 20;

#[derive(Default)]
pub(super) struct RedisDecoder {
    request_reader: ValueReader,
    reply_reader: ValueReader,
    unanswered: VecDeque<ExpectedReply>,
    /// In version 2, a notification looks like any list. Only a connection that has subscribed gets them.
    gets_notifications_as_lists: bool,
    command_bytes_read: usize,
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
        let value = match self.request_reader.is_idle() && !input.0.starts_with(b"*") {
            true => Some(FlatValue::from_inline_command(&text(input.until(b"\n")?))),
            false => self.request_reader.read(input)?,
        };
        self.command_bytes_read += available - input.0.len();
        let Some(value) = value.filter(|value| value.count > 0) else { return Ok(None) };
        if self.unanswered.len() > MAX_UNANSWERED {
            return Err(ParseError::Invalid);
        }
        let fallible = value.as_fallible(self.has_written);
        self.has_written &= value.match_first_word(["MULTI"]).is_none();
        self.has_written |= fallible == Some(FallibleCommand::RedisWrite);
        self.fallible = fallible.zip(Some(std::mem::take(&mut self.command_bytes_read)));
        self.unanswered.push_back(match value.match_first_word(SUBSCRIPTION_COMMANDS) {
            Some(command) => ExpectedReply::Confirmations { command, missing: value.count - 1 },
            None => ExpectedReply::Reply,
        });
        Ok(Some(ParsedRequest {
            text: value.words.join(" "),
            may_write: value.match_first_word(READ_ONLY_COMMANDS.split(' ')).is_none(),
        }))
    }

    fn reply(&mut self, input: &mut Cursor) -> Result<Option<String>, ParseError> {
        let reply = self.reply_reader.read(input)?.filter(|value| self.ends_a_request(value));
        Ok(reply.map(|value| {
            self.unanswered.pop_front();
            value.words.join(" ")
        }))
    }

    fn take_fallible(&mut self) -> Option<(FallibleCommand, usize)> {
        self.fallible.take()
    }

    fn is_skipping_reply(&self) -> bool {
        self.reply_reader.to_skip.0 > 0
    }
}

impl RedisDecoder {
    fn ends_a_request(&mut self, value: &FlatValue) -> bool {
        let confirmed = value.match_first_word(SUBSCRIPTION_COMMANDS);
        let is_subscribing = matches!(self.unanswered.front(), Some(ExpectedReply::Confirmations { .. }));
        let is_listed_notification = value.tag == b'*'
            && (self.gets_notifications_as_lists || is_subscribing)
            && confirmed.or(value.match_first_word(NOTIFICATION_KINDS)).is_some();
        if is_listed_notification && confirmed.is_some() {
            // A confirmation ends with the number of channels that are left.
            self.gets_notifications_as_lists = value.words.last().is_some_and(|channels| channels != "0");
        }
        match self.unanswered.front_mut() {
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
    fn from_inline_command(line: &str) -> FlatValue {
        let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        FlatValue { tag: b'*', count: words.len(), words }
    }

    fn add_word(&mut self, word: String) {
        self.count += 1;
        if self.words.len() <= MAX_LOGGED_REQUEST_CHARS {
            self.words.push(word);
        }
    }

    fn as_fallible(&self, has_written: bool) -> Option<FallibleCommand> {
        let is_in = |names: &'static str| self.match_first_word(names.split(' ')).is_some();
        if is_in(ALLOWED_WHILE_BUSY) {
            None
        } else if is_in("EXEC") {
            Some(FallibleCommand::RedisExec { writes: has_written })
        } else if redis_scripts::writes(&self.words.join(" ")) {
            Some(FallibleCommand::RedisWrite)
        } else {
            Some(FallibleCommand::RedisRead)
        }
    }

    fn match_first_word(&self, names: impl IntoIterator<Item = &'static str>) -> Option<&'static str> {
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
        let word = match length.filter(|length: &usize| *length > MAX_DECODED_BYTES) {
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
        self.value.add_word(word);
        Ok(0)
    }
}
