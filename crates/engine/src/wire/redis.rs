//! Versions 2 and 3 of the Redis protocol (RESP).

use super::{Cursor, Unreadable};

/// A simple value, or the head of a list or map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Item<'a> {
    Int(i64),
    Nil,
    /// A bulk string or a status reply.
    Text(&'a [u8]),
    Error(&'a [u8]),
    /// A boolean, a double or a big number, as it was sent.
    Other(&'a [u8]),
    /// The number of values that follow.
    List(usize),
    /// The number of pairs of values that follow.
    Map(usize),
}

/// Reads one value, and passes its items to `visit` in order. List elements are counted but not stored, so deeply
/// nested lists use no extra memory.
pub fn value<'a>(input: &mut Cursor<'a>, mut visit: impl FnMut(Item<'a>)) -> Result<(), Unreadable> {
    let mut missing = 1_usize;
    while missing > 0 {
        let item = item(input)?;
        missing = (missing - 1).saturating_add(match item {
            Item::List(values) => values,
            Item::Map(pairs) => pairs.saturating_mul(2),
            _ => 0,
        });
        visit(item);
    }
    Ok(())
}

pub fn item<'a>(input: &mut Cursor<'a>) -> Result<Item<'a>, Unreadable> {
    let (kind, line) = input.until(b"\r\n")?.split_first().ok_or(Unreadable::Invalid)?;
    let number = str::from_utf8(line).ok().and_then(|text| text.parse::<i64>().ok()).ok_or(Unreadable::Invalid);
    let length = number.and_then(|number| usize::try_from(number).map_err(|_| Unreadable::Invalid));
    let mut bulk = || {
        let bytes = input.bytes(length?)?;
        input.bytes(2).map(|_crlf| bytes)
    };
    Ok(match kind {
        b':' => Item::Int(number?),
        b'_' => Item::Nil,
        b'$' | b'*' if number == Ok(-1) => Item::Nil,
        b'+' => Item::Text(line),
        b'$' | b'=' => Item::Text(bulk()?),
        b'-' => Item::Error(line),
        b'!' => Item::Error(bulk()?),
        b'#' | b',' | b'(' => Item::Other(line),
        b'*' | b'~' | b'>' => Item::List(length?),
        b'%' => Item::Map(length?),
        _ => return Err(Unreadable::Invalid),
    })
}
