//! Decodes ZooKeeper's protocol: the operation and path of a request, and the error code of a reply.

use super::{Cursor, ParseError, ParsedRequest, Protocol, one_line};

/// ZooKeeper's reserved request ids for watch notifications and pings. These messages are not logged.
const NOTIFICATION_ID: i64 = -1;
const PING_ID: i64 = -2;

/// Decodes one ZooKeeper connection. The first message in each direction is a handshake without a header.
#[derive(Default)]
pub(super) struct ZooKeeperDecoder {
    has_request_handshake: bool,
    has_reply_handshake: bool,
}

impl Protocol for ZooKeeperDecoder {
    fn request(&mut self, input: &mut Cursor) -> Result<Option<ParsedRequest>, ParseError> {
        let mut body = Cursor(input.sized()?);
        if !std::mem::replace(&mut self.has_request_handshake, true) {
            return Ok(Some(ParsedRequest { text: "(connect)".to_owned(), may_write: false }));
        }
        let request_id = read_int(&mut body, 4)?;
        let opcode = read_int(&mut body, 4)?;
        let (name, may_write) = match (request_id, opcode) {
            (PING_ID, _) => return Ok(None),
            (_, 1 | 15 | 19 | 21) => ("create", true),
            (_, 2) => ("delete", true),
            (_, 3) => ("exists", false),
            (_, 4) => ("getData", false),
            (_, 5) => ("setData", true),
            (_, 8 | 12) => ("getChildren", false),
            (_, 14) => ("multi", true),
            (_, -11) => ("closeSession", true),
            _ => ("(other)", false),
        };
        let path = body.sized().ok().filter(|path| path.starts_with(b"/")).unwrap_or_default();
        Ok(Some(ParsedRequest { text: one_line(&format!("{name} {}", String::from_utf8_lossy(path))), may_write }))
    }

    fn reply(&mut self, input: &mut Cursor) -> Result<Option<String>, ParseError> {
        let mut body = Cursor(input.sized()?);
        if !std::mem::replace(&mut self.has_reply_handshake, true) {
            return Ok(Some("connected".to_owned()));
        }
        let (id, _zxid, error) = (read_int(&mut body, 4)?, read_int(&mut body, 8)?, read_int(&mut body, 4)?);
        Ok((id != PING_ID && id != NOTIFICATION_ID).then(|| match error {
            0 => "ok".to_owned(),
            -101 => "no node".to_owned(),
            -110 => "node exists".to_owned(),
            -112 => "session expired".to_owned(),
            code => format!("error {code}"),
        }))
    }
}

/// Reads an integer from a complete message. No more bytes will come, so a short message is invalid.
fn read_int(body: &mut Cursor, size: usize) -> Result<i64, ParseError> {
    body.int(size).map_err(|_| ParseError::Invalid)
}
