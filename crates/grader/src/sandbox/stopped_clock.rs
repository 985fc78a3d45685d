//! Stops the clock for the keys in Redis, so that a script can meet a key in its last milliseconds on any machine.
//!
//! Between two scripts, the keys are parked: each expires a day later than the test case and its judge believe.

const PARKING_OFFSET_MS: i64 = 24 * 3_600_000;

#[derive(Clone, Copy)]
pub struct StoppedClock {
    /// The time at which the clock stands, in Unix milliseconds.
    pub now_ms: i64,
}

impl StoppedClock {
    /// The expiry in Redis of a key that seems to expire at `expiry_ms`. A key whose time is over is not parked.
    pub fn parked_expiry(self, expiry_ms: i64) -> i64 {
        if expiry_ms > self.now_ms { expiry_ms.saturating_add(PARKING_OFFSET_MS) } else { expiry_ms }
    }

    /// Reverses [`StoppedClock::parked_expiry`].
    pub fn apparent_expiry(self, expiry_ms: i64) -> i64 {
        expiry_ms - PARKING_OFFSET_MS
    }

    /// Changes a command of the grader so that it parks the key that it creates.
    pub fn with_parked_expiry(self, parts: &[Vec<u8>]) -> Vec<Vec<u8>> {
        if let [set_command @ .., option, lease] = parts
            && option == b"PX"
            && let Ok(lease_ms) = String::from_utf8_lossy(lease).parse::<i64>()
        {
            return [
                set_command,
                &[b"PXAT".to_vec(), self.parked_expiry(self.now_ms + lease_ms).to_string().into_bytes()],
            ]
            .concat();
        }
        parts.to_vec()
    }

    /// The Lua code that goes around a script whose key seems to expire at `expiry_ms`.
    pub fn lua_wrapper(self, expiry_ms: Option<i64>) -> String {
        let left_ms = expiry_ms.map_or_else(|| "nil".to_owned(), |expiry_ms| (expiry_ms - self.now_ms).to_string());
        format!(
            "local left_ms, parked_ms = {left_ms}, {}\n{}",
            self.now_ms + PARKING_OFFSET_MS,
            include_str!("stopped.lua")
        )
    }
}
