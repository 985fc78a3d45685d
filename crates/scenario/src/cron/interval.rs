//! Intervals for what cron cannot express, such as every 45 seconds. Fire times are counted from the Unix epoch and not
//! from the start of a process, so all replicas agree on them.

use std::fmt;
use std::str::FromStr;

/// A fixed interval in seconds. Prints as `@every 45s`, or `@every 45s +15s` with an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Interval {
    every_s: u32,
    offset_s: u32,
}

impl Interval {
    /// Creates an interval that fires whenever Unix time minus `offset_s` is a multiple of `every_s`. An `every_s` of 0
    /// is treated as 1.
    pub fn new(every_s: u32, offset_s: u32) -> Interval {
        let every_s = every_s.max(1);
        Interval { every_s, offset_s: offset_s % every_s }
    }

    /// The last fire time at or before `ms`. All times are in milliseconds since the epoch.
    pub fn at_or_before(&self, ms: i64) -> i64 {
        let offset_ms = i64::from(self.offset_s) * 1000;
        ms - (ms - offset_ms).rem_euclid(self.every_ms())
    }

    /// The first fire time after `ms`.
    pub fn after(&self, ms: i64) -> i64 {
        self.at_or_before(ms) + self.every_ms()
    }

    fn every_ms(&self) -> i64 {
        i64::from(self.every_s) * 1000
    }
}

impl fmt::Display for Interval {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "@every {}s", self.every_s)?;
        if self.offset_s > 0 { write!(f, " +{}s", self.offset_s) } else { Ok(()) }
    }
}

impl FromStr for Interval {
    type Err = String;

    fn from_str(text: &str) -> Result<Interval, String> {
        match parse_period_and_offset(text) {
            Some((every_s, offset_s)) => Ok(Interval::new(every_s, offset_s)),
            None => {
                Err("write an interval as `@every 45s` or `@every 1h30m`, in whole seconds and with the unit s, m or \
                         h; to fire 15 s later, add an offset: `@every 45s +15s`"
                    .to_owned())
            }
        }
    }
}

fn parse_period_and_offset(text: &str) -> Option<(u32, u32)> {
    let rest = text.strip_prefix("@every ")?;
    let (every, offset) = rest.split_once(" +").unwrap_or((rest, "0s"));
    let every_s = parse_seconds(every)?;
    let offset_s = parse_seconds(offset)?;
    (offset_s < every_s).then_some((every_s, offset_s))
}

/// Reads a duration such as `90s`, `1h30m` or `1.5h`. `None` unless it is a whole number of seconds.
fn parse_seconds(text: &str) -> Option<u32> {
    // A day or a month has no fixed length, and `1h 15s` may be an offset without its `+`.
    let text = text.strip_prefix('+').unwrap_or(text);
    if text.contains(|c: char| !c.is_ascii_digit() && !".hms".contains(c)) {
        return None;
    }

    let duration = humantime::parse_duration(text).ok()?;
    if duration.subsec_nanos() > 0 {
        return None;
    }
    duration.as_secs().try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_intervals_parse() {
        for text in ["@every 45s", "@every 3600s +1200s"] {
            assert_eq!(text.parse::<Interval>().unwrap().to_string(), text);
        }
        for text in ["@every 0s", "@every 45", "@every 45s +45s", "@every -5s", "@daily"] {
            assert!(text.parse::<Interval>().is_err(), "{text}");
        }
    }

    #[test]
    fn durations_may_have_several_units_and_fractions() {
        for text in ["1h30m", "1.5h", "1h29m60s", "0.5h3600000ms", "1h30m0s"] {
            assert_eq!(parse_seconds(text), Some(5400), "{text}");
        }
        for text in ["1.5s", "500ms", "1h30", "h", "1..5h", "", "99999999999h", "1d", "1month", "1 5m", "1h 15s"] {
            assert_eq!(parse_seconds(text), None, "{text}");
        }
    }

    #[test]
    fn every_interval_up_to_an_hour_has_even_gaps() {
        for every_s in 1..=3600 {
            let interval = Interval::new(every_s, 0);
            let first = interval.after(1_764_454_200_123);
            let next = interval.after(first);
            assert_eq!((next - first, interval.after(next) - next), (i64::from(every_s) * 1000, next - first));
        }
    }

    #[test]
    fn fire_times_are_counted_from_the_epoch() {
        let interval = Interval::new(45, 15);
        assert_eq!(interval.after(0), 15_000);
        assert_eq!(interval.after(15_000), 60_000);
        assert_eq!(interval.at_or_before(59_999), 15_000);
        assert_eq!(interval.at_or_before(60_000), 60_000);
        assert_eq!(interval.after(-31_000), -30_000);
    }
}
