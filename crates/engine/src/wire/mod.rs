//! Parsers for the protocols of Postgres and Redis, shared by the links and the grader. They do no I/O, never recurse,
//! and allocate nothing for a length that the input only announces, so they are safe on untrusted bytes.
//!
//! The libraries do not fit: `postgres-protocol` cannot parse what a client sends, and `redis-protocol` recurses
//! without a limit.

pub mod postgres;
pub mod redis;
#[cfg(test)]
mod tests;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParseError {
    Incomplete,
    Invalid,
}

/// The unread part of a buffer. After an error its position is undefined, so retry with a new cursor.
pub struct Cursor<'a>(pub &'a [u8]);

impl<'a> Cursor<'a> {
    pub fn bytes(&mut self, count: usize) -> Result<&'a [u8], ParseError> {
        self.0.split_off(..count).ok_or(ParseError::Incomplete)
    }

    /// Reads a big-endian signed integer of `size` bytes.
    pub fn int(&mut self, size: usize) -> Result<i64, ParseError> {
        let bytes = self.bytes(size)?;
        Ok(bytes.iter().skip(1).fold(i64::from(bytes[0].cast_signed()), |sum, byte| sum << 8 | i64::from(*byte)))
    }

    /// Reads a length, and then that many bytes.
    pub fn sized(&mut self) -> Result<&'a [u8], ParseError> {
        let length = usize::try_from(self.int(4)?).map_err(|_| ParseError::Invalid)?;
        self.bytes(length)
    }

    /// Reads up to the delimiter `end`, and skips it.
    pub fn until(&mut self, end: &[u8]) -> Result<&'a [u8], ParseError> {
        let length = self.0.windows(end.len()).position(|window| window == end).ok_or(ParseError::Incomplete)?;
        Ok(&self.bytes(length + end.len())?[..length])
    }

    /// Reads text that ends with a NUL.
    pub fn string(&mut self) -> Result<String, ParseError> {
        self.until(b"\0").map(text)
    }
}

/// Decodes UTF-8, and replaces invalid bytes.
pub fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// A key or a value as the log shows it. One that is no text, such as a random token, becomes one word with escapes.
pub fn printable(bytes: &[u8]) -> String {
    match std::str::from_utf8(bytes) {
        Ok(text) if text.chars().all(|letter| letter.is_whitespace() || !letter.is_control()) => text.to_owned(),
        _ => bytes.escape_ascii().to_string().replace(' ', "\\x20"),
    }
}
