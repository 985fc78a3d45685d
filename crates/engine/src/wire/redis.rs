//! Versions 2 and 3 of the Redis protocol (RESP).

use super::{Cursor, ParseError};

/// A simple value, or the head of a list or map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RespItem<'a> {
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
pub fn value<'a>(input: &mut Cursor<'a>, mut visit: impl FnMut(RespItem<'a>)) -> Result<(), ParseError> {
    let mut items_left = 1_usize;
    while items_left > 0 {
        let item = item(input)?;
        items_left = (items_left - 1).saturating_add(match item {
            RespItem::List(values) => values,
            RespItem::Map(pairs) => pairs.saturating_mul(2),
            _ => 0,
        });
        visit(item);
    }
    Ok(())
}

pub fn item<'a>(input: &mut Cursor<'a>) -> Result<RespItem<'a>, ParseError> {
    let (kind, line) = input.until(b"\r\n")?.split_first().ok_or(ParseError::Invalid)?;
    let number = str::from_utf8(line).ok().and_then(|text| text.parse::<i64>().ok()).ok_or(ParseError::Invalid);
    let length = number.and_then(|number| usize::try_from(number).map_err(|_| ParseError::Invalid));
    let mut read_bulk_string = || {
        let bytes = input.bytes(length?)?;
        input.bytes(2).map(|_crlf| bytes)
    };
    Ok(match kind {
        b':' => RespItem::Int(number?),
        b'_' => RespItem::Nil,
        b'$' | b'*' if number == Ok(-1) => RespItem::Nil,
        b'+' => RespItem::Text(line),
        b'$' | b'=' => RespItem::Text(read_bulk_string()?),
        b'-' => RespItem::Error(line),
        b'!' => RespItem::Error(read_bulk_string()?),
        b'#' | b',' | b'(' => RespItem::Other(line),
        b'*' | b'~' | b'>' => RespItem::List(length?),
        b'%' => RespItem::Map(length?),
        _ => return Err(ParseError::Invalid),
    })
}
