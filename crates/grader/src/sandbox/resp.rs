//! The learner's connection to Redis: sends one command at a time and reads its response.
//!
//! A script can make the server send anything, even invalid protocol. So the size of a response is limited, and no
//! command is ever sent twice.

use std::path::Path;

use course::homework::lua::RedisResponse;
use engine::stores::redis_sandbox::with_prelude;
use engine::wire::redis::{RespItem, item, value};
use engine::wire::{Cursor, ParseError, text};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;

/// The maximum size of a response. This limit is only a safeguard: Redis itself closes the connection when a reply
/// exceeds 1 MB.
const MAX_RESPONSE_BYTES: usize = 2 << 20;

/// A command that a script has called, or `print`, and the reply or the printed text.
pub type TracedCall = (Vec<u8>, Vec<u8>);

pub struct RespConnection {
    stream: UnixStream,
    read_buffer: Vec<u8>,
}

impl RespConnection {
    pub async fn open(socket: &Path) -> std::io::Result<RespConnection> {
        Ok(RespConnection { stream: UnixStream::connect(socket).await?, read_buffer: Vec::new() })
    }

    /// Sends a command and reads its response.
    pub async fn request(&mut self, command: &[&[u8]]) -> RedisResponse {
        self.exchange(command, parse).await
    }

    /// Runs a script that compiles, with one key and its arguments. `calls` gets what it called and printed.
    /// `wrapper` is Lua code that may replace the function `script`.
    pub async fn run(
        &mut self,
        script: &str,
        wrapper: &str,
        args: &[&[u8]],
        calls: &mut Vec<TracedCall>,
    ) -> RedisResponse {
        let function = with_prelude("local function script(redis, print, ...)", script);
        let text = format!("{function}\nend\n{wrapper}{}", include_str!("traced.lua"));
        let command = [&[b"EVAL", text.as_bytes(), b"1"], args].concat();
        self.exchange(&command, |input| parse_traced(input, calls)).await
    }

    async fn exchange(
        &mut self,
        command: &[&[u8]],
        mut parse: impl FnMut(&mut Cursor) -> Result<RedisResponse, ParseError>,
    ) -> RedisResponse {
        if self.stream.write_all(&redis::Cmd::new().arg(command).get_packed_command()).await.is_err() {
            return RedisResponse::Closed;
        }
        loop {
            let mut input = Cursor(&self.read_buffer);
            match parse(&mut input) {
                Ok(response) => {
                    self.read_buffer = input.0.to_vec();
                    // Only one command was sent, so any further bytes are a protocol error.
                    return if self.read_buffer.is_empty() {
                        response
                    } else {
                        RedisResponse::Other("more than one answer".to_owned())
                    };
                }
                Err(ParseError::Invalid) => return RedisResponse::Other("invalid protocol".to_owned()),
                Err(ParseError::Incomplete) if self.read_buffer.len() > MAX_RESPONSE_BYTES => {
                    return RedisResponse::TooLong;
                }
                Err(ParseError::Incomplete) => {}
            }
            if !matches!(self.stream.read_buf(&mut self.read_buffer).await, Ok(1..)) {
                return RedisResponse::Closed;
            }
        }
    }
}

/// Parses the response of `traced.lua`: a list whose first item holds the script's calls and their replies in turn, and
/// whose second item is the script's own reply.
fn parse_traced(input: &mut Cursor, calls: &mut Vec<TracedCall>) -> Result<RedisResponse, ParseError> {
    let RespItem::List(list_length) = item(&mut Cursor(input.0))? else { return parse(input) };
    item(input)?;
    let mut trace_texts = Vec::new();
    value(input, |item| {
        if let RespItem::Text(note) = item {
            trace_texts.push(note);
        }
    })?;
    *calls = trace_texts.chunks_exact(2).map(|pair| (pair[0].to_vec(), pair[1].to_vec())).collect();
    // A list ends at Lua's first nil.
    if list_length > 1 { parse(input) } else { Ok(RedisResponse::Nil) }
}

/// Parses the first response in `input`.
fn parse(input: &mut Cursor) -> Result<RedisResponse, ParseError> {
    let mut first = None;
    value(input, |item| _ = first.get_or_insert(item))?;
    Ok(match first.ok_or(ParseError::Invalid)? {
        RespItem::Int(number) => RedisResponse::Int(number),
        RespItem::Nil => RedisResponse::Nil,
        RespItem::Text(bytes) => RedisResponse::Text(bytes.to_vec()),
        RespItem::Error(bytes) => RedisResponse::Error(text(bytes)),
        RespItem::Other(bytes) => RedisResponse::Other(text(bytes)),
        RespItem::List(length) => RedisResponse::Other(format!("a list of {length}")),
        RespItem::Map(length) => RedisResponse::Other(format!("a map of {length}")),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(bytes: &[u8]) -> Result<RedisResponse, ParseError> {
        parse(&mut Cursor(bytes))
    }

    #[test]
    fn parses_responses_of_every_kind() {
        assert_eq!(parsed(b":1\r\n"), Ok(RedisResponse::Int(1)));
        assert_eq!(parsed(b"$-1\r\n"), Ok(RedisResponse::Nil));
        assert_eq!(parsed(b"$3\r\na\r\n\r\n"), Ok(RedisResponse::Text(b"a\r\n".to_vec())));
        assert_eq!(parsed(b"-ERR no\r\n"), Ok(RedisResponse::Error("ERR no".to_owned())));
        assert_eq!(parsed(b"*2\r\n:1\r\n$1\r\nx\r\n"), Ok(RedisResponse::Other("a list of 2".to_owned())));
        assert_eq!(parsed(b"$3\r\nab"), Err(ParseError::Incomplete));
        assert_eq!(parsed(b"x\r\n"), Err(ParseError::Invalid));
    }

    #[test]
    fn deeply_nested_lists_are_parsed() {
        let deep = [b"*1\r\n".repeat(100_000), b":1\r\n".to_vec()].concat();
        assert_eq!(parsed(&deep), Ok(RedisResponse::Other("a list of 1".to_owned())));
    }
}
