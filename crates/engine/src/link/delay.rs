//! Delays with random jitter. Each direction of a connection has its own series of delays, which is the same in every
//! run with the same seed. `flow` keeps the bytes in order.

use std::time::Duration;

use domain::action::Direction;

/// How long a link delays bytes before forwarding them. The default is no delay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Delay {
    /// The fixed part of the delay, in milliseconds.
    pub ms: u64,
    /// The maximum random jitter added to `ms`, in milliseconds.
    pub jitter_ms: u64,
    pub seed: u64,
}

impl Delay {
    pub(super) fn longest(&self) -> Duration {
        Duration::from_millis(self.ms.saturating_add(self.jitter_ms))
    }
}

/// Generates the random delays for one direction of one connection.
#[derive(Clone, Debug)]
pub(super) struct Jitter {
    stream_id: u64,
    draw_count: u64,
}

impl Jitter {
    pub(super) fn new(connection: u64, direction: Direction) -> Jitter {
        Jitter { stream_id: connection << 1 | u64::from(direction == Direction::Reply), draw_count: 0 }
    }

    /// Delay of the next chunk, in microseconds.
    pub(super) fn draw_us(&mut self, delay: &Delay) -> u64 {
        let random = splitmix64(splitmix64(delay.seed ^ splitmix64(self.stream_id)).wrapping_add(self.draw_count));
        self.draw_count += 1;
        let max_jitter_us = delay.jitter_ms.saturating_mul(1000);
        delay.ms.saturating_mul(1000).saturating_add(random % max_jitter_us.saturating_add(1))
    }
}

/// One step of SplitMix64: every bit of the input affects every bit of the output.
fn splitmix64(input: u64) -> u64 {
    let mut z = input.wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(seed: u64, connection: u64, direction: Direction) -> Vec<u64> {
        let mut jitter = Jitter::new(connection, direction);
        (0..50).map(|_| jitter.draw_us(&Delay { ms: 10, jitter_ms: 5, seed })).collect()
    }

    #[test]
    fn a_series_depends_on_seed_connection_and_direction() {
        let first = series(1, 1, Direction::Request);
        assert_eq!(first, series(1, 1, Direction::Request));
        for other in
            [series(2, 1, Direction::Request), series(1, 2, Direction::Request), series(1, 1, Direction::Reply)]
        {
            assert_ne!(first, other);
        }
    }

    #[test]
    fn jitter_stays_within_its_span_and_uses_it() {
        let draw_count = series(7, 3, Direction::Reply);
        assert!(draw_count.iter().all(|us| (10_000..=15_000).contains(us)));
        assert!(draw_count.iter().any(|us| *us < 11_500) && draw_count.iter().any(|us| *us > 13_500));
    }

    #[test]
    fn without_jitter_a_delay_is_exact() {
        let mut jitter = Jitter::new(1, Direction::Request);
        assert_eq!(jitter.draw_us(&Delay { ms: 3, ..Delay::default() }), 3000);
        assert_eq!(jitter.draw_us(&Delay::default()), 0);
    }
}
