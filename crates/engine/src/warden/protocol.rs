//! The protocol between the server and the warden: one JSON object per line over a Unix socket pair. Each
//! side detects the other's exit when the socket closes. A spawn request carries the new process's standard file
//! descriptors, so the server can talk to that process directly.

use std::collections::VecDeque;
use std::fmt;
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::sync::Arc;

use rustix::io::{FdFlags, fcntl_setfd};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags,
    Shutdown, sockopt,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::io::Interest;

/// A request id. A process is identified by the id of its spawn request, because pids can be reused.
pub(super) type Id = u64;

/// The number of file descriptors in a spawn request: standard input, output and error.
const DESCRIPTOR_COUNT: usize = 3;
/// The maximum message size in bytes. It is ample for a spawn request, and several messages fit in the socket buffer.
const MAX_MESSAGE_BYTES: usize = 32 * 1024;
/// The size of the socket's buffers. The default of macOS is smaller than one message of the maximum size.
const BUFFER_BYTES: usize = 8 * MAX_MESSAGE_BYTES;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct WardenRequest {
    /// The id of the request. For a spawn request, this id also identifies the new process.
    pub(super) id: Id,
    #[serde(rename = "what")]
    pub(super) operation: WardenOperation,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum WardenOperation {
    /// Starts a program. Its standard file descriptors are passed with the message.
    Spawn { program: PathBuf, args: Vec<String>, env: Vec<(String, String)>, folder: PathBuf, user: Option<User> },
    /// Stops a process and its descendants. The reply is sent when all their threads are stopped.
    Stop { process: Id },
    /// Continues a process and its descendants.
    Continue { process: Id },
    /// Kills a process and its descendants. The reply is sent when all are gone.
    Kill { process: Id },
    /// Sends a signal to a process, but not to its descendants.
    Signal { process: Id, signal: i32 },
}

/// The user that a process runs as.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    pub name: String,
    pub uid: u32,
    pub gid: u32,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum WardenMessage {
    /// The warden is ready. Always the first message.
    Ready,
    /// Reply to `Spawn`.
    Spawned {
        request: Id,
        pid: u32,
    },
    /// The success reply to any request other than `Spawn`.
    Done {
        request: Id,
    },
    Failed {
        request: Id,
        why: String,
    },
    /// A process and all its descendants are gone.
    Exited {
        process: Id,
        exit: Exit,
    },
    /// A process has outlived its parent, and is killed. Comes before the `Exited` of its ancestor.
    Orphaned {
        pid: u32,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Exit {
    /// The process exited with this status.
    Status(i32),
    /// The process was ended by this signal.
    Signal(i32),
    /// The process ended together with the warden, so its status is unknown.
    Unknown,
}

impl Exit {
    /// Whether the process exited with status 0.
    pub fn success(self) -> bool {
        self == Exit::Status(0)
    }
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exit::Status(status) => write!(f, "status {status}"),
            Exit::Signal(signal) => write!(f, "signal {signal}"),
            Exit::Unknown => f.write_str("together with the warden"),
        }
    }
}

/// Creates the socket pair. Neither end is inherited by child processes unless it is passed on explicitly.
pub(super) fn pair() -> io::Result<(UnixStream, UnixStream)> {
    let (first, second) = UnixStream::pair()?;
    for end in [&first, &second] {
        end.set_nonblocking(true)?;
        sockopt::set_socket_send_buffer_size(end, BUFFER_BYTES)?;
        sockopt::set_socket_recv_buffer_size(end, BUFFER_BYTES)?;
    }
    Ok((first, second))
}

/// Wraps one end of [`pair`]. Must be called in a tokio runtime.
pub(super) fn open(end: UnixStream) -> io::Result<(Sender, Receiver)> {
    let socket = Arc::new(tokio::net::UnixStream::from_std(end)?);
    let receiver = Receiver { socket: socket.clone(), bytes: Vec::new(), descriptors: VecDeque::new() };
    Ok((Sender { socket }, receiver))
}

/// Sends messages, one line each. A line is sent completely, or `send` fails. A line is much smaller than the socket's
/// buffer, so an error means that the other side has stopped reading.
pub(super) struct Sender {
    socket: Arc<tokio::net::UnixStream>,
}

impl Sender {
    pub(super) async fn send<T: Serialize>(&self, message: &T, descriptors: &[BorrowedFd<'_>]) -> io::Result<()> {
        let mut text = serde_json::to_vec(message)?;
        text.push(b'\n');
        if text.len() > MAX_MESSAGE_BYTES {
            return Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                "a message between the server and its process supervisor exceeds the size limit",
            ));
        }
        let send = || {
            let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(DESCRIPTOR_COUNT))];
            let mut ancillary = SendAncillaryBuffer::new(&mut space);
            if !descriptors.is_empty() && !ancillary.push(SendAncillaryMessage::ScmRights(descriptors)) {
                return Err(io::Error::new(
                    io::ErrorKind::InvalidInput,
                    "too many file descriptors for one socket message",
                ));
            }
            // Rust programs ignore SIGPIPE, so a closed socket is an ordinary error without any flag.
            Ok(rustix::net::sendmsg(&self.socket, &[IoSlice::new(&text)], &mut ancillary, SendFlags::empty())?)
        };
        if self.socket.async_io(Interest::WRITABLE, send).await? < text.len() {
            self.shutdown();
            return Err(io::Error::new(
                io::ErrorKind::WriteZero,
                "the socket between the lab and the process supervisor is full, because the receiver stopped reading",
            ));
        }
        Ok(())
    }

    /// Closes the connection in both directions.
    pub(super) fn shutdown(&self) {
        // Closing fails only if the other side is already gone.
        let _ = rustix::net::shutdown(&self.socket, Shutdown::Both);
    }
}

/// Receives messages and queues the attached file descriptors. Descriptors arrive in order, and never later than the
/// message that they belong to.
pub(super) struct Receiver {
    socket: Arc<tokio::net::UnixStream>,
    bytes: Vec<u8>,
    descriptors: VecDeque<OwnedFd>,
}

impl Receiver {
    /// The next message. `None` if the other side is gone. Cancel-safe.
    pub(super) async fn receive<T: DeserializeOwned>(&mut self) -> io::Result<Option<T>> {
        loop {
            if let Some(end) = self.bytes.iter().position(|&byte| byte == b'\n') {
                let line: Vec<u8> = self.bytes.drain(..=end).collect();
                return Ok(Some(serde_json::from_slice(&line)?));
            }
            let Receiver { socket, bytes, descriptors } = self;
            let receive = || {
                let mut chunk = [0; 4096];
                let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(DESCRIPTOR_COUNT))];
                let mut ancillary = RecvAncillaryBuffer::new(&mut space);
                let mut buffers = [IoSliceMut::new(&mut chunk)];
                let length = rustix::net::recvmsg(&*socket, &mut buffers, &mut ancillary, RecvFlags::empty())?.bytes;
                for message in ancillary.drain() {
                    if let RecvAncillaryMessage::ScmRights(received) = message {
                        for descriptor in received {
                            // macOS cannot set this flag while receiving. No child can inherit the descriptor in
                            // between, because the warden starts its children on this thread.
                            fcntl_setfd(&descriptor, FdFlags::CLOEXEC)?;
                            descriptors.push_back(descriptor);
                        }
                    }
                }
                bytes.extend_from_slice(&chunk[..length]);
                Ok(length)
            };
            match socket.async_io(Interest::READABLE, receive).await {
                Ok(0) => return Ok(None),
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::ConnectionReset => return Ok(None),
                Err(error) => return Err(error),
            }
        }
    }

    /// The file descriptors of the message that was just received.
    pub(super) fn descriptors(&mut self) -> io::Result<[OwnedFd; DESCRIPTOR_COUNT]> {
        let missing =
            || io::Error::new(io::ErrorKind::InvalidData, "a socket message arrived without its file descriptors");
        let mut next = || self.descriptors.pop_front().ok_or_else(missing);
        Ok([next()?, next()?, next()?])
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::os::fd::AsFd;

    use super::*;

    #[tokio::test]
    async fn received_descriptors_are_not_inherited() {
        let (one, other) = pair().unwrap();
        let (sender, _) = open(one).unwrap();
        let (_, mut receiver) = open(other).unwrap();
        let file = File::open("/dev/null").unwrap();
        sender.send(&7, &[file.as_fd(); DESCRIPTOR_COUNT]).await.unwrap();
        assert_eq!(receiver.receive().await.unwrap(), Some(7));
        for descriptor in receiver.descriptors().unwrap() {
            assert_eq!(rustix::io::fcntl_getfd(descriptor).unwrap(), FdFlags::CLOEXEC);
        }
    }

    #[tokio::test]
    async fn sending_to_a_closed_socket_is_an_error() {
        let (one, _) = pair().unwrap();
        let (sender, _) = open(one).unwrap();
        assert_eq!(sender.send(&7, &[]).await.unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }
}
