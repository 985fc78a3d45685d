//! Finds a TCP port that is still free when a slow process gets round to listening on it.

use std::io;
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;

/// Below the ports that the kernel hands out by itself, to links and to outgoing connections.
const PORT_RANGE: Range<u16> = 20_000..27_000;
const MAX_TRIES: usize = 200;

pub(super) struct ReservedPort {
    pub number: u16,
    /// The UDP port of the same number, which keeps other runs and other labs from choosing it.
    _udp_claim: UdpSocket,
}

impl ReservedPort {
    pub(super) fn reserve() -> io::Result<ReservedPort> {
        let try_reserve = |number| {
            let claim = UdpSocket::bind((Ipv4Addr::LOCALHOST, number)).ok()?;
            TcpListener::bind((Ipv4Addr::LOCALHOST, number)).ok()?;
            Some(ReservedPort { number, _udp_claim: claim })
        };
        let found = (0..MAX_TRIES).find_map(|_| try_reserve(rand::random_range(PORT_RANGE)));
        found.ok_or_else(|| {
            io::Error::other(format!("no port between {} and {} is free", PORT_RANGE.start, PORT_RANGE.end))
        })
    }
}
