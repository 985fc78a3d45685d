//! Decodes versions 2 and 3 of the Redis protocol (RESP).

use super::{Cursor, Protocol, Request, Unreadable, one_line};

/// Commands that set up a connection or only read.
const READS: [&str; 20] = [
    "AUTH",
    "CLIENT",
    "COMMAND",
    "CONFIG",
    "EXISTS",
    "GET",
    "HELLO",
    "HEXISTS",
    "HGET",
    "INFO",
    "MGET",
    "MULTI",
    "PING",
    "PTTL",
    "SCRIPT",
    "SELECT",
    "SUBSCRIBE",
    "TIME",
    "TTL",
    "WATCH",
];

pub(super) struct Redis;

impl Protocol for Redis {
    fn request(&mut self, input: &mut Cursor) -> Result<Option<Request>, Unreadable> {
        // Redis also accepts a command as a plain line.
        let text = if input.0.starts_with(b"*") { value(input)? } else { input.until(b'\n')? };
        let may_write = !READS.contains(&text.split(' ').next().unwrap_or_default().to_ascii_uppercase().as_str());
        Ok((!text.is_empty()).then_some(Request { text, may_write }))
    }

    fn reply(&mut self, input: &mut Cursor) -> Result<Option<String>, Unreadable> {
        value(input).map(Some)
    }
}

/// Reads one value. The items of arrays and maps are joined with spaces.
fn value(input: &mut Cursor) -> Result<String, Unreadable> {
    let (mut words, mut remaining) = (Vec::new(), 1_usize);
    while remaining > 0 {
        remaining -= 1;
        let (kind, line) = (input.bytes(1)?[0], input.until(b'\n')?);
        match (kind, line.parse::<u32>().map(|length| length as usize)) {
            (b'*' | b'~' | b'>', Ok(items)) => remaining += items,
            (b'%', Ok(pairs)) => remaining += 2 * pairs,
            (b'$' | b'=' | b'!', Ok(length)) => {
                words.push(one_line(&String::from_utf8_lossy(input.bytes(length + 2)?)))
            }
            (b'$' | b'*' | b'_', _) => words.push("(nil)".to_owned()),
            (b'+' | b'-' | b':' | b'#' | b',' | b'(', _) => words.push(line),
            _ => return Err(Unreadable::Invalid),
        }
    }
    Ok(words.join(" "))
}
