//! The learner's connection to Redis: sends one command at a time and reads its response.
//!
//! A script can make the server send anything, even invalid protocol. So the size of a response is limited, and no
//! command is ever sent twice.

use std::path::Path;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;

/// The maximum size of a response. This limit is only a safeguard: Redis itself closes the connection when a reply
/// exceeds 1 MB.
const MAX_BYTES: usize = 2 << 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    Int(i64),
    Nil,
    /// A bulk string or a status reply.
    Text(Vec<u8>),
    /// A description of any other reply, such as a list or a protocol error.
    Other(String),
    Error(String),
    /// The response exceeds `MAX_BYTES`. The connection is now unusable.
    TooLong,
    /// The server closed the connection.
    Closed,
}

pub struct Resp {
    stream: UnixStream,
    bytes: Vec<u8>,
}

impl Resp {
    pub async fn open(socket: &Path) -> std::io::Result<Resp> {
        Ok(Resp { stream: UnixStream::connect(socket).await?, bytes: Vec::new() })
    }

    /// Sends a command and reads its response.
    pub async fn request(&mut self, command: &[&[u8]]) -> Response {
        let mut text = format!("*{}\r\n", command.len()).into_bytes();
        for part in command {
            text.extend(format!("${}\r\n", part.len()).bytes());
            text.extend(*part);
            text.extend(b"\r\n");
        }
        if self.stream.write_all(&text).await.is_err() {
            return Response::Closed;
        }
        loop {
            match parse(&self.bytes) {
                Parsed::Complete(response, length) => {
                    self.bytes.drain(..length);
                    // Only one command was sent, so any further bytes are a protocol error.
                    return if self.bytes.is_empty() {
                        response
                    } else {
                        Response::Other("more than one answer".to_owned())
                    };
                }
                Parsed::Invalid => return Response::Other("invalid protocol".to_owned()),
                Parsed::Incomplete if self.bytes.len() > MAX_BYTES => return Response::TooLong,
                Parsed::Incomplete => {}
            }
            if !matches!(self.stream.read_buf(&mut self.bytes).await, Ok(1..)) {
                return Response::Closed;
            }
        }
    }
}

enum Parsed {
    /// The response and its length in bytes.
    Complete(Response, usize),
    Incomplete,
    Invalid,
}

/// Parses the first response in `bytes`. List elements are counted but not stored, so deeply nested lists use no extra
/// memory.
fn parse(bytes: &[u8]) -> Parsed {
    let (mut at, mut missing, mut first) = (0, 1u64, None);
    while missing > 0 {
        let Some(end) = bytes[at..].windows(2).position(|two| two == b"\r\n") else { return Parsed::Incomplete };
        let line = &bytes[at..at + end];
        at += end + 2;
        missing -= 1;
        let Some((&kind, rest)) = line.split_first() else { return Parsed::Invalid };
        let number = std::str::from_utf8(rest).ok().and_then(|text| text.parse::<i64>().ok());
        let text = || String::from_utf8_lossy(rest).into_owned();
        let response = match (kind, number) {
            (b':', Some(number)) => Response::Int(number),
            (b'+', _) => Response::Text(rest.to_vec()),
            (b'-', _) => Response::Error(text()),
            (b'$' | b'*', Some(-1)) | (b'_', _) => Response::Nil,
            (b'$', Some(length @ 0..)) => {
                let length = usize::try_from(length).unwrap_or(usize::MAX).min(usize::MAX / 2);
                let Some(value) = bytes.get(at..at + length) else { return Parsed::Incomplete };
                if bytes.len() < at + length + 2 {
                    return Parsed::Incomplete;
                }
                at += length + 2;
                Response::Text(value.to_vec())
            }
            (b'*' | b'~', Some(length @ 0..)) => {
                missing = missing.saturating_add(length.unsigned_abs());
                Response::Other(format!("a list of {length}"))
            }
            (b'%', Some(length @ 0..)) => {
                missing = missing.saturating_add(length.unsigned_abs().saturating_mul(2));
                Response::Other(format!("a map of {length}"))
            }
            (b',' | b'#' | b'(', _) => Response::Other(text()),
            _ => return Parsed::Invalid,
        };
        first.get_or_insert(response);
    }
    first.map_or(Parsed::Invalid, |response| Parsed::Complete(response, at))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(bytes: &[u8]) -> Option<Response> {
        match parse(bytes) {
            Parsed::Complete(response, length) => (length == bytes.len()).then_some(response),
            Parsed::Incomplete => None,
            Parsed::Invalid => Some(Response::Closed),
        }
    }

    #[test]
    fn parses_responses_of_every_kind() {
        assert_eq!(parsed(b":1\r\n"), Some(Response::Int(1)));
        assert_eq!(parsed(b"$-1\r\n"), Some(Response::Nil));
        assert_eq!(parsed(b"$3\r\na\r\n\r\n"), Some(Response::Text(b"a\r\n".to_vec())));
        assert_eq!(parsed(b"-ERR no\r\n"), Some(Response::Error("ERR no".to_owned())));
        assert_eq!(parsed(b"*2\r\n:1\r\n$1\r\nx\r\n"), Some(Response::Other("a list of 2".to_owned())));
        assert_eq!(parsed(b"$3\r\nab"), None);
        assert_eq!(parsed(b"x\r\n"), Some(Response::Closed));
    }

    #[test]
    fn deeply_nested_lists_are_parsed() {
        let deep = [b"*1\r\n".repeat(100_000), b":1\r\n".to_vec()].concat();
        assert_eq!(parsed(&deep), Some(Response::Other("a list of 1".to_owned())));
    }
}
