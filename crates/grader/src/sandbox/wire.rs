//! The learner's connection to Postgres: a minimal client for the wire protocol.
//!
//! General-purpose clients are unsafe for untrusted SQL: they buffer without limit, and act on any server message that
//! a statement triggers. This client does neither. It sends one statement at a time (Parse, Bind, Execute) with the
//! type of each parameter, and reads the response separately, so that a blocked statement can be left waiting.

use std::path::Path;
use std::time::Duration;

use engine::wire::postgres::{self, ServerError, encode, server_error};
use engine::wire::{Cursor, ParseError, text};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::time::timeout;

/// The maximum size of a response.
const MAX_RESPONSE_BYTES: usize = 1 << 20;
/// How long opening a session may take.
const START_TIMEOUT: Duration = Duration::from_secs(3);

/// A parameter of a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TypedParam {
    /// The OID of the parameter's Postgres type.
    pub oid: u32,
    pub text: String,
}

// The object ids of the Postgres types `text`, `bigint` and `timestamptz`.
pub const TEXT_OID: u32 = 25;
pub const BIGINT_OID: u32 = 20;
pub const TIMESTAMPTZ_OID: u32 = 1184;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PostgresResponse {
    Rows {
        /// The returned rows, with every value as text.
        rows: Vec<Vec<Option<String>>>,
        /// The command tag, such as `INSERT 0 1` or `UPDATE 3`.
        tag: String,
        /// The statement's tree, if the session has `debug_print_parse` on.
        tree: String,
    },
    Error(ServerError),
    /// A `COPY` from or to the client, which is not supported. The session cannot be used any more.
    Copy,
    /// The response exceeds `MAX_RESPONSE_BYTES`. The session is now unusable.
    TooLong,
    /// The server closed the session.
    Closed,
}

/// A session in Postgres.
pub struct PostgresSession {
    stream: UnixStream,
    read_buffer: Vec<u8>,
    /// The backend's pid.
    pid: u32,
    /// The transaction status of the last `ReadyForQuery`: I (idle), T (in a transaction) or E (in a failed one).
    transaction_status: u8,
    is_closed: bool,
}

impl PostgresSession {
    /// Opens a session. `options` holds start-up settings in the format of `PGOPTIONS`.
    pub async fn open(socket: &Path, user: &str, database: &str, options: &str) -> Result<PostgresSession, String> {
        let opened = async {
            let stream = UnixStream::connect(socket).await.map_err(|error| error.to_string())?;
            let mut wire =
                PostgresSession { stream, read_buffer: Vec::new(), pid: 0, transaction_status: b'I', is_closed: false };
            let settings = [("user", user), ("database", database), ("options", options), ("application_name", "")];
            wire.write(&postgres::encode_startup(&settings)).await.ok_or("Postgres closed the connection")?;
            loop {
                let (tag, body) =
                    wire.read_message(MAX_RESPONSE_BYTES).await.map_err(|response| format!("{response:?}"))?;
                match (tag, body.as_slice()) {
                    (b'R', [0, 0, 0, 0, ..]) | (b'S' | b'N', _) => {}
                    (b'K', body) => wire.pid = Cursor(body).int(4).map_or(0, |pid| pid as u32),
                    (b'Z', _) => return Ok(wire),
                    (b'E', body) => return Err(server_error(Cursor(body)).message),
                    (tag, _) => return Err(format!("Postgres sent an unexpected message {:?}", char::from(tag))),
                }
            }
        };
        timeout(START_TIMEOUT, opened).await.unwrap_or_else(|_| Err("Postgres did not answer in time".to_owned()))
    }

    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// Whether a transaction is open, possibly a failed one.
    pub fn in_transaction(&self) -> bool {
        self.transaction_status != b'I'
    }

    pub fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Sends a statement with parameters.
    pub async fn send(&mut self, sql: &str, params: &[TypedParam]) {
        let messages = [
            parse_message(sql, params),
            bind_message(params),
            encode(b'D', b"P\0"),
            execute_message(),
            encode(b'S', &[]),
        ];
        // Ignore write errors: `response` reports a closed connection.
        let _ = self.write(&messages.concat()).await;
    }

    /// Runs a statement once for each list of parameters, in one transaction. The response has the rows of all runs.
    pub async fn run_many(&mut self, sql: &str, calls: &[Vec<TypedParam>]) -> PostgresResponse {
        let mut messages = parse_message(sql, calls.first().map_or(&[], Vec::as_slice));
        for params in calls {
            messages.extend_from_slice(&bind_message(params));
            messages.extend_from_slice(&execute_message());
        }
        messages.extend(encode(b'S', &[]));
        // Postgres stops reading while nobody reads its rows.
        let (mut reader, mut writer) = self.stream.split();
        let mut unsent = messages.as_slice();
        while !unsent.is_empty() && self.read_buffer.len() <= MAX_RESPONSE_BYTES {
            tokio::select! {
                written = writer.write(unsent) => match written {
                    Ok(count @ 1..) => unsent = &unsent[count..],
                    _ => break,
                },
                read = reader.read_buf(&mut self.read_buffer) => if !matches!(read, Ok(1..)) { break },
            }
        }
        self.response().await
    }

    /// Sends a statement without parameters.
    pub async fn send_plain(&mut self, sql: &str) {
        let _ = self.write(&encode(b'Q', &[sql.as_bytes(), &[0]].concat())).await;
    }

    /// Waits until the response has arrived or the session is closed. Cancel safe: no received bytes are lost.
    pub async fn ready(&mut self) {
        while !self.is_closed && !self.has_response() {
            if self.fill_buffer().await.is_none() {
                return;
            }
        }
    }

    /// Reads the response to the last statement.
    pub async fn response(&mut self) -> PostgresResponse {
        let (mut rows, mut tag, mut error, mut bytes_read) = (Vec::new(), String::new(), None, 0);
        let mut tree = String::new();
        loop {
            let (kind, body) = match self.read_message(MAX_RESPONSE_BYTES.saturating_sub(bytes_read)).await {
                Ok(message) => message,
                // If Postgres sent an error before closing the session, return that error as the cause.
                Err(PostgresResponse::Closed) => {
                    return error.map_or(PostgresResponse::Closed, PostgresResponse::Error);
                }
                Err(response) => return response,
            };
            bytes_read += body.len() + 5;
            let mut body = Cursor(&body);
            match kind {
                b'D' => match postgres::values(&mut body) {
                    Ok(row) => rows.push(row.into_iter().map(|value| value.map(text)).collect()),
                    Err(_) => return self.close(PostgresResponse::Closed),
                },
                b'C' => tag = body.string().unwrap_or_default(),
                // Later trees belong to the statements of triggers.
                b'N' if tree.is_empty() => tree = printed_tree(body).unwrap_or_default(),
                b'E' => error = error.or(Some(server_error(body))),
                b'G' | b'H' | b'W' => return self.close(PostgresResponse::Copy),
                b'Z' => {
                    self.transaction_status = body.0.first().copied().unwrap_or(b'I');
                    return error.map_or(PostgresResponse::Rows { rows, tag, tree }, PostgresResponse::Error);
                }
                _ => {}
            }
        }
    }

    /// Marks the session as closed, and returns the response.
    fn close(&mut self, response: PostgresResponse) -> PostgresResponse {
        self.is_closed = true;
        response
    }

    async fn write(&mut self, bytes: &[u8]) -> Option<()> {
        self.stream.write_all(bytes).await.ok()
    }

    /// Appends incoming bytes to the buffer. Returns `None` at the end of the stream or on an error.
    async fn fill_buffer(&mut self) -> Option<()> {
        let read = self.stream.read_buf(&mut self.read_buffer).await.unwrap_or(0);
        (read > 0).then_some(())
    }

    /// Whether the buffer holds a complete response or exceeds `MAX_RESPONSE_BYTES`.
    fn has_response(&self) -> bool {
        if self.read_buffer.len() > MAX_RESPONSE_BYTES {
            return true;
        }
        let mut input = Cursor(&self.read_buffer);
        loop {
            match postgres::message(&mut input, MAX_RESPONSE_BYTES) {
                Ok((b'Z' | b'G' | b'H' | b'W', _)) | Err(ParseError::Invalid) => return true,
                Ok(_) => {}
                Err(ParseError::Incomplete) => return false,
            }
        }
    }

    /// Reads a message from the server, and returns its tag and body.
    async fn read_message(&mut self, max_bytes: usize) -> Result<(u8, Vec<u8>), PostgresResponse> {
        loop {
            let mut input = Cursor(&self.read_buffer);
            match postgres::message(&mut input, max_bytes) {
                Ok((tag, body)) => {
                    let message = (tag, body.0.to_vec());
                    self.read_buffer.drain(..self.read_buffer.len() - input.0.len());
                    return Ok(message);
                }
                Err(ParseError::Invalid) => return Err(self.close(PostgresResponse::TooLong)),
                Err(ParseError::Incomplete) => {}
            }
            if self.is_closed || self.fill_buffer().await.is_none() {
                return Err(self.close(PostgresResponse::Closed));
            }
        }
    }
}

/// The message that prepares the unnamed statement.
fn parse_message(sql: &str, params: &[TypedParam]) -> Vec<u8> {
    let mut body = [&[0], sql.as_bytes(), &[0], &(params.len() as u16).to_be_bytes()].concat();
    params.iter().for_each(|param| body.extend(param.oid.to_be_bytes()));
    encode(b'P', &body)
}

/// The message that binds the unnamed statement to the unnamed portal. Parameters and results use the text format.
fn bind_message(params: &[TypedParam]) -> Vec<u8> {
    let mut body = [&[0, 0, 0, 0][..], &(params.len() as u16).to_be_bytes()].concat();
    for param in params {
        body.extend_from_slice(&(param.text.len() as u32).to_be_bytes());
        body.extend_from_slice(param.text.as_bytes());
    }
    body.extend_from_slice(&[0, 0]);
    encode(b'B', &body)
}

fn execute_message() -> Vec<u8> {
    encode(b'E', &[0, 0, 0, 0, 0])
}

/// The detail of a notice, if it is the tree of a statement.
fn printed_tree(mut notice: Cursor) -> Option<String> {
    loop {
        let field = notice.string().ok()?;
        if field.starts_with("D{QUERY") {
            return Some(field[1..].to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn response_to(bytes: &[u8]) -> PostgresResponse {
        let (stream, mut server) = UnixStream::pair().unwrap();
        let bytes = bytes.to_vec();
        // Write in a separate task, because the bytes may exceed the socket buffer and the client may stop reading
        // early.
        let writing = tokio::spawn(async move { server.write_all(&bytes).await });
        let response =
            PostgresSession { stream, read_buffer: Vec::new(), pid: 0, transaction_status: b'I', is_closed: false }
                .response()
                .await;
        drop(writing.await);
        response
    }

    #[tokio::test]
    async fn reads_the_rows_of_a_response() {
        let row = encode(b'D', &[&[0, 2, 0, 0, 0, 1][..], b"x", &[255, 255, 255, 255]].concat());
        let bytes = [row, encode(b'C', b"SELECT 1\0"), encode(b'Z', b"T")].concat();
        let rows = vec![vec![Some("x".to_owned()), None]];
        assert_eq!(
            response_to(&bytes).await,
            PostgresResponse::Rows { rows, tag: "SELECT 1".to_owned(), tree: String::new() }
        );
    }

    #[tokio::test]
    async fn copy_and_oversized_responses_close_the_session() {
        assert_eq!(response_to(&encode(b'G', &[0, 0, 0])).await, PostgresResponse::Copy);
        assert_eq!(response_to(&[b'D', 0x7f, 0, 0, 0, 1]).await, PostgresResponse::TooLong);
        assert_eq!(response_to(b"D").await, PostgresResponse::Closed);
        let many = encode(b'D', &[0; 1000]).repeat(2000);
        assert_eq!(response_to(&many).await, PostgresResponse::TooLong);
        let words = encode(b'E', b"SFATAL\0C57P01\0Mterminated\0P7\0\0");
        let error = ServerError { code: "57P01".to_owned(), message: "terminated".to_owned(), position: Some(7) };
        assert_eq!(response_to(&words).await, PostgresResponse::Error(error));
    }
}
