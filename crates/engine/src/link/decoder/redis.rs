//! Decodes versions 2 and 3 of the Redis protocol (RESP).

use super::{Cursor, Protocol, Request, Unreadable, one_line};
use crate::wire::redis::{self, Item};
use crate::wire::text;

/// Commands that set up a connection or only read.
const READS: &str = "AUTH CLIENT COMMAND CONFIG EXISTS GET HELLO HEXISTS HGET INFO MGET MULTI PING PTTL SCRIPT SELECT \
                     SUBSCRIBE TIME TTL WATCH";

pub(super) struct Redis;

impl Protocol for Redis {
    fn request(&mut self, input: &mut Cursor) -> Result<Option<Request>, Unreadable> {
        // Redis also accepts a command as a plain line.
        let text = if input.0.starts_with(b"*") { value(input)? } else { text(input.until(b"\n")?).trim().to_owned() };
        let command = text.split(' ').next().unwrap_or_default();
        let may_write = !READS.split(' ').any(|read| read.eq_ignore_ascii_case(command));
        Ok((!text.is_empty()).then_some(Request { text, may_write }))
    }

    fn reply(&mut self, input: &mut Cursor) -> Result<Option<String>, Unreadable> {
        value(input).map(Some)
    }
}

/// Reads one value. The items of arrays and maps are joined with spaces.
fn value(input: &mut Cursor) -> Result<String, Unreadable> {
    let mut words = Vec::new();
    redis::value(input, |item| match item {
        Item::Int(number) => words.push(number.to_string()),
        Item::Nil => words.push("(nil)".to_owned()),
        Item::Text(bytes) | Item::Error(bytes) | Item::Other(bytes) => words.push(one_line(&text(bytes))),
        Item::List(_) | Item::Map(_) => {}
    })?;
    Ok(words.join(" "))
}
