//! Decides which tick a call of the job belongs to. A tick is named by its time, in milliseconds since the Unix epoch.
//!
//! A job is *aligned* if its ticks follow the clock, as with cron. Otherwise it counts its interval from its own
//! previous run, and its ticks have to be inferred from its calls.

use std::collections::BTreeMap;

use chrono::{DateTime, NaiveDateTime};
use domain::application::{Profile, TickNaming};

/// The years 2001 to 2099, in milliseconds. Outside of them, a number is unlikely to be a time.
const PLAUSIBLE_TIMES_MS: std::ops::Range<i64> = 1_000_000_000_000..4_102_444_800_000;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SlotError {
    #[error("it is not a time. Send seconds or milliseconds since 1970, or ISO 8601, and send an id as `key`")]
    NoTime,
    #[error("it lies {} in the future. Either the scheduler runs the job that early, or the job sends the wrong time", crate::wording::seconds(*.0))]
    InFuture(i64),
}

/// Reads the parameter `slot`: seconds, milliseconds or ISO 8601. A time without a zone is in UTC.
pub fn parse_slot(text: &str) -> Result<i64, SlotError> {
    let ms = match text.parse::<f64>() {
        Ok(number) if number < 1e11 => Some((number * 1000.0).round() as i64),
        Ok(number) => Some(number as i64),
        Err(_) => parse_iso(text),
    };
    ms.filter(|ms| PLAUSIBLE_TIMES_MS.contains(ms)).ok_or(SlotError::NoTime)
}

/// Also accepts what Java and Python print: no seconds, a space for the `T`, a zone's name in brackets.
fn parse_iso(text: &str) -> Option<i64> {
    let text = text.split('[').next()?;
    let date = text.get(..10)?;
    // A `+` that was not escaped in the URL arrives as a space.
    let time = text.get(11..)?.replace(' ', "+");
    let text = format!("{date}T{time}");
    ["%FT%T%.f", "%FT%R"].into_iter().find_map(|format| {
        let with_zone = DateTime::parse_from_str(&text, &format!("{format}%#z")).map(|time| time.to_utc());
        let time = with_zone.or_else(|_| NaiveDateTime::parse_from_str(&text, format).map(|time| time.and_utc()));
        time.ok().map(|time| time.timestamp_millis())
    })
}

/// The latest tick at `time_ms`, for a job that follows the clock.
pub fn latest(profile: &Profile, time_ms: i64) -> i64 {
    time_ms - time_ms.rem_euclid(profile.period_ms())
}

/// Assigns ticks to the calls of one run.
#[derive(Debug)]
pub struct TickAssigner {
    profile: Profile,
    tick_by_key: BTreeMap<String, i64>,
    /// Without alignment: the tick of each `slot` that has been seen.
    tick_by_slot: BTreeMap<i64, i64>,
    /// Without alignment: the newest tick, and when the next one is due if none is ever left out.
    newest: Option<(i64, i64)>,
    /// Whether the newest tick may have reached the bank late, as the first job of a process often does. The interval
    /// after it then proves nothing, so the next one is due at once.
    pub newest_may_be_late: bool,
}

impl TickAssigner {
    pub fn new(profile: Profile) -> TickAssigner {
        TickAssigner {
            profile,
            tick_by_key: BTreeMap::new(),
            tick_by_slot: BTreeMap::new(),
            newest: None,
            newest_may_be_late: false,
        }
    }

    /// Returns the tick of a call that arrives at `now_ms` with these parameters, and how it was found.
    pub fn assign(
        &mut self,
        slot: Option<&str>,
        key: Option<&str>,
        now_ms: i64,
    ) -> Result<(i64, TickNaming), SlotError> {
        let Some(slot) = slot else {
            return Ok(match key {
                Some(key) => (self.tick_for_key(key, now_ms), TickNaming::Key),
                None => (self.tick_for_time(now_ms), TickNaming::Arrival),
            });
        };
        let given_ms = parse_slot(slot)?;
        if given_ms - now_ms >= self.profile.period_ms() {
            return Err(SlotError::InFuture(given_ms - now_ms));
        }
        let tick = match self.profile.is_aligned {
            true => self.tick_for_time(given_ms),
            false => self.tick_for_unaligned_slot(given_ms),
        };
        Ok((tick, TickNaming::Slot { given_ms }))
    }

    /// Slots that are about a period apart are two ticks, whenever they arrive. A closer one belongs to the nearest
    /// tick, unless another is due: a job that sends the current time may have been late for the one before.
    fn tick_for_unaligned_slot(&mut self, given_ms: i64) -> i64 {
        if let Some(tick) = self.tick_by_slot.get(&given_ms) {
            return *tick;
        }
        let period_ms = self.profile.period_ms();
        let due_ms = self.next_due_ms(given_ms);
        let nearest = self.tick_by_slot.values().copied().min_by_key(|tick| tick.abs_diff(given_ms));
        let tick = match nearest {
            Some(tick) if (given_ms - tick).abs() < period_ms * 3 / 4 && given_ms < due_ms - period_ms / 4 => tick,
            _ => {
                self.newest = Some((given_ms, due_ms + period_ms));
                given_ms
            }
        };
        self.tick_by_slot.insert(given_ms, tick);
        tick
    }

    /// When the next unaligned tick is due, as judged for a call at `time_ms`.
    fn next_due_ms(&self, time_ms: i64) -> i64 {
        match self.newest {
            Some((tick, due_ms)) if !self.newest_may_be_late || !(tick..due_ms).contains(&time_ms) => due_ms,
            _ => time_ms,
        }
    }

    fn tick_for_key(&mut self, key: &str, now_ms: i64) -> i64 {
        if let Some(tick) = self.tick_by_key.get(key) {
            return *tick;
        }
        let tick = self.tick_for_time(now_ms);
        self.tick_by_key.insert(key.to_owned(), tick);
        tick
    }

    /// Without alignment, a call begins a new tick if enough time has passed for all ticks so far. So a backlog may run
    /// at once, but two replicas that each run every period share their ticks.
    fn tick_for_time(&mut self, time_ms: i64) -> i64 {
        let period_ms = self.profile.period_ms();
        if self.profile.is_aligned {
            // Some timers fire a little early.
            return latest(&self.profile, time_ms + (period_ms / 10).min(500));
        }
        let due_ms = self.next_due_ms(time_ms);
        let tick = match self.newest {
            Some((tick, _)) if time_ms < due_ms - period_ms / 4 => return tick,
            Some((tick, _)) => time_ms.max(tick + 1),
            None => time_ms,
        };
        self.newest = Some((tick, due_ms + period_ms));
        tick
    }
}
