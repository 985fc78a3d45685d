//! Finds a TCP port that is still free when a slow process gets round to listening on it.

use std::io;
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;

/// Below the ports that the kernel hands out by itself, to links and to outgoing connections.
const NUMBERS: Range<u16> = 20_000..27_000;
const TRIES: usize = 200;

pub(super) struct ReservedPort {
    pub number: u16,
    /// The UDP port of the same number, which keeps other runs and other labs from choosing it.
    _claim: UdpSocket,
}

impl ReservedPort {
    pub(super) fn free() -> io::Result<ReservedPort> {
        let claim = |number| {
            let claim = UdpSocket::bind((Ipv4Addr::LOCALHOST, number)).ok()?;
            TcpListener::bind((Ipv4Addr::LOCALHOST, number)).ok()?;
            Some(ReservedPort { number, _claim: claim })
        };
        let found = (0..TRIES).find_map(|_| claim(rand::random_range(NUMBERS)));
        found.ok_or_else(|| io::Error::other(format!("no port between {} and {} is free", NUMBERS.start, NUMBERS.end)))
    }
}
