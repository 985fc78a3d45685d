//! Stops the clock for the keys in Redis, so that a script can meet a key in its last milliseconds on any machine.
//!
//! Between two scripts, the keys are parked: each expires a day later than the test case and its judge believe.

const PARKED_MS: i64 = 24 * 3_600_000;

#[derive(Clone, Copy)]
pub struct StoppedClock {
    /// The time that it shows, in Unix milliseconds.
    pub now_ms: i64,
}

impl StoppedClock {
    /// The expiry in Redis of a key that seems to expire at `at_ms`. A key whose time is over is not parked.
    pub fn parked(self, at_ms: i64) -> i64 {
        if at_ms > self.now_ms { at_ms.saturating_add(PARKED_MS) } else { at_ms }
    }

    /// Reverses [`StoppedClock::parked`].
    pub fn unparked(self, at_ms: i64) -> i64 {
        at_ms - PARKED_MS
    }

    /// Changes a command of the grader so that it parks the key that it creates.
    pub fn command(self, parts: &[Vec<u8>]) -> Vec<Vec<u8>> {
        if let [set @ .., option, lease] = parts
            && option == b"PX"
            && let Ok(lease_ms) = String::from_utf8_lossy(lease).parse::<i64>()
        {
            return [set, &[b"PXAT".to_vec(), self.parked(self.now_ms + lease_ms).to_string().into_bytes()]].concat();
        }
        parts.to_vec()
    }

    /// The Lua code that goes around a script whose key seems to expire at `at_ms`.
    pub fn wrapper(self, at_ms: Option<i64>) -> String {
        let left_ms = at_ms.map_or_else(|| "nil".to_owned(), |at_ms| (at_ms - self.now_ms).to_string());
        format!("local left_ms, parked_ms = {left_ms}, {}\n{}", self.now_ms + PARKED_MS, include_str!("stopped.lua"))
    }
}
