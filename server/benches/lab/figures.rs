//! Medians, percentiles and formatting of measured times.

use std::time::Duration;

/// The samples of one measured duration.
#[derive(Default)]
pub struct Samples(Vec<Duration>);

impl Samples {
    pub fn push(&mut self, one: Duration) {
        self.0.push(one);
    }

    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// The time that `percent` of the measurements do not exceed.
    pub fn percentile(&self, percent: usize) -> Duration {
        let mut sorted = self.0.clone();
        sorted.sort();
        let at = (sorted.len() * percent).div_ceil(100).saturating_sub(1);
        sorted.get(at).copied().unwrap_or_default()
    }

    pub fn median(&self) -> Duration {
        self.percentile(50)
    }

    pub fn longest(&self) -> Duration {
        self.percentile(100)
    }
}

/// Formats a time as `0.34 s`.
pub fn seconds(time: Duration) -> String {
    format!("{:.2} s", time.as_secs_f64())
}

/// Formats a time as `12.3 ms`.
pub fn milliseconds(time: Duration) -> String {
    format!("{:.1} ms", time.as_secs_f64() * 1000.0)
}

/// Formats a time as `420 µs`.
pub fn microseconds(time: Duration) -> String {
    format!("{} µs", time.as_micros())
}
