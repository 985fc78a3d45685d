//! A replica's session with the bank. It sends all requests over a single HTTP/1.1 connection.

use std::rc::Rc;
use std::time::Duration;

use domain::event::EffectAnswer;
use domain::ids::Endpoint;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Method, Request, header};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio_util::task::AbortOnDropHandle;

use super::{Client, ConnectionError, with_timeout};
use crate::protocol::bank::{BankReply, SETTLEMENTS_PATH};
use crate::protocol::session::SESSION_HEADER;
use crate::replica::context::ReplicaContext;

/// Maximum size of a reply, in bytes.
const MAX_REPLY_BYTES: usize = 64 * 1024;

pub(in crate::replica) struct BankClient {
    port: u16,
    name: String,
}

impl BankClient {
    /// Creates the client without connecting. Returns `None` if the replica has no link for the bank.
    pub(in crate::replica) fn new(context: &Rc<ReplicaContext>, session: &str) -> Option<BankClient> {
        Some(BankClient { port: context.port(Endpoint::Bank)?, name: context.session_name(session) })
    }
}

/// An open connection. Dropping it closes the socket at once.
pub(in crate::replica) struct Conn {
    io: AbortOnDropHandle<hyper::Result<()>>,
    requests: SendRequest<Full<Bytes>>,
}

impl Client for BankClient {
    type Conn = Conn;
    /// A settlement, as JSON.
    type Call = String;
    type Answer = EffectAnswer;
    const NOT_SENT: EffectAnswer = EffectAnswer::Unknown;
    const UNKNOWN: EffectAnswer = EffectAnswer::Unknown;

    async fn open(&self, limit: Duration) -> Result<Conn, ConnectionError> {
        let stream = with_timeout(limit, TcpStream::connect(("127.0.0.1", self.port))).await?;
        stream.set_nodelay(true)?;
        let (requests, connection) = with_timeout(limit, handshake(TokioIo::new(stream))).await?;
        Ok(Conn { requests, io: AbortOnDropHandle::new(tokio::task::spawn_local(connection)) })
    }

    async fn call(&self, conn: &mut Conn, settlement: String) -> Result<EffectAnswer, ConnectionError> {
        let request = Request::builder()
            .method(Method::POST)
            .uri(SETTLEMENTS_PATH)
            .header(header::HOST, "bank")
            .header(header::CONTENT_TYPE, "application/json")
            .header(SESSION_HEADER, &self.name)
            .body(Full::from(settlement))?;
        let response = conn.requests.send_request(request).await?;
        let status = response.status().as_u16();
        let body =
            Limited::new(response.into_body(), MAX_REPLY_BYTES).collect().await.map_err(ConnectionError::HttpBody)?;
        Ok(BankReply::parse(status, &body.to_bytes()).map_or(EffectAnswer::Unknown, |reply| reply.effect_answer()))
    }

    async fn closed(&self, conn: &mut Conn) -> String {
        match (&mut conn.io).await {
            Ok(Err(error)) => error.to_string(),
            Ok(Ok(())) | Err(_) => "closed by the bank".to_owned(),
        }
    }
}
