//! A socket that carries Postgres' protocol.

use std::io;

use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpStream, UnixStream};
use tokio_util::either::Either;

use crate::link::Upstream;
use crate::wire::{Cursor, ParseError, postgres};

/// The size limit of a message. The replicas' statements and their replies are far smaller.
const MAX_BYTES: usize = 1 << 20;

/// The tag of `ReadyForQuery`, with which Postgres ends the login and every reply.
pub(super) const READY: u8 = b'Z';
/// The tag of `Terminate`, a client's last message.
pub(super) const TERMINATE: u8 = b'X';

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PostgresMessage {
    pub tag: u8,
    pub body: Vec<u8>,
}

impl PostgresMessage {
    pub fn bytes(&self) -> Vec<u8> {
        postgres::encode(self.tag, &self.body)
    }
}

pub(super) struct PostgresStream {
    socket: Either<TcpStream, UnixStream>,
    unread: Vec<u8>,
}

impl PostgresStream {
    pub fn tcp(socket: TcpStream) -> io::Result<PostgresStream> {
        socket.set_nodelay(true)?;
        Ok(PostgresStream { socket: Either::Left(socket), unread: Vec::new() })
    }

    pub async fn connect(to: &Upstream) -> io::Result<PostgresStream> {
        match to {
            Upstream::Tcp { host, port } => PostgresStream::tcp(TcpStream::connect((host.as_str(), *port)).await?),
            Upstream::Unix(path) => {
                Ok(PostgresStream { socket: Either::Right(UnixStream::connect(path).await?), unread: Vec::new() })
            }
        }
    }

    /// Reads a client's first packet, which has no tag, and returns all its bytes.
    pub async fn first_packet(&mut self) -> io::Result<Vec<u8>> {
        self.read(|input| {
            let all = input.0;
            postgres::startup(input)?;
            Ok(all[..all.len() - input.0.len()].to_vec())
        })
        .await
    }

    /// Reads the next message. Loses no bytes if it is cancelled.
    pub async fn message(&mut self) -> io::Result<PostgresMessage> {
        self.read(|input| {
            postgres::message(input, MAX_BYTES).map(|(tag, body)| PostgresMessage { tag, body: body.0.to_vec() })
        })
        .await
    }

    pub async fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.socket.write_all(bytes).await
    }

    /// Forwards all further bytes between this client and `server`, until both sides have closed.
    pub async fn pass_through(mut self, mut server: PostgresStream) -> io::Result<()> {
        server.write(&self.unread).await?;
        copy_bidirectional(&mut self.socket, &mut server.socket).await.map(drop)
    }

    async fn read<T>(&mut self, parse: impl Fn(&mut Cursor) -> Result<T, ParseError>) -> io::Result<T> {
        loop {
            let mut input = Cursor(&self.unread);
            match parse(&mut input) {
                Ok(parsed) => {
                    self.unread.drain(..self.unread.len() - input.0.len());
                    return Ok(parsed);
                }
                Err(ParseError::Incomplete) if self.unread.len() <= MAX_BYTES => {}
                Err(_) => return Err(io::ErrorKind::InvalidData.into()),
            }
            if self.socket.read_buf(&mut self.unread).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }
}
