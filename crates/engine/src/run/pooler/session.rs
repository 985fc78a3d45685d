//! The sessions in Postgres that clients share. A task owns each connection, and runs one request at a time.

use std::collections::BTreeMap;
use std::io;

use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

use super::stream::{PostgresStream, READY, TERMINATE};
use crate::wire::postgres::encode;

/// What clients must have in common to share a session.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PoolKey {
    pub user: String,
    pub database: String,
    /// The session's name without its replica.
    pub session: String,
}

#[derive(Default)]
pub(super) struct Pool {
    sessions: Mutex<BTreeMap<PoolKey, mpsc::WeakUnboundedSender<PooledRequest>>>,
}

/// A client's handle of a shared session. The session ends when its last handle is dropped.
pub(super) struct SharedSession {
    requests: mpsc::UnboundedSender<PooledRequest>,
}

struct PooledRequest {
    /// The client's `application_name`.
    client: String,
    request: Vec<u8>,
    reply: oneshot::Sender<Vec<u8>>,
}

impl Pool {
    /// Returns the session for `key`. If there is none, `connection` becomes that session. Otherwise it is closed.
    pub async fn join(&self, key: PoolKey, mut connection: PostgresStream) -> SharedSession {
        let requests = {
            let mut sessions = self.sessions.lock();
            match sessions.get(&key).and_then(|requests| requests.upgrade()).filter(|requests| !requests.is_closed()) {
                Some(requests) => requests,
                None => {
                    let (requests, receiver) = mpsc::unbounded_channel();
                    sessions.insert(key, requests.downgrade());
                    tokio::spawn(serve(connection, receiver));
                    return SharedSession { requests };
                }
            }
        };
        // A failure means that the connection is closed already.
        _ = connection.write(&encode(TERMINATE, &[])).await;
        SharedSession { requests }
    }
}

impl SharedSession {
    /// Runs a request when it is the client's turn, and returns the whole reply.
    pub async fn run(&self, client: &str, request: Vec<u8>) -> io::Result<Vec<u8>> {
        let (reply, replied) = oneshot::channel();
        // If the session has ended, the turn is dropped, and the next line reports that.
        _ = self.requests.send(PooledRequest { client: client.to_owned(), request, reply });
        replied.await.map_err(|_| io::ErrorKind::ConnectionAborted.into())
    }

    /// Waits until Postgres has ended the session.
    pub async fn ended(&self) {
        self.requests.closed().await;
    }
}

async fn serve(mut connection: PostgresStream, mut requests: mpsc::UnboundedReceiver<PooledRequest>) -> io::Result<()> {
    let mut latest_client = String::new();
    loop {
        let next_request = tokio::select! {
            next_request = requests.recv() => next_request,
            // Between turns, Postgres sends only notices, and the error with which it closes the connection.
            message = connection.message() => {
                message?;
                continue;
            }
        };
        let Some(PooledRequest { client, request, reply }) = next_request else {
            return connection.write(&encode(TERMINATE, &[])).await;
        };
        // Like PgBouncer, name the session after its latest client. The observer finds a lock's holder by that name.
        if client != latest_client {
            let rename = format!("set application_name = '{}'\0", client.replace('\'', "''"));
            exchange(&mut connection, &encode(b'Q', rename.as_bytes())).await?;
            latest_client = client;
        }
        // The client may have left meanwhile.
        _ = reply.send(exchange(&mut connection, &request).await?);
    }
}

/// Sends a request and reads its reply. Fails if it leaves a transaction open, which the next client would inherit.
async fn exchange(connection: &mut PostgresStream, request: &[u8]) -> io::Result<Vec<u8>> {
    connection.write(request).await?;
    let mut reply = Vec::new();
    loop {
        let message = connection.message().await?;
        reply.extend(message.bytes());
        match (message.tag, &message.body[..]) {
            (READY, b"I") => return Ok(reply),
            (READY, _) => return Err(io::ErrorKind::Unsupported.into()),
            _ => {}
        }
    }
}
