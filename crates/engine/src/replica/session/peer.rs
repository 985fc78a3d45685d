//! Notices when the store has closed a connection. sqlx reads its socket only while a query runs, but a replica must
//! also notice when an idle session is lost. So this code peeks at the socket without consuming bytes.

use std::collections::BTreeSet;
use std::os::fd::RawFd;
use std::time::Duration;

use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, SockaddrIn, getpeername, getsockname, recv};
use tokio::time::sleep;

use crate::clock::now_us;

const CHECK_INTERVAL_US: u64 = 40_000;

/// Identifies one of the replica's sockets. Includes the local port, because file descriptors are reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SocketId {
    fd: RawFd,
    port: u16,
}

impl SocketId {
    /// All sockets of this process that are connected to a port.
    pub(super) fn connected_to(peer_port: u16) -> BTreeSet<SocketId> {
        let Ok(entries) = std::fs::read_dir("/dev/fd") else { return BTreeSet::new() };
        let descriptors: Vec<RawFd> =
            entries.flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
        let socket = |fd| {
            let peer: SockaddrIn = getpeername(fd).ok()?;
            let local: SockaddrIn = getsockname(fd).ok()?;
            (peer.port() == peer_port).then_some(SocketId { fd, port: local.port() })
        };
        descriptors.into_iter().filter_map(socket).collect()
    }

    /// Waits until the store has closed the connection or has announced that it will.
    pub(super) async fn closed(self) -> String {
        loop {
            sleep(Duration::from_micros(until_next_check_us(now_us(), std::process::id()))).await;
            let mut bytes = [0; 512];
            match recv(self.fd, &mut bytes, MsgFlags::MSG_PEEK | MsgFlags::MSG_DONTWAIT) {
                Ok(0) => return "closed by the store".to_owned(),
                Ok(n) if announces_end(&bytes[..n]) => return "ended by the store".to_owned(),
                Ok(_) | Err(Errno::EAGAIN | Errno::EINTR) => {}
                Err(error) => return error.desc().to_owned(),
            }
        }
    }
}

/// Returns the time until the next check. All sessions of a process check at the same time, to save wake-ups. Different
/// processes are staggered.
fn until_next_check_us(now_us: u64, process: u32) -> u64 {
    CHECK_INTERVAL_US - (now_us + u64::from(process) * 1_777) % CHECK_INTERVAL_US
}

/// Whether `bytes` start with an unsolicited Postgres error or a shutdown notice (SQLSTATE 57P..). Both mean that
/// Postgres is closing the connection. The EOF itself cannot be peeked, because it follows the unread message.
fn announces_end(bytes: &[u8]) -> bool {
    match bytes.first() {
        Some(b'E') => true,
        Some(b'N') => bytes.windows(4).any(|field| field == b"C57P"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_and_shutdown_notices_announce_the_end() {
        assert!(announces_end(b"E\0\0\0\x20SFATAL\0C57P01\0"));
        assert!(announces_end(b"N\0\0\0\x20SWARNING\0VWARNING\0C57P02\0"));
        assert!(!announces_end(b"N\0\0\0\x20SNOTICE\0C00000\0"));
        assert!(!announces_end(b"2\0\0\0\x04D"), "the late reply to a command that timed out");
    }
}
