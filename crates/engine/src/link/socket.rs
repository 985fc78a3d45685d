//! TCP and Unix sockets with the same non-blocking interface.

use std::io;
use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::path::PathBuf;

use nix::sys::socket::{Shutdown, shutdown};
use tokio::net::{TcpStream, UnixStream};

/// The address that a link forwards to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Upstream {
    Unix(PathBuf),
    Tcp {
        /// Host name or IP address.
        host: String,
        port: u16,
    },
}

impl From<SocketAddr> for Upstream {
    fn from(address: SocketAddr) -> Upstream {
        Upstream::Tcp { host: address.ip().to_string(), port: address.port() }
    }
}

#[derive(Debug)]
pub(super) enum Socket {
    Tcp(TcpStream),
    Unix(UnixStream),
}

/// Runs the same expression for either kind of socket.
macro_rules! either {
    ($self:ident, $socket:ident => $do:expr) => {
        match $self {
            Socket::Tcp($socket) => $do,
            Socket::Unix($socket) => $do,
        }
    };
}

impl Socket {
    pub(super) async fn connect(upstream: &Upstream) -> io::Result<Socket> {
        match upstream {
            Upstream::Unix(path) => UnixStream::connect(path).await.map(Socket::Unix),
            Upstream::Tcp { host, port } => Socket::tcp(TcpStream::connect((host.as_str(), *port)).await?),
        }
    }

    /// Turns off Nagle's algorithm: a small message must not wait for the acknowledgement of the previous one.
    pub(super) fn tcp(stream: TcpStream) -> io::Result<Socket> {
        stream.set_nodelay(true)?;
        Ok(Socket::Tcp(stream))
    }

    pub(super) fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        either!(self, socket => socket.try_read(buffer))
    }

    pub(super) fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        either!(self, socket => socket.try_write(bytes))
    }

    pub(super) async fn readable(&self) -> io::Result<()> {
        either!(self, socket => socket.readable().await)
    }

    pub(super) async fn writable(&self) -> io::Result<()> {
        either!(self, socket => socket.writable().await)
    }

    /// Closes the sending side.
    pub(super) fn finish(&self) -> io::Result<()> {
        Ok(shutdown(either!(self, socket => socket.as_raw_fd()), Shutdown::Write)?)
    }

    /// Closes the socket. Over TCP, the other side sees a reset.
    pub(super) fn reset(self) {
        if let Socket::Tcp(stream) = &self
            && let Err(error) = stream.set_zero_linger()
        {
            tracing::debug!(%error, "cannot reset the TCP connection; closing it normally instead");
        }
    }
}
