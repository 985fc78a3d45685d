//! Notices that the machine has slept. Leases run out during a sleep, although nothing in a run has asked for that.
//!
//! During a suspend on Linux, the wall clock goes on and the monotonic clock does not. On macOS, in a paused virtual
//! machine and in a stopped process, both go on, and only a long time without a reading gives the sleep away.

use std::sync::LazyLock;
use std::time::Duration;

use parking_lot::Mutex;

use crate::clock::now_us;

/// Why a run or a grading has no result.
pub const SLEPT_MESSAGE: &str = "the machine slept, or its clock was set ahead";

/// A smaller gap between the clocks is a correction of the wall clock.
const MIN_GAP_MS: u64 = 1000;
/// Even a busy machine does not keep a thread waiting this long.
const MIN_STALL_MS: u64 = 5000;
const READING_INTERVAL: Duration = Duration::from_millis(250);
/// The two clocks must be read within this time, or the delay would look like a gap.
const MAX_READING_US: u64 = 10_000;
const MAX_TRIES: usize = 3;

/// The one detector of the process. It has a thread of its own, because a busy runtime must not look like a stall.
static DETECTOR: LazyLock<Mutex<Detector>> = LazyLock::new(|| {
    std::thread::spawn(|| {
        loop {
            std::thread::sleep(READING_INTERVAL);
            total();
        }
    });
    Mutex::new(Detector { latest: Reading::now(), total: Sleep::default() })
});

/// One sleep, or the sum of several.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sleep {
    /// When the latest of them began, on the monotonic clock.
    pub at_us: u64,
    /// The time that only the wall clock has counted.
    pub skipped_ms: u64,
    /// The time that both clocks have counted.
    pub stalled_ms: u64,
}

impl Sleep {
    pub fn ms(self) -> u64 {
        self.skipped_ms + self.stalled_ms
    }
}

/// Reports the sleeps since it was made.
#[derive(Debug)]
pub struct SleepWatch {
    reported: Sleep,
}

impl SleepWatch {
    pub fn start() -> SleepWatch {
        SleepWatch { reported: total() }
    }

    pub fn has_slept(&self) -> bool {
        total() != self.reported
    }

    /// Returns the sleeps that it has not returned yet, as one.
    pub fn take(&mut self) -> Option<Sleep> {
        let total = total();
        let earlier = std::mem::replace(&mut self.reported, total);

        (total != earlier).then(|| Sleep {
            at_us: total.at_us,
            skipped_ms: total.skipped_ms - earlier.skipped_ms,
            stalled_ms: total.stalled_ms - earlier.stalled_ms,
        })
    }
}

/// Repeats `work` until the machine has stayed awake during it. After a few tries, returns the last result as an error.
pub async fn repeat_until_awake<T, F: Future<Output = T>>(mut work: impl FnMut() -> F) -> Result<T, T> {
    let mut tries = 1;
    loop {
        let watch = SleepWatch::start();
        let result = Box::pin(work()).await;
        if !watch.has_slept() {
            return Ok(result);
        }
        if tries == MAX_TRIES {
            return Err(result);
        }

        tracing::info!("{SLEPT_MESSAGE}; repeating the work that was under way");
        tries += 1;
    }
}

/// Reads the clocks, and returns all sleeps so far.
fn total() -> Sleep {
    let mut detector = DETECTOR.lock();
    detector.push(Reading::now());
    detector.total
}

#[derive(Clone, Copy)]
struct Reading {
    monotonic_us: u64,
    wall_ms: i64,
}

impl Reading {
    fn now() -> Reading {
        loop {
            let reading = Reading { monotonic_us: now_us(), wall_ms: chrono::Utc::now().timestamp_millis() };
            if now_us() - reading.monotonic_us < MAX_READING_US {
                return reading;
            }
        }
    }
}

struct Detector {
    latest: Reading,
    total: Sleep,
}

impl Detector {
    fn push(&mut self, reading: Reading) {
        let earlier = std::mem::replace(&mut self.latest, reading);
        let monotonic_ms = (reading.monotonic_us - earlier.monotonic_us) / 1000;
        let wall_ms = u64::try_from(reading.wall_ms - earlier.wall_ms).unwrap_or(0);
        let gap_ms = wall_ms.saturating_sub(monotonic_ms);

        if gap_ms >= MIN_GAP_MS {
            self.total.skipped_ms += gap_ms;
            self.total.at_us = earlier.monotonic_us + 1;
        }
        if monotonic_ms >= MIN_STALL_MS {
            self.total.stalled_ms += monotonic_ms;
            self.total.at_us = earlier.monotonic_us + 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The skipped and the stalled time, if the clocks move this far between two readings.
    fn detect(monotonic_ms: u64, wall_ms: i64) -> (u64, u64) {
        let mut detector = Detector { latest: Reading { monotonic_us: 0, wall_ms: 0 }, total: Sleep::default() };
        detector.push(Reading { monotonic_us: monotonic_ms * 1000, wall_ms });
        (detector.total.skipped_ms, detector.total.stalled_ms)
    }

    #[test]
    fn a_gap_between_the_clocks_and_a_stall_of_both_are_sleeps() {
        assert_eq!(detect(250, 660_250), (660_000, 0));
        assert_eq!(detect(660_000, 660_001), (0, 660_000));
    }

    #[test]
    fn a_busy_machine_and_a_corrected_clock_are_not() {
        for (monotonic_ms, wall_ms) in [(3000, 3000), (250, 900), (250, -660_000)] {
            assert_eq!(detect(monotonic_ms, wall_ms), (0, 0));
        }
    }
}
