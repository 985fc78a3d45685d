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
        let seconds = |word: &str| {
            let in_unit = |(unit, seconds)| word.strip_suffix(unit)?.parse::<u32>().ok()?.checked_mul(seconds);
            [('s', 1), ('m', 60), ('h', 3600)].into_iter().find_map(in_unit)
        };
        let read = || {
            let rest = text.strip_prefix("@every ")?;
            let (every, offset) = rest.split_once(" +").unwrap_or((rest, "0s"));
            Some((seconds(every)?, seconds(offset)?)).filter(|(every, offset)| offset < every)
        };
        match read() {
            Some((every_s, offset_s)) => Ok(Interval::new(every_s, offset_s)),
            None => Err("write an interval as `@every 45s`, with the unit s, m or h; to fire 15 s later, add an \
                         offset: `@every 45s +15s`"
                .to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_intervals_parse() {
        for text in ["@every 45s", "@every 3600s +1200s"] {
            assert_eq!(text.parse::<Interval>().unwrap().to_string(), text);
        }
        for text in ["@every 0s", "@every 45", "@every 45s +45s", "@every -5s", "@daily", "@every 45s + 5s"] {
            assert!(text.parse::<Interval>().is_err(), "{text}");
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
