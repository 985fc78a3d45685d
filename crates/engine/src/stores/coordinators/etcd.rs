//! A client of etcd's JSON API on one connection. Callers write keys and values as plain text: the client adds the
//! run's prefix to keys, and converts to and from base64.

use std::io;

use base64::prelude::{BASE64_STANDARD, Engine};
use domain::event::{Param, Reply};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::net::{TcpStream, UnixStream};
use tokio_util::either::Either;
use tokio_util::task::AbortOnDropHandle;

use super::{fill_in_params, plain_reply};
use crate::link::Upstream;
use crate::protocol::session::SESSION_HEADER;

const MAX_REPLY_BYTES: usize = 1 << 20;

/// gRPC status codes.
const NOT_FOUND: i64 = 5;
const FAILED_PRECONDITION: i64 = 9;
/// The gRPC status codes that leave a request's outcome open, because etcd may still execute it: `UNKNOWN`,
/// `DEADLINE_EXCEEDED` and `UNAVAILABLE`.
const UNKNOWN_OUTCOME_CODES: [i64; 3] = [2, 4, 14];

/// An etcd client with a single connection. Dropping the client closes the socket immediately.
pub struct EtcdClient {
    io: AbortOnDropHandle<hyper::Result<()>>,
    requests: SendRequest<Full<Bytes>>,
    session: String,
    pub(super) prefix: String,
}

/// A key-value entry read from etcd.
pub struct EtcdEntry {
    pub value: String,
    pub revision: i64,
    pub lease: i64,
}

impl EtcdClient {
    /// Connects and waits for etcd's first reply. The link logs this connection under the name `session`.
    pub async fn connect(to: &Upstream, session: &str, prefix: &str) -> io::Result<EtcdClient> {
        let stream = match to {
            Upstream::Unix(path) => Either::Left(UnixStream::connect(path).await?),
            Upstream::Tcp { host, port } => {
                let stream = TcpStream::connect((host.as_str(), *port)).await?;
                stream.set_nodelay(true)?;
                Either::Right(stream)
            }
        };
        let (requests, io) = handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
        let io = AbortOnDropHandle::new(tokio::spawn(io));
        let mut etcd = EtcdClient { requests, io, session: session.to_owned(), prefix: prefix.to_owned() };
        etcd.request("kv/range", json!({ "key": "/" })).await?;
        Ok(etcd)
    }

    /// Waits until the other side has closed the connection.
    pub async fn closed(&mut self) {
        let _ = (&mut self.io).await;
    }

    /// Sends an administrative request. Returns `Err` for any etcd error except "lease not found".
    pub async fn request(&mut self, path: &str, body: Value) -> io::Result<Value> {
        let answer = self.post(path, body, &[]).await?;
        match answer["code"].as_i64() {
            None | Some(NOT_FOUND) => Ok(answer),
            Some(_) => Err(io::Error::other(answer["message"].to_string())),
        }
    }

    /// Sends a lock strategy's command, written as an API path and an optional JSON body. For the syntax, see
    /// [`CommandLanguage::Etcd`](strategies::CommandLanguage::Etcd).
    pub async fn execute(&mut self, text: &str, params: &[Param]) -> io::Result<Reply> {
        let (path, body) = text.split_once(' ').unwrap_or((text, "{}"));
        let answer = self.post(path, serde_json::from_str(body)?, params).await?;
        Ok(match (answer["code"].as_i64(), path) {
            (Some(NOT_FOUND), _) => plain_reply(false, "no lease"),
            (Some(FAILED_PRECONDITION), "lease/grant") => plain_reply(false, "exists"),
            (Some(code), _) if UNKNOWN_OUTCOME_CODES.contains(&code) => Reply::Unknown,
            (Some(code), _) => Reply::Refused { code: code.to_string(), message: answer["message"].to_string() },
            // A streaming request, such as `keepalive`, reports a failure in the field `error` instead of `code`.
            (None, _) if answer.get("error").is_some() => Reply::Unknown,
            (None, "lease/revoke") => plain_reply(true, "revoked"),
            (None, "lease/grant" | "lease/keepalive") => {
                match number(&answer.get("result").unwrap_or(&answer)["TTL"]) {
                    ..=0 => plain_reply(false, "no lease"),
                    seconds => plain_reply(true, &format!("TTL {seconds}")),
                }
            }
            (None, _) => {
                let ranges =
                    answer["responses"].as_array().into_iter().flatten().map(|response| &response["response_range"]);
                let read_entries = ranges.chain([&answer]).flat_map(entries);
                let mut row = vec![Param::Int(number(&answer["header"]["revision"]))];
                row.extend(read_entries.flat_map(|entry| [Param::Text(entry.value), Param::Int(entry.revision)]));
                Reply::Rows { affected: (path != "kv/txn" || answer["succeeded"] == true).into(), row }
            }
        })
    }

    async fn post(&mut self, path: &str, mut body: Value, params: &[Param]) -> io::Result<Value> {
        self.encode("", &mut body, params);
        let request = Request::post(format!("/v3/{path}"))
            .header(header::HOST, "localhost")
            .header(SESSION_HEADER, &self.session);
        let request = request.body(Full::from(body.to_string())).map_err(io::Error::other)?;
        self.requests.ready().await.map_err(io::Error::other)?;
        let response = self.requests.send_request(request).await.map_err(io::Error::other)?;
        let body = Limited::new(response.into_body(), MAX_REPLY_BYTES).collect().await.map_err(io::Error::other)?;
        Ok(serde_json::from_slice(&body.to_bytes())?)
    }

    fn encode(&self, field: &str, value: &mut Value, params: &[Param]) {
        match value {
            Value::Object(fields) => fields.iter_mut().for_each(|(field, value)| self.encode(field, value, params)),
            Value::Array(items) => items.iter_mut().for_each(|item| self.encode(field, item, params)),
            Value::String(text) => {
                let filled = fill_in_params(text, params);
                *text = match field {
                    "key" | "range_end" => BASE64_STANDARD.encode(format!("{}{filled}", self.prefix)),
                    "value" => BASE64_STANDARD.encode(filled),
                    _ => filled,
                };
            }
            _ => {}
        }
    }
}

/// Parses an integer from etcd's JSON, which encodes numbers as strings and omits fields that are zero.
pub fn number(value: &Value) -> i64 {
    value.as_str().and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// The keys in the answer to a range request.
pub fn entries(range: &Value) -> Vec<EtcdEntry> {
    let entry = |key: &Value| {
        let bytes = BASE64_STANDARD.decode(key["value"].as_str().unwrap_or_default()).unwrap_or_default();
        let value = String::from_utf8_lossy(&bytes).into_owned();
        EtcdEntry { value, revision: number(&key["mod_revision"]), lease: number(&key["lease"]) }
    };
    range["kvs"].as_array().into_iter().flatten().map(entry).collect()
}
