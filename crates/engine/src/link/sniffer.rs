//! Parses a connection's traffic to find the session name that the replica gave it. The name is in `application_name`
//! in Postgres' startup message, in `CLIENT SETNAME` on Redis, or in a header of each HTTP request to the bank. The
//! parser changes no bytes, and gives up if a message is too long.

use domain::ids::Endpoint;

use crate::protocol::session::SESSION_HEADER;
use crate::wire::redis::{self, RespItem};
use crate::wire::{Cursor, ParseError, postgres, text};

/// Maximum length of the startup message, command or request head, in bytes.
const MAX_BYTES: usize = 16 << 10;

/// Parses the requests of one connection.
#[derive(Debug)]
pub(super) struct Sniffer {
    state: SnifferState,
    unread: Vec<u8>,
    session: Option<String>,
}

#[derive(Clone, Copy, Debug)]
enum SnifferState {
    Postgres,
    Redis,
    ZooKeeper,
    Http,
    /// This many bytes of the request's body are still to come.
    HttpBody(usize),
    /// Parsing has stopped, because the session name was found or cannot be determined.
    Done,
}

/// The session name if a message contains one, and the parser's next state.
type Parsed = Result<(Option<String>, SnifferState), ParseError>;

impl Sniffer {
    pub(super) fn new(endpoint: Endpoint) -> Sniffer {
        let state = match endpoint {
            Endpoint::Postgres => SnifferState::Postgres,
            Endpoint::Redis(_) => SnifferState::Redis,
            Endpoint::Bank | Endpoint::Etcd => SnifferState::Http,
            Endpoint::ZooKeeper => SnifferState::ZooKeeper,
            Endpoint::RedisReplica(_) | Endpoint::PostgresReplica | Endpoint::Other => SnifferState::Done,
        };
        Sniffer { state, unread: Vec::new(), session: None }
    }

    pub(super) fn session(&self) -> Option<&str> {
        self.session.as_deref()
    }

    pub(super) fn feed(&mut self, bytes: &[u8]) {
        if matches!(self.state, SnifferState::Done) {
            return;
        }
        self.unread.extend_from_slice(bytes);
        loop {
            let mut input = Cursor(&self.unread);
            let parsed = match self.state {
                SnifferState::Postgres => parse_startup(&mut input),
                SnifferState::Redis => parse_command(&mut input),
                SnifferState::ZooKeeper => parse_connect(&mut input),
                SnifferState::Http => parse_head(&mut input),
                SnifferState::HttpBody(remaining) => skip_body(&mut input, remaining),
                SnifferState::Done => return self.unread = Vec::new(),
            };
            match parsed {
                Ok((session, next)) => {
                    self.unread.drain(..self.unread.len() - input.0.len());
                    self.session = session.or(self.session.take());
                    self.state = next;
                }
                Err(ParseError::Incomplete) if self.unread.len() <= MAX_BYTES => return,
                // Give up: this is another protocol, or the message is too long.
                Err(_) => self.state = SnifferState::Done,
            }
        }
    }
}

fn parse_startup(input: &mut Cursor) -> Parsed {
    let Some(mut settings) = postgres::startup(input)? else { return Ok((None, SnifferState::Postgres)) };
    let mut session = None;
    while let (Ok(key), Ok(value)) = (settings.string(), settings.string()) {
        if key == "application_name" && !value.is_empty() {
            session = Some(value);
        }
    }
    Ok((session, SnifferState::Done))
}

/// Parses ZooKeeper's connect request. The lab's client appends the session's name to it.
fn parse_connect(input: &mut Cursor) -> Parsed {
    const NAME_OFFSET: usize = 45;
    Ok((input.sized()?.get(NAME_OFFSET..).map(text), SnifferState::Done))
}

fn parse_command(input: &mut Cursor) -> Parsed {
    let mut items = Vec::new();
    redis::value(input, |item| items.push(item))?;
    Ok(match items[..] {
        [RespItem::List(3), RespItem::Text(first), RespItem::Text(second), RespItem::Text(name)]
            if first.eq_ignore_ascii_case(b"CLIENT") && second.eq_ignore_ascii_case(b"SETNAME") =>
        {
            (Some(text(name)), SnifferState::Done)
        }
        _ => (None, SnifferState::Redis),
    })
}

/// The head of an HTTP request: all lines before the body.
fn parse_head(input: &mut Cursor) -> Parsed {
    let head = String::from_utf8_lossy(input.until(b"\r\n\r\n")?);
    let header = |wanted: &str| {
        head.lines()
            .skip(1)
            .filter_map(|line| line.split_once(':'))
            .find_map(|(name, value)| name.trim().eq_ignore_ascii_case(wanted).then(|| value.trim().to_owned()))
    };
    let body_length = match header("content-length") {
        Some(length) => length.parse().map_err(|_| ParseError::Invalid)?,
        None => 0,
    };
    Ok((header(SESSION_HEADER), SnifferState::HttpBody(body_length)))
}

fn skip_body(input: &mut Cursor, remaining: usize) -> Parsed {
    let skipped = input.bytes(remaining.min(input.0.len()))?.len();
    match remaining - skipped {
        0 => Ok((None, SnifferState::Http)),
        _ if skipped == 0 => Err(ParseError::Incomplete),
        still_to_skip => Ok((None, SnifferState::HttpBody(still_to_skip))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses `bytes` in one chunk and byte by byte, and asserts that both yield the same session name.
    fn sniff(endpoint: Endpoint, bytes: &[u8]) -> Option<String> {
        let mut whole = Sniffer::new(endpoint);
        whole.feed(bytes);
        let mut pieces = Sniffer::new(endpoint);
        bytes.iter().for_each(|byte| pieces.feed(&[*byte]));
        assert_eq!(whole.session(), pieces.session());
        whole.session
    }

    #[test]
    fn postgres_sessions_are_named_in_the_startup_message() {
        let named =
            postgres::encode_startup(&[("user", "application_name"), ("application_name", "A.1/settle-invoices/main")]);
        assert_eq!(sniff(Endpoint::Postgres, &named).as_deref(), Some("A.1/settle-invoices/main"));
        let asked_for_encryption = [&8u32.to_be_bytes()[..], &80_877_103u32.to_be_bytes(), &named].concat();
        assert_eq!(sniff(Endpoint::Postgres, &asked_for_encryption).as_deref(), Some("A.1/settle-invoices/main"));
        assert_eq!(sniff(Endpoint::Postgres, &postgres::encode_startup(&[("user", "aegis")])), None);
    }

    #[test]
    fn redis_sessions_are_named_by_client_setname() {
        let set_name = b"*3\r\n$6\r\nclient\r\n$7\r\nSETNAME\r\n$5\r\nA.1/x\r\n";
        let other = b"*2\r\n$5\r\nHELLO\r\n$1\r\n3\r\n*4\r\n$6\r\nCLIENT\r\n$7\r\nSETINFO\r\n$1\r\na\r\n$0\r\n\r\n";
        assert_eq!(sniff(Endpoint::Redis(1), &[&other[..], set_name].concat()).as_deref(), Some("A.1/x"));
        assert_eq!(sniff(Endpoint::Redis(1), other), None);
    }

    #[test]
    fn bank_sessions_are_named_in_each_request() {
        let post = |session: &str, body: &str| {
            format!(
                "POST /settlements HTTP/1.1\r\nX-Aegis-Session: {session}\r\ncontent-length: {}\r\n\r\n{body}",
                body.len()
            )
        };
        let trap = "\r\n\r\nx-aegis-session: no\r\n\r\n";
        assert_eq!(sniff(Endpoint::Bank, post("A.1/x/effect", trap).as_bytes()).as_deref(), Some("A.1/x/effect"));
        let two = post("A.1/x/effect", trap) + &post("A.1/y/effect", "{}");
        assert_eq!(sniff(Endpoint::Bank, two.as_bytes()).as_deref(), Some("A.1/y/effect"), "connections are reused");
    }

    #[test]
    fn unknown_protocols_are_ignored_without_buffering() {
        for endpoint in [Endpoint::Postgres, Endpoint::Redis(1), Endpoint::Bank] {
            let mut sniffer = Sniffer::new(endpoint);
            (0..40).for_each(|_| sniffer.feed(&[b'x'; 1024]));
            assert_eq!(sniffer.session(), None);
            assert!(sniffer.unread.len() <= MAX_BYTES + 1024);
        }
    }
}
