//! The machine's monotonic clock in microseconds. All processes of the lab use it, so timestamps from replicas,
//! links, stores and the bank service can be compared.

use nix::time::{ClockId, clock_gettime};

pub fn now_us() -> u64 {
    match clock_gettime(ClockId::CLOCK_MONOTONIC) {
        Ok(now) => now.tv_sec() as u64 * 1_000_000 + now.tv_nsec() as u64 / 1_000,
        // POSIX lists only an unknown clock and an invalid address as errors. Neither is possible here.
        Err(error) => unreachable!("CLOCK_MONOTONIC: {error}"),
    }
}
