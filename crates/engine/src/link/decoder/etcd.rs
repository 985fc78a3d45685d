//! Decodes etcd's gRPC API from HTTP/2 frames. Each gRPC message of the client is one request, so a fault can strike a
//! single keep-alive of a stream. Messages that answer no request, such as the events of a watch, are not logged.

use std::collections::{HashMap, VecDeque};

use super::{Cursor, MAX_MESSAGE_BYTES, ParseError, ParsedRequest, Protocol, one_line};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// The most open streams that the decoder follows.
const MAX_STREAMS: usize = 1000;
/// Bounds memory if a client keeps sending on a stream while the server answers nothing.
const MAX_UNANSWERED: usize = 10_000;
/// The largest table of header fields that a peer may ask for, in bytes.
const MAX_HEADER_TABLE: usize = 64 << 10;

/// The types of frames.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const CONTINUATION: u8 = 9;
/// Their flags.
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

const READ_ONLY_METHODS: [&str; 7] =
    ["Range", "Watch", "LeaseGrant", "LeaseTimeToLive", "MemberList", "Status", "Authenticate"];

#[derive(Default)]
pub(super) struct EtcdDecoder {
    has_preface: bool,
    client_headers: HeaderState,
    server_headers: HeaderState,
    streams: HashMap<u32, GrpcStream>,
    /// Messages that are complete, but not yet handed out. One frame may contain several.
    requests: VecDeque<ParsedRequest>,
    /// Each with the number of its request. The streams of a connection overtake each other.
    replies: VecDeque<(u64, String)>,
    request_count: u64,
    /// The number of the request that the latest reply belongs to.
    answered_request: Option<u64>,
}

/// One direction of the connection, which has its own table of header fields.
struct HeaderState {
    table: loona_hpack::Decoder<'static>,
    /// The fragments of the header block that is being read.
    block: Vec<u8>,
}

#[derive(Default)]
struct GrpcStream {
    method: String,
    request_bytes: Vec<u8>,
    reply_bytes: Vec<u8>,
    /// The numbers of the requests that await a reply.
    unanswered: VecDeque<u64>,
}

enum Http2Frame<'a> {
    Data(&'a [u8]),
    Headers(Vec<(Vec<u8>, Vec<u8>)>),
    Reset,
    Other,
}

impl Protocol for EtcdDecoder {
    fn request(&mut self, input: &mut Cursor) -> Result<Option<ParsedRequest>, ParseError> {
        if let Some(request) = self.requests.pop_front() {
            return Ok(Some(request));
        }
        if !self.has_preface {
            if !PREFACE.starts_with(&input.0[..input.0.len().min(PREFACE.len())]) {
                return Err(ParseError::Invalid);
            }
            input.bytes(PREFACE.len())?;
            self.has_preface = true;
            return Ok(None);
        }
        match self.client_headers.read_frame(input)? {
            (_, Http2Frame::Headers(_)) if self.streams.len() >= MAX_STREAMS => return Err(ParseError::Invalid),
            (id, Http2Frame::Headers(fields)) => {
                let path = header(&fields, ":path").unwrap_or_default();
                let method = path.rsplit('/').next().unwrap_or_default().to_owned();
                self.streams.entry(id).or_insert(GrpcStream { method, ..GrpcStream::default() });
            }
            (id, Http2Frame::Data(bytes)) => {
                let Some(stream) = self.streams.get_mut(&id) else { return Ok(None) };
                for message in take_complete_messages(&mut stream.request_bytes, bytes)? {
                    if stream.unanswered.len() >= MAX_UNANSWERED {
                        return Err(ParseError::Invalid);
                    }
                    self.request_count += 1;
                    stream.unanswered.push_back(self.request_count);
                    let key = crate::wire::printable(request_key(&stream.method, &message).unwrap_or_default());
                    let text = one_line(&format!("{} {key}", stream.method));
                    self.requests.push_back(ParsedRequest {
                        text,
                        may_write: !READ_ONLY_METHODS.contains(&stream.method.as_str()),
                    });
                }
            }
            (id, Http2Frame::Reset) => self.close_stream(id, "cancelled"),
            (_, Http2Frame::Other) => {}
        }
        Ok(None)
    }

    fn reply(&mut self, input: &mut Cursor) -> Result<Option<String>, ParseError> {
        if let Some((nth, reply)) = self.replies.pop_front() {
            self.answered_request = Some(nth);
            return Ok(Some(reply));
        }
        match self.server_headers.read_frame(input)? {
            (id, Http2Frame::Headers(fields)) => {
                if let Some(status) = header(&fields, "grpc-status") {
                    self.close_stream(
                        id,
                        &format!("error {status} {}", header(&fields, "grpc-message").unwrap_or_default()),
                    );
                }
            }
            (id, Http2Frame::Data(bytes)) => {
                let Some(stream) = self.streams.get_mut(&id) else { return Ok(None) };
                for message in take_complete_messages(&mut stream.reply_bytes, bytes)? {
                    let Some(nth) = stream.unanswered.pop_front() else { break };
                    self.replies.push_back((nth, describe_reply(&stream.method, &message)));
                }
            }
            (id, Http2Frame::Reset) => self.close_stream(id, "reset"),
            (_, Http2Frame::Other) => {}
        }
        Ok(None)
    }

    fn answered_request_number(&self) -> Option<u64> {
        self.answered_request
    }
}

impl EtcdDecoder {
    /// Ends a stream, and gives `reply` to each of its unanswered requests.
    fn close_stream(&mut self, id: u32, reply: &str) {
        let Some(stream) = self.streams.remove(&id) else { return };
        self.replies.extend(stream.unanswered.into_iter().map(|nth| (nth, one_line(reply))));
    }
}

impl Default for HeaderState {
    fn default() -> HeaderState {
        let mut table = loona_hpack::Decoder::new();
        table.set_max_allowed_table_size(MAX_HEADER_TABLE);
        HeaderState { table, block: Vec::new() }
    }
}

impl HeaderState {
    /// Reads one frame, and returns it with the id of its stream.
    fn read_frame<'a>(&mut self, input: &mut Cursor<'a>) -> Result<(u32, Http2Frame<'a>), ParseError> {
        let head = input.bytes(9)?;
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
        let (kind, flags) = (head[3], head[4]);
        let id = u32::from_be_bytes([head[5] & 0x7f, head[6], head[7], head[8]]);
        let mut body = input.bytes(length)?;
        if matches!(kind, DATA | HEADERS) && flags & PADDED != 0 {
            let (padding, rest) = body.split_first().ok_or(ParseError::Invalid)?;
            body = &rest[..rest.len().checked_sub(usize::from(*padding)).ok_or(ParseError::Invalid)?];
        }
        if kind == HEADERS && flags & PRIORITY != 0 {
            body = body.get(5..).ok_or(ParseError::Invalid)?;
        }
        let frame = match kind {
            DATA => Http2Frame::Data(body),
            RST_STREAM => Http2Frame::Reset,
            HEADERS | CONTINUATION if self.block.len() + body.len() > MAX_MESSAGE_BYTES => {
                return Err(ParseError::Invalid);
            }
            HEADERS | CONTINUATION if flags & END_HEADERS == 0 => {
                self.block.extend(body);
                Http2Frame::Other
            }
            HEADERS | CONTINUATION => {
                let block = [&std::mem::take(&mut self.block), body].concat();
                Http2Frame::Headers(self.table.decode(&block).map_err(|_| ParseError::Invalid)?)
            }
            _ => Http2Frame::Other,
        };
        Ok((id, frame))
    }
}

fn header(fields: &[(Vec<u8>, Vec<u8>)], name: &str) -> Option<String> {
    fields.iter().find(|(key, _)| key == name.as_bytes()).map(|(_, value)| crate::wire::text(value))
}

/// Adds `bytes` to a stream's buffer, and takes the complete gRPC messages out of it.
fn take_complete_messages(buffer: &mut Vec<u8>, bytes: &[u8]) -> Result<Vec<Vec<u8>>, ParseError> {
    buffer.extend(bytes);
    let mut messages = Vec::new();
    let mut rest = &buffer[..];
    loop {
        let mut input = Cursor(rest);
        // The first byte says whether the message is compressed.
        match input.bytes(1).and_then(|_| input.sized()) {
            Ok(message) => messages.push(message.to_vec()),
            Err(ParseError::Incomplete) if rest.len() <= MAX_MESSAGE_BYTES => break,
            Err(_) => return Err(ParseError::Invalid),
        }
        rest = input.0;
    }
    *buffer = rest.to_vec();
    Ok(messages)
}

/// The key of a request that has one. That of a transaction is in its first comparison, or else in its first operation.
fn request_key<'a>(method: &str, message: &'a [u8]) -> Option<&'a [u8]> {
    let paths: &[&[u64]] = match method {
        "Range" | "Put" | "DeleteRange" | "Lock" | "Unlock" | "Campaign" | "Leader" | "Observe" => &[&[1]],
        "Watch" => &[&[1, 1]],
        "Proclaim" | "Resign" => &[&[1, 2]],
        "Txn" => &[&[1, 3], &[2, 1, 1], &[2, 2, 1], &[2, 3, 1]],
        _ => &[],
    };
    paths.iter().find_map(|path| nested_field(message, path))
}

/// The bytes that these field numbers lead to, from the outermost message inwards.
fn nested_field<'a>(mut message: &'a [u8], path: &[u64]) -> Option<&'a [u8]> {
    for number in path {
        let ProtobufField::Bytes(inner) = field(message, *number)? else { return None };
        message = inner;
    }
    Some(message)
}

/// Says what a reply means for a lock.
fn describe_reply(method: &str, message: &[u8]) -> String {
    let number = |number| match field(message, number) {
        Some(ProtobufField::Integer(value)) => value,
        _ => 0,
    };
    match method {
        "Txn" => if number(2) == 1 { "succeeded" } else { "failed" }.to_owned(),
        "LeaseGrant" | "LeaseKeepAlive" => format!("TTL {}", number(3)),
        "Range" => format!("count {}", number(4)),
        "DeleteRange" => format!("deleted {}", number(2)),
        _ => "ok".to_owned(),
    }
}

/// A field of a protobuf message. Etcd's messages have no fields of a fixed size.
enum ProtobufField<'a> {
    Integer(u64),
    Bytes(&'a [u8]),
}

fn field(message: &[u8], number: u64) -> Option<ProtobufField<'_>> {
    let mut input = Cursor(message);
    loop {
        let tag = varint(&mut input)?;
        let value = varint(&mut input)?;
        let field = match tag & 7 {
            0 => ProtobufField::Integer(value),
            2 => ProtobufField::Bytes(input.bytes(usize::try_from(value).ok()?).ok()?),
            _ => return None,
        };
        if tag >> 3 == number {
            return Some(field);
        }
    }
}

fn varint(input: &mut Cursor) -> Option<u64> {
    let length = input.0.iter().take(10).position(|byte| *byte < 0x80)? + 1;
    Some(input.bytes(length).ok()?.iter().rev().fold(0, |sum, byte| sum << 7 | u64::from(byte & 0x7f)))
}
