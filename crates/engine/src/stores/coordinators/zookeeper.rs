//! A client of ZooKeeper's binary protocol. It takes commands in the style of ZooKeeper's shell:
//!
//! | command | values of the reply |
//! |---|---|
//! | `connect MS` | the timeout that the new session got |
//! | `create -p PATH` | the latest transaction id; creates the node and its parents if they are missing |
//! | `create -e -s PATH` | the name of the new ephemeral, numbered node, and its transaction id |
//! | `ls PATH` | the names of the children, sorted by their numbers |
//! | `stat PATH`, `delete PATH`, `close` | a status such as "OK" or "no node" |
//! | `stat -w PATH MS`, `ls -w PATH MS` | waits up to `MS` for a change: "changed" (`affected` 0) or "no news" (1) |
//!
//! If the connection was lost, the next command reconnects and resumes the same session.

use std::io;
use std::time::{Duration, Instant};

use domain::event::{Param, Reply};
use domain::strategy::zookeeper::parse_node;
use futures_util::FutureExt;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_stream::StreamExt;
use tokio_util::bytes::{Buf, BufMut, BytesMut};
use tokio_util::codec::{FramedRead, LengthDelimitedCodec};

use super::{fill_in_params, plain_reply};
use crate::protocol::skipped_time::SkippedTime;

const OP_DELETE: i32 = 2;
const OP_EXISTS: i32 = 3;
const OP_GET_CHILDREN: i32 = 8;
const OP_CREATE: i32 = 15;
const OP_CLOSE_SESSION: i32 = -11;

const EPHEMERAL_SEQUENTIAL: i32 = 3;
const ALL_RIGHTS: i32 = 31;
const ANY_VERSION: i32 = -1;
/// The special request id that marks a message as a watch notification.
const NOTIFICATION_ID: i32 = -1;

const NO_NODE: i32 = -101;
const NODE_EXISTS: i32 = -110;
const SESSION_EXPIRED: i32 = -112;

type Stream = FramedRead<TcpStream, LengthDelimitedCodec>;

pub struct ZooKeeperClient {
    address: (String, u16),
    /// The name under which the link logs this client's connection.
    name: String,
    /// This run's root node, which is prepended to every path.
    root: String,
    session: Option<SessionCredentials>,
    /// The connection. A running command takes ownership of it, so that cancelling the command closes the connection.
    stream: Option<Stream>,
    /// When the latest command was sent, and how much time the run had skipped by then.
    last_sent_at: Instant,
    skipped: SkippedTime,
}

#[derive(Clone, Copy, Default)]
struct SessionCredentials {
    id: i64,
    password: [u8; 16],
    timeout_ms: i32,
}

impl ZooKeeperClient {
    pub fn new(address: (String, u16), name: &str, prefix: &str) -> ZooKeeperClient {
        let root = if prefix.is_empty() { String::new() } else { format!("/{prefix}") };
        ZooKeeperClient {
            address,
            name: name.to_owned(),
            root,
            session: None,
            stream: None,
            last_sent_at: Instant::now(),
            skipped: SkippedTime::default(),
        }
    }

    /// Ends a session that skipped time has outlasted. The lab cannot do that, because it lacks the session's password.
    pub async fn catch_up(&mut self, skipped: SkippedTime) -> io::Result<()> {
        let repeated_ms = skipped.repeated_ms.saturating_sub(self.skipped.repeated_ms);
        let mut idle_ms = skipped.total_ms.saturating_sub(self.skipped.total_ms + repeated_ms);
        if repeated_ms > 0 {
            // Repeated time adds up with real time, as it did in the original run.
            idle_ms = idle_ms.max(repeated_ms + self.last_sent_at.elapsed().as_millis() as u64);
        }
        if self.session.is_some_and(|session| idle_ms >= session.timeout_ms as u64) {
            self.execute("close", &[]).await?;
        }
        self.last_sent_at = Instant::now();
        self.skipped = skipped;
        Ok(())
    }

    pub async fn execute(&mut self, text: &str, params: &[Param]) -> io::Result<Reply> {
        let words: Vec<String> = text.split(' ').map(|word| fill_in_params(word, params)).collect();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        if let ["connect", ms] = words[..] {
            (self.session, self.stream) = (None, None);
            let wanted = SessionCredentials {
                timeout_ms: ms.parse().map_err(io::Error::other)?,
                ..SessionCredentials::default()
            };
            self.stream = self.connect(wanted).await?;
            let session = self.session.ok_or_else(|| io::Error::other("ZooKeeper refused a new session"))?;
            return Ok(Reply::Rows { affected: 1, row: vec![Param::Int(session.timeout_ms.into())] });
        }
        let stream = match (self.stream.take().and_then(drain_notifications), self.session) {
            (None, Some(session)) => self.connect(session).await?,
            (stream, _) => stream,
        };
        let Some(mut stream) = stream else { return Ok(plain_reply(false, "expired")) };
        let reply = exchange(&mut stream, &self.root, &words).await?;
        if words == ["close"] {
            self.session = None;
        } else {
            self.stream = Some(stream);
        }
        Ok(reply)
    }

    /// Opens a new session or resumes an existing one. Returns `None` if the session has expired.
    async fn connect(&mut self, session: SessionCredentials) -> io::Result<Option<Stream>> {
        let socket = TcpStream::connect((self.address.0.as_str(), self.address.1)).await?;
        socket.set_nodelay(true)?;
        let mut stream = FramedRead::new(socket, LengthDelimitedCodec::new());
        // The request starts with the protocol version and the id of the last transaction that the client saw. Both are
        // 0.
        let mut request = vec![0; 12];
        request.put_i32(session.timeout_ms);
        request.put_i64(session.id);
        request.extend(length_prefixed(&session.password));
        // The read-only flag (false), then the session name. ZooKeeper ignores the name, but the link reads it.
        request.put_u8(0);
        request.extend(self.name.as_bytes());
        stream.get_mut().write_all(&length_prefixed(&request)).await?;
        let mut reply = next_frame(&mut stream).await?;
        let (_version, timeout_ms, id) = (reply.try_get_i32()?, reply.try_get_i32()?, reply.try_get_i64()?);
        let password = take_bytes(&mut reply)?[..].try_into().unwrap_or_default();
        self.session = (timeout_ms > 0).then_some(SessionCredentials { id, password, timeout_ms });
        Ok(self.session.map(|_| stream))
    }
}

/// Discards pending watch notifications and returns the stream. `None` if the peer has closed the connection.
fn drain_notifications(mut stream: Stream) -> Option<Stream> {
    while let Some(frame) = stream.next().now_or_never() {
        frame?.ok()?;
    }
    Some(stream)
}

async fn exchange(stream: &mut Stream, root: &str, words: &[&str]) -> io::Result<Reply> {
    let requests =
        encode_requests(root, words).ok_or_else(|| io::Error::other(format!("unknown command {words:?}")))?;
    stream.get_mut().write_all(&requests.concat()).await?;
    let (mut reply, mut unanswered) = (BytesMut::new(), requests.len());
    while unanswered > 0 {
        reply = next_frame(stream).await?;
        unanswered -= usize::from(reply.try_get_i32()? != NOTIFICATION_ID);
    }
    let (zxid, error) = (reply.try_get_i64()?, reply.try_get_i32()?);
    let one_row = |row| Reply::Rows { affected: 1, row };
    Ok(match (error, words) {
        (0 | NODE_EXISTS, ["create", "-p", _]) => one_row(vec![Param::Int(zxid)]),
        (0, ["create", ..]) => {
            let name = take_text(&mut reply)?.rsplit('/').next().unwrap_or_default().to_owned();
            one_row(vec![Param::Text(name), Param::Int(reply.try_get_i64()?)])
        }
        (0, ["ls", _]) => {
            let mut names = (0..reply.try_get_i32()?).map(|_| take_text(&mut reply)).collect::<io::Result<Vec<_>>>()?;
            names.sort_by_key(|name| parse_node(name).map(|(number, _)| number));
            one_row(names.into_iter().map(Param::Text).collect())
        }
        (0, [_, "-w", _, ms]) => {
            match timeout(Duration::from_millis(ms.parse().map_err(io::Error::other)?), next_frame(stream)).await {
                Ok(notification) => notification.map(|_| plain_reply(false, "changed"))?,
                Err(_) => plain_reply(true, "no news"),
            }
        }
        (0, _) => plain_reply(true, "OK"),
        (NO_NODE, _) => plain_reply(false, "no node"),
        (SESSION_EXPIRED, _) => plain_reply(false, "expired"),
        (code, _) => Reply::Refused { code: code.to_string(), message: "ZooKeeper refused the request".to_owned() },
    })
}

fn encode_requests(root: &str, words: &[&str]) -> Option<Vec<Vec<u8>>> {
    // Replies come in order, so all requests can have the id 1.
    let request = |kind: i32, body: &[u8]| length_prefixed(&[&1_i32.to_be_bytes(), &kind.to_be_bytes(), body].concat());
    let node_request =
        |kind, path: &str, rest: &[u8]| request(kind, &[&length_prefixed(path.as_bytes()), rest].concat());
    let create = |path: &str, flags: i32| {
        // The new node has no data, and one ACL entry that gives everyone all rights.
        let mut rest = [0, 1, ALL_RIGHTS].map(i32::to_be_bytes).concat();
        rest.extend([length_prefixed(b"world"), length_prefixed(b"anyone")].concat());
        rest.put_i32(flags);
        node_request(OP_CREATE, path, &rest)
    };
    let path = words
        .iter()
        .copied()
        .find(|word| word.starts_with('/'))
        .filter(|path| *path != "/" || root.is_empty())
        .unwrap_or_default();
    let (path, watches) = (format!("{root}{path}"), [u8::from(words.contains(&"-w"))]);
    Some(match words {
        ["create", "-p", _] => {
            let ends = path.match_indices('/').skip(1).map(|(at, _)| at).chain([path.len()]);
            ends.map(|end| create(&path[..end], 0)).collect()
        }
        ["create", "-e", "-s", _] => vec![create(&path, EPHEMERAL_SEQUENTIAL)],
        ["ls", ..] => vec![node_request(OP_GET_CHILDREN, &path, &watches)],
        ["stat", ..] => vec![node_request(OP_EXISTS, &path, &watches)],
        ["delete", _] => vec![node_request(OP_DELETE, &path, &ANY_VERSION.to_be_bytes())],
        ["close"] => vec![request(OP_CLOSE_SESSION, &[])],
        _ => return None,
    })
}

async fn next_frame(stream: &mut Stream) -> io::Result<BytesMut> {
    stream.next().await.unwrap_or_else(|| Err(io::Error::other("closed by the store")))
}

fn length_prefixed(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

fn take_bytes(buffer: &mut BytesMut) -> io::Result<BytesMut> {
    let length = usize::try_from(buffer.try_get_i32()?).unwrap_or(0);
    if length > buffer.len() { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(buffer.split_to(length)) }
}

fn take_text(buffer: &mut BytesMut) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&take_bytes(buffer)?).into_owned())
}
