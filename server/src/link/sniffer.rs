//! Parses a connection's traffic to find the session name that the replica gave it. The name is in `application_name`
//! in Postgres' startup message, in `CLIENT SETNAME` on Redis, or in a header of each HTTP request to the bank. The
//! parser changes no bytes, and gives up if a message is too long.

use locks::ids::Endpoint;

use crate::protocol::session::SESSION_HEADER;

/// Maximum length of the startup message, command or request head, in bytes.
const MAX_BYTES: usize = 16 << 10;

/// Parses the requests of one connection.
#[derive(Debug)]
pub(super) struct Sniffer {
    state: State,
    unread: Vec<u8>,
    session: Option<String>,
}

#[derive(Clone, Copy, Debug)]
enum State {
    Postgres,
    Redis,
    ZooKeeper,
    Http,
    /// This many bytes of the request's body are still to come.
    HttpBody(usize),
    /// Parsing has stopped, because the session name was found or cannot be determined.
    Done,
}

/// The result of trying to parse one message from the buffer.
enum Parsed {
    /// More bytes are needed.
    Incomplete,
    /// A complete message of `length` bytes, the session name if it contains one, and the parser's next state.
    Message { length: usize, session: Option<String>, next: State },
}

impl Sniffer {
    pub(super) fn new(endpoint: Endpoint) -> Sniffer {
        let state = match endpoint {
            Endpoint::Postgres => State::Postgres,
            Endpoint::Redis(_) => State::Redis,
            Endpoint::Bank | Endpoint::Etcd => State::Http,
            Endpoint::ZooKeeper => State::ZooKeeper,
            Endpoint::RedisReplica(_) | Endpoint::PostgresReplica => State::Done,
        };
        Sniffer { state, unread: Vec::new(), session: None }
    }

    pub(super) fn session(&self) -> Option<&str> {
        self.session.as_deref()
    }

    pub(super) fn feed(&mut self, bytes: &[u8]) {
        if matches!(self.state, State::Done) {
            return;
        }
        self.unread.extend_from_slice(bytes);
        loop {
            let parsed = match self.state {
                State::Postgres => parse_startup(&self.unread),
                State::Redis => parse_command(&self.unread),
                State::ZooKeeper => parse_connect(&self.unread),
                State::Http => parse_head(&self.unread),
                State::HttpBody(left) => skip_body(&self.unread, left),
                State::Done => return self.unread = Vec::new(),
            };
            match parsed {
                Some(Parsed::Message { length, session, next }) => {
                    self.unread.drain(..length);
                    self.session = session.or(self.session.take());
                    self.state = next;
                }
                Some(Parsed::Incomplete) if self.unread.len() <= MAX_BYTES => return,
                // Give up: this is another protocol, or the message is too long.
                Some(Parsed::Incomplete) | None => self.state = State::Done,
            }
        }
    }
}

/// Parses a Postgres startup packet: length, version or request code, then pairs of NUL-terminated strings.
fn parse_startup(unread: &[u8]) -> Option<Parsed> {
    const VERSION_3: u32 = 3 << 16;
    /// Request codes for encryption, which come in a packet before the startup message.
    const ENCRYPTION: [u32; 2] = [80_877_103, 80_877_104];
    let (Some(length), Some(code)) = (read_u32(unread, 0), read_u32(unread, 4)) else {
        return Some(Parsed::Incomplete);
    };
    let length = length as usize;
    if !(8..=MAX_BYTES).contains(&length) {
        return None;
    }
    if unread.len() < length {
        return Some(Parsed::Incomplete);
    }
    if ENCRYPTION.contains(&code) {
        return Some(Parsed::Message { length, session: None, next: State::Postgres });
    }
    if code >> 16 != VERSION_3 >> 16 {
        return None;
    }
    let mut texts = unread[8..length].split(|byte| *byte == 0).map(|text| String::from_utf8_lossy(text).into_owned());
    let mut session = None;
    while let (Some(key), Some(value)) = (texts.next(), texts.next()) {
        if key == "application_name" && !value.is_empty() {
            session = Some(value);
        }
    }
    Some(Parsed::Message { length, session, next: State::Done })
}

/// Parses ZooKeeper's connect request. The lab's client appends the session's name to it.
fn parse_connect(unread: &[u8]) -> Option<Parsed> {
    const NAME_AT: usize = 49;
    let request = read_u32(unread, 0).and_then(|length| unread.get(..length as usize + 4));
    let Some(request) = request else { return Some(Parsed::Incomplete) };
    let session = Some(String::from_utf8_lossy(request.get(NAME_AT..)?).into_owned());
    Some(Parsed::Message { length: request.len(), session, next: State::Done })
}

fn read_u32(unread: &[u8], at: usize) -> Option<u32> {
    Some(u32::from_be_bytes(unread.get(at..at + 4)?.try_into().ok()?))
}

/// Parses a Redis (RESP) command: `*count`, then `$length` and the text of each argument. Lines end with CRLF.
fn parse_command(unread: &[u8]) -> Option<Parsed> {
    fn line(unread: &[u8], at: usize, mark: u8) -> Option<Option<(usize, usize)>> {
        let Some(rest) = unread.get(at..).filter(|rest| !rest.is_empty()) else { return Some(None) };
        let Some(end) = rest.windows(2).position(|two| two == b"\r\n") else { return Some(None) };
        if rest[0] != mark {
            return None;
        }
        Some(Some((std::str::from_utf8(&rest[1..end]).ok()?.parse().ok()?, at + end + 2)))
    }
    let Some((count, mut at)) = line(unread, 0, b'*')? else { return Some(Parsed::Incomplete) };
    let mut words: Vec<&[u8]> = Vec::new();
    for _ in 0..count {
        let Some((length, start)) = line(unread, at, b'$')? else { return Some(Parsed::Incomplete) };
        let end = start.checked_add(length)?;
        let Some(word) = unread.get(start..end) else { return Some(Parsed::Incomplete) };
        words.push(word);
        at = end.checked_add(2)?;
    }
    if unread.len() < at {
        return Some(Parsed::Incomplete);
    }
    let named = matches!(words[..], [first, second, _]
        if first.eq_ignore_ascii_case(b"CLIENT") && second.eq_ignore_ascii_case(b"SETNAME"));
    let session = named.then(|| String::from_utf8_lossy(words[2]).into_owned());
    let next = if named { State::Done } else { State::Redis };
    Some(Parsed::Message { length: at, session, next })
}

/// The head of an HTTP request: all lines before the body.
fn parse_head(unread: &[u8]) -> Option<Parsed> {
    let Some(end) = unread.windows(4).position(|four| four == b"\r\n\r\n") else { return Some(Parsed::Incomplete) };
    let head = String::from_utf8_lossy(&unread[..end]);
    let header = |wanted: &str| {
        head.lines()
            .skip(1)
            .filter_map(|line| line.split_once(':'))
            .find_map(|(name, value)| name.trim().eq_ignore_ascii_case(wanted).then(|| value.trim().to_owned()))
    };
    let body = match header("content-length") {
        Some(length) => length.parse().ok()?,
        None => 0,
    };
    Some(Parsed::Message { length: end + 4, session: header(SESSION_HEADER), next: State::HttpBody(body) })
}

fn skip_body(unread: &[u8], left: usize) -> Option<Parsed> {
    let here = left.min(unread.len());
    Some(match left - here {
        0 => Parsed::Message { length: here, session: None, next: State::Http },
        _ if here == 0 => Parsed::Incomplete,
        still => Parsed::Message { length: here, session: None, next: State::HttpBody(still) },
    })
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

    fn startup(pairs: &[(&str, &str)]) -> Vec<u8> {
        let mut body = (3u32 << 16).to_be_bytes().to_vec();
        for (key, value) in pairs {
            body.extend_from_slice(format!("{key}\0{value}\0").as_bytes());
        }
        body.push(0);
        [&(body.len() as u32 + 4).to_be_bytes()[..], &body].concat()
    }

    #[test]
    fn postgres_sessions_are_named_in_the_startup_message() {
        let named = startup(&[("user", "application_name"), ("application_name", "A.1/settle-invoices/main")]);
        assert_eq!(sniff(Endpoint::Postgres, &named).as_deref(), Some("A.1/settle-invoices/main"));
        let asked_for_encryption = [&8u32.to_be_bytes()[..], &80_877_103u32.to_be_bytes(), &named].concat();
        assert_eq!(sniff(Endpoint::Postgres, &asked_for_encryption).as_deref(), Some("A.1/settle-invoices/main"));
        assert_eq!(sniff(Endpoint::Postgres, &startup(&[("user", "aegis")])), None);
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
