//! Computes when a schedule fires: by a cron expression in a time zone, or at an interval. Fire times are in
//! milliseconds since the Unix epoch.

use std::iter::successors;

use chrono::{DateTime, Datelike, NaiveDate, NaiveDateTime, TimeDelta};
use domain::catalog::{Dialect, Schedule};

use super::error::MAX_BYTES;
use super::expression::Expression;
use super::interval::Interval;
use super::java::{TimePattern, quartz, spring};
use super::words::{check_typing, zone_after_fields};
use super::zone::{self, Occurrence, Zone};
use super::{InvalidCatalog, InvalidSchedule};

/// The maximum number of local times to try when searching for a fire time. Without a limit, the search would never end
/// for an expression that only matches times skipped by daylight saving time.
const MAX_CANDIDATES: usize = 20_000;
/// How far to search for an earlier fire time: about 70 years.
const LONGEST_GAP_MS: i64 = 1 << 41;

pub struct Timetable {
    rule: FiringRule,
    clock_change: ClockChange,
    pub(super) zone: Zone,
}

enum FiringRule {
    Cron(Box<Expression>),
    Java(TimePattern),
    Interval(Interval),
}

/// What happens to a local time that daylight saving time skips or repeats.
#[derive(Clone, Copy)]
enum ClockChange {
    /// A skipped time fires right after the gap, and a repeated time fires the first time.
    FiresOnce,
    /// A skipped time does not fire, and a repeated time fires twice.
    FollowsClock,
    /// A skipped time does not fire, and a repeated time fires the second time.
    FiresSecondTime,
}

impl FiringRule {
    fn parse(text: &str, dialect: Dialect) -> Result<FiringRule, InvalidSchedule> {
        let words: Vec<&str> = text.split_whitespace().collect();
        if let Some(zone) = zone_after_fields(&words) {
            return Err(InvalidSchedule::HasZone(zone.to_owned()));
        }
        check_typing(&words)?;
        let lower_case = words.join(" ").to_lowercase();
        match dialect {
            _ if lower_case.starts_with("@every") => {
                lower_case.parse().map(FiringRule::Interval).map_err(InvalidSchedule::Interval)
            }
            Dialect::Default | Dialect::Cron => Ok(FiringRule::Cron(Box::new(Expression::parse(text)?))),
            Dialect::Kubernetes => Ok(FiringRule::Cron(Box::new(Expression::parse_cron_job(text)?))),
            Dialect::Spring => spring::parse(&words.join(" ")).map(FiringRule::Java),
            Dialect::Quartz => quartz::parse(&lower_case).map(FiringRule::Java),
        }
    }

    /// Adds to an error which scheduler the expression may come from.
    fn with_scheduler_hint(error: InvalidSchedule, text: &str, dialect: Dialect) -> InvalidSchedule {
        // Whoever has chosen a dialect knows the scheduler. Another dialect would accept a mistake with another meaning.
        let mut other_dialects = Dialect::JAVA.into_iter().filter(|_| dialect == Dialect::Default);
        let accepts = |other: &Dialect| {
            let parsed = FiringRule::parse(text, *other);
            matches!(parsed, Ok(FiringRule::Java(pattern)) if pattern.ignored.is_none())
        };
        match other_dialects.find(accepts) {
            Some(dialect) => InvalidSchedule::OtherDialect { error: Box::new(error), dialect },
            None => error,
        }
    }
}

impl Timetable {
    /// Reads an expression without a dialect.
    pub fn new(cron: &str, time_zone: &str) -> Result<Timetable, InvalidSchedule> {
        Timetable::in_dialect(cron, time_zone, Dialect::Default)
    }

    pub fn of(schedule: &Schedule) -> Result<Timetable, InvalidSchedule> {
        Timetable::in_dialect(&schedule.cron, &schedule.time_zone, schedule.dialect)
    }

    pub fn in_dialect(cron: &str, time_zone: &str, dialect: Dialect) -> Result<Timetable, InvalidSchedule> {
        if cron.len() > MAX_BYTES {
            return Err(InvalidSchedule::TooLong);
        }
        let (own_zone, text) = split_zone(cron, dialect)?;
        let rule = FiringRule::parse(&text, dialect)
            .map_err(|error| FiringRule::with_scheduler_hint(error, &text, dialect))?;
        let clock_change = match &rule {
            FiringRule::Cron(expression) if expression.has_fixed_time => ClockChange::FiresOnce,
            _ if dialect == Dialect::Quartz => ClockChange::FiresSecondTime,
            _ => ClockChange::FollowsClock,
        };
        Ok(Timetable { rule, clock_change, zone: Zone::parse(time_zone)?.with_prefix(own_zone)? })
    }

    /// Enables the deliberate bug `binder/local-time`: the schedule fires whenever the local time matches. It can then
    /// fire twice in the night when daylight saving time ends.
    #[must_use]
    pub fn ignoring_clock_changes(self) -> Timetable {
        Timetable { clock_change: ClockChange::FollowsClock, ..self }
    }

    /// Fires a skipped local time right after the gap, and a repeated one only the first time, whatever the dialect.
    #[must_use]
    pub fn once_at_clock_changes(self) -> Timetable {
        Timetable { clock_change: ClockChange::FiresOnce, ..self }
    }

    /// The part of the expression that its scheduler accepts, but does not read.
    pub(super) fn ignored(&self) -> Option<&str> {
        if let FiringRule::Java(pattern) = &self.rule { pattern.ignored.as_deref() } else { None }
    }

    /// The first fire time after `ms`. `None` if the schedule never fires again.
    pub fn after(&self, ms: i64) -> Option<i64> {
        match &self.rule {
            FiringRule::Interval(interval) => Some(interval.after(ms)),
            FiringRule::Cron(expression) => self.first_match(ms, |local| expression.after(local)),
            FiringRule::Java(pattern) => self.first_match(ms, |local| pattern.after(local)),
        }
    }

    /// The first instant after `ms` at which one of the local times from `next_local_match` makes the job fire.
    fn first_match(&self, ms: i64, next_local_match: impl Fn(NaiveDateTime) -> Option<NaiveDateTime>) -> Option<i64> {
        let first_after = |start: NaiveDateTime| {
            let matches = successors(next_local_match(start), |local| next_local_match(*local)).take(MAX_CANDIDATES);
            matches.flat_map(|local| self.fire_instants(local)).flatten().find(|fire_ms| *fire_ms > ms)
        };
        // When the clocks go back, the next fire time can have an earlier local time than now.
        let repeated = self.zone.start_of_repetition(ms).map(|local| local - TimeDelta::seconds(1));
        [self.zone.local(ms), repeated].into_iter().flatten().filter_map(first_after).min()
    }

    /// Converts a local time that matches the expression into the zero, one or two instants at which the job fires.
    fn fire_instants(&self, local: NaiveDateTime) -> [Option<i64>; 2] {
        match (self.zone.occurrence(local), self.clock_change) {
            (Occurrence::Once(at), _)
            | (Occurrence::Twice(at, _), ClockChange::FiresOnce)
            | (Occurrence::Twice(_, at), ClockChange::FiresSecondTime) => [Some(at), None],
            (Occurrence::Twice(first, second), ClockChange::FollowsClock) => [Some(first), Some(second)],
            (Occurrence::Skipped { gap_end_ms }, ClockChange::FiresOnce) => [gap_end_ms, None],
            (Occurrence::Skipped { .. }, _) => [None, None],
        }
    }

    /// The last fire time at or before `ms`.
    pub fn at_or_before(&self, ms: i64) -> Option<i64> {
        if let FiringRule::Interval(interval) = &self.rule {
            return Some(interval.at_or_before(ms));
        }
        // Timetables only search forwards. So look back twice as far each time until a fire time is found, then bisect.
        let fires_since = |since_ms: &i64| self.after(*since_ms).is_some_and(|fire_ms| fire_ms <= ms);
        let spans =
            successors(Some(1024), |span_ms| Some(span_ms * 2)).take_while(|span_ms| *span_ms <= LONGEST_GAP_MS);
        let mut early_ms = spans.map(|span_ms| ms - span_ms).find(fires_since)?;
        let mut late_ms = ms;
        // Two fire times are at least a second apart.
        while late_ms - early_ms > 1000 {
            let middle_ms = early_ms.midpoint(late_ms);
            if fires_since(&middle_ms) { early_ms = middle_ms } else { late_ms = middle_ms }
        }
        self.after(early_ms)
    }

    pub fn times_after(&self, ms: i64) -> impl Iterator<Item = i64> {
        successors(self.after(ms), |ms| self.after(*ms))
    }

    /// The time after which a preview begins. A date includes its midnight in the schedule's zone.
    pub fn preview_start_ms(&self, from: &str) -> Result<i64, InvalidSchedule> {
        let time_ms = parse_time(from)?;
        Ok(midnight_ms(from, self.zone).map_or(time_ms, |ms| ms - 1))
    }

    /// Formats the next `count` fire times in the schedule's zone, and points out where the clocks change.
    pub fn preview(&self, after_ms: i64, count: usize) -> Vec<String> {
        let mut offset_s = self.zone.offset_s(after_ms);
        let line = |ms: i64| {
            let before_s = std::mem::replace(&mut offset_s, self.zone.offset_s(ms));
            let note = match (offset_s - before_s) / 60 {
                0 => String::new(),
                minutes @ 1.. => format!(" (clocks went forward {minutes} min)"),
                minutes => format!(" (clocks went back {} min)", -minutes),
            };
            format!("{}{note}", self.zone.format(ms))
        };
        self.times_after(after_ms).take(count).map(line).collect()
    }
}

/// Checks a catalog after an edit, which may have changed an expression without its dialect, or the other way round.
pub fn check(catalog: &[Schedule]) -> Result<(), InvalidCatalog> {
    catalog.iter().filter(|schedule| !schedule.follows_every_s()).try_for_each(|schedule| {
        Timetable::of(schedule).map(drop).map_err(|error| InvalidCatalog { name: schedule.name.clone(), error })
    })
}

/// Separates the zone that an expression names from its fields. The dialects of cron also read what people paste from
/// Sidekiq and Celery: a zone after the fields, and spaces in a list.
pub fn split_zone(cron: &str, dialect: Dialect) -> Result<(Option<Zone>, String), InvalidSchedule> {
    let (prefix, text) = zone::split_prefix(cron)?;
    if !matches!(dialect, Dialect::Default | Dialect::Cron) {
        return Ok((prefix, text.to_owned()));
    }

    let (zone, text) = match zone::split_suffix(text) {
        Some((suffix, fields)) if prefix.is_none() => (Some(suffix), fields),
        _ => (prefix, text),
    };
    let words: Vec<&str> = text.split_whitespace().collect();
    // In five words, a comma before a space is a mistake, because the fields would be too few.
    Ok((zone, if words.len() > 5 { words.join(" ").replace(", ", ",") } else { words.join(" ") }))
}

/// Writes a date as its midnight in the zone of the first schedule. Any other text stays as it is.
pub(crate) fn resolve_date(text: &mut String, schedules: &[Schedule]) {
    let zone = schedules.first().and_then(|schedule| Zone::parse(&schedule.time_zone).ok());
    let midnight = zone.and_then(|zone| midnight_ms(text, zone)).filter(|ms| parse_time(text) != Ok(*ms));
    if let Some(time) = midnight.and_then(DateTime::from_timestamp_millis) {
        *text = time.to_rfc3339();
    }
}

fn midnight_ms(date: &str, zone: Zone) -> Option<i64> {
    zone.start_of(date.parse::<NaiveDate>().ok()?)
}

/// Parses an RFC 3339 time, or a date, which means midnight in UTC. Returns milliseconds since the Unix epoch.
pub fn parse_time(text: &str) -> Result<i64, InvalidSchedule> {
    let time = DateTime::parse_from_rfc3339(text)
        .or_else(|_| DateTime::parse_from_str(text, "%Y-%m-%dT%H:%M:%S%.f%#z"))
        .or_else(|_| DateTime::parse_from_rfc3339(&format!("{text}T00:00:00Z")));
    // The time zone data ends with the year 2099.
    let time = time.ok().filter(|time| (1970..2100).contains(&time.year()));
    time.map(|time| time.timestamp_millis()).ok_or_else(|| InvalidSchedule::Time(text.to_owned()))
}
