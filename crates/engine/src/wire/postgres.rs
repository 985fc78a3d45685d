//! Version 3 of Postgres' wire protocol.

use super::{Cursor, ParseError};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerError {
    /// The SQLSTATE.
    pub code: String,
    pub message: String,
    /// The 1-based character position of the error in the statement.
    pub position: Option<usize>,
}

/// Reads a client's first packet, which has no tag. Returns the settings of a startup message, as pairs of strings, or
/// `None` for another packet, such as a request for encryption.
pub fn startup<'a>(input: &mut Cursor<'a>) -> Result<Option<Cursor<'a>>, ParseError> {
    let mut body = read_body(input, usize::MAX)?;
    let major_version = body.int(4).map_err(|_| ParseError::Invalid)? >> 16;
    Ok((major_version == 3).then_some(body))
}

/// Reads a message, and returns its tag and body. A message that announces more than `max_bytes` is invalid.
pub fn message<'a>(input: &mut Cursor<'a>, max_bytes: usize) -> Result<(u8, Cursor<'a>), ParseError> {
    Ok((input.bytes(1)?[0], read_body(input, max_bytes)?))
}

/// Reads a length-prefixed message and returns its body. The length includes its own four bytes.
fn read_body<'a>(input: &mut Cursor<'a>, max_bytes: usize) -> Result<Cursor<'a>, ParseError> {
    let length = usize::try_from(input.int(4)?).map_err(|_| ParseError::Invalid)?;
    if !(4..=max_bytes).contains(&length) {
        return Err(ParseError::Invalid);
    }
    input.bytes(length - 4).map(Cursor)
}

/// Reads the parameters of `Bind` or the columns of `DataRow`. `None` stands for NULL.
pub fn values<'a>(body: &mut Cursor<'a>) -> Result<Vec<Option<&'a [u8]>>, ParseError> {
    let count = body.int(2)?;
    let mut values = Vec::new();
    for _ in 0..count {
        let value = match usize::try_from(body.int(4)?) {
            Ok(length) => Some(body.bytes(length)?),
            // A negative length stands for NULL.
            Err(_) => None,
        };
        values.push(value);
    }
    Ok(values)
}

/// Reads the body of an `ErrorResponse` or a `NoticeResponse`.
pub fn server_error(mut body: Cursor) -> ServerError {
    let mut error = ServerError::default();
    while let (Ok(&[field]), Ok(value)) = (body.bytes(1), body.string()) {
        match field {
            b'C' => error.code = value,
            b'M' => error.message = value,
            b'P' => error.position = value.parse().ok(),
            _ => {}
        }
    }
    error
}

/// Writes a message.
pub fn encode(tag: u8, body: &[u8]) -> Vec<u8> {
    let length = (body.len() as u32 + 4).to_be_bytes();
    [&[tag], &length[..], body].concat()
}

/// Writes a startup message.
pub fn encode_startup(settings: &[(&str, &str)]) -> Vec<u8> {
    let settings: String = settings.iter().map(|(key, value)| format!("{key}\0{value}\0")).collect();
    // The version is 3.0, and this message has no tag.
    encode(0, &[&[0, 3, 0, 0], settings.as_bytes(), &[0]].concat()).split_off(1)
}
