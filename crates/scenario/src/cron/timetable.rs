//! Computes when a schedule fires: by a cron expression in a time zone, or at an interval. Fire times are in
//! milliseconds since the Unix epoch.

use std::iter::successors;

use chrono::{DateTime, Datelike, LocalResult, NaiveDateTime, Offset, TimeDelta, TimeZone};
use chrono_tz::{GapInfo, TZ_VARIANTS, Tz};

use super::expression::Expression;
use super::interval::Interval;
use crate::read::hints::hint;

const MAX_BYTES: usize = 250;
/// No change of daylight saving time moves the clock further than this.
const LONGEST_SHIFT: TimeDelta = TimeDelta::hours(3);
/// The maximum number of local times to try when searching for a fire time. Without a limit, the search would never end
/// for an expression that only matches times skipped by daylight saving time.
const MAX_CANDIDATES: usize = 20_000;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidSchedule {
    #[error(
        "a cron expression must have five fields (minute, hour, day, month, weekday), or six with seconds as the first \
         field, but this one has {0}"
    )]
    FieldCount(usize),
    #[error(
        "`{text}` is not a valid {field}; use {values}, a list (1,5), an ascending range (1-5), `*` or a step (*/5)"
    )]
    Field { text: String, field: &'static str, values: &'static str },
    #[error("a list must not contain spaces; remove the space after `{0}`")]
    SpaceInList(String),
    #[error("the character {0} is not allowed; type ranges with a plain hyphen (-), and leave out quotes")]
    Character(char),
    #[error("this looks like a crontab line with its command; leave the command out and write only `{0}`")]
    HasCommand(String),
    #[error(
        "this expression never fires, because month `{month}` has no day `{day}`; use `L` for the last day of a month"
    )]
    Never { day: String, month: String },
    #[error("`@reboot` runs when a machine starts and has no fire times; use a cron expression")]
    Reboot,
    #[error("`{0}` is unknown; use @hourly, @daily, @weekly, @monthly, @yearly or an interval such as `@every 45s`")]
    Nickname(String),
    #[error("{0}")]
    Interval(String),
    #[error("unknown time zone {name:?}{hint}")]
    Zone { name: String, hint: String },
    #[error(
        "{0:?} is not a valid time; write it with its offset, such as 2027-03-28T02:30:00+01:00 (years 1970 to 2099)"
    )]
    Time(String),
    #[error("the expression or time zone is too long; use at most {MAX_BYTES} characters")]
    TooLong,
}

pub struct Timetable {
    rule: Rule,
    zone: Tz,
}

enum Rule {
    Cron(Box<Expression>),
    Interval(Interval),
}

impl Timetable {
    pub fn new(cron: &str, time_zone: &str) -> Result<Timetable, InvalidSchedule> {
        if cron.len() > MAX_BYTES {
            return Err(InvalidSchedule::TooLong);
        }
        let lower_case = cron.trim().to_lowercase();
        let rule = match lower_case.starts_with("@every") {
            true => Rule::Interval(lower_case.parse().map_err(InvalidSchedule::Interval)?),
            false => Rule::Cron(Box::new(Expression::parse(cron)?)),
        };
        Ok(Timetable { rule, zone: zone(time_zone)? })
    }

    /// Enables the deliberate bug `binder/local-time`: the schedule fires whenever the local time matches. It can then
    /// fire twice in the night when daylight saving time ends.
    #[must_use]
    pub fn ignoring_clock_changes(mut self) -> Timetable {
        if let Rule::Cron(expression) = &mut self.rule {
            expression.has_fixed_time = false;
        }
        self
    }

    /// The first fire time after `ms`. `None` if the schedule never fires again.
    pub fn after(&self, ms: i64) -> Option<i64> {
        let expression = match &self.rule {
            Rule::Interval(interval) => return Some(interval.after(ms)),
            Rule::Cron(expression) => expression,
        };
        let utc = DateTime::from_timestamp(ms.div_euclid(1000), 0)?.naive_utc();
        // When the clocks go back, the next fire time can have an earlier local time than now. So search with both UTC
        // offsets: the one before and the one after the clock change.
        let mut offsets = vec![self.offset_at(utc - LONGEST_SHIFT), self.offset_at(utc + LONGEST_SHIFT)];
        offsets.dedup();
        let first_with = |offset: TimeDelta| {
            let matches = successors(expression.after(utc + offset), |local| expression.after(*local));
            let instants =
                matches.take(MAX_CANDIDATES).flat_map(|local| self.instants(local, expression.has_fixed_time));
            instants.flatten().map(|at| at.timestamp_millis()).find(|fire_ms| *fire_ms > ms)
        };
        offsets.into_iter().filter_map(first_with).min()
    }

    /// Converts a local time that matches the expression into the zero, one or two instants at which the job fires.
    fn instants(&self, local: NaiveDateTime, exactly_once: bool) -> [Option<DateTime<Tz>>; 2] {
        match self.zone.from_local_datetime(&local) {
            LocalResult::Single(at) => [Some(at), None],
            LocalResult::Ambiguous(first, second) => [Some(first), (!exactly_once).then_some(second)],
            LocalResult::None if exactly_once => [GapInfo::new(&local, &self.zone).and_then(|gap| gap.end), None],
            LocalResult::None => [None, None],
        }
    }

    /// The last fire time at or before `ms`. Assumes that the zone's UTC offset did not change between that fire time
    /// and `ms`.
    pub fn at_or_before(&self, ms: i64) -> Option<i64> {
        match &self.rule {
            Rule::Interval(interval) => Some(interval.at_or_before(ms)),
            Rule::Cron(expression) => {
                let utc = DateTime::from_timestamp(ms.div_euclid(1000), 0)?.naive_utc();
                let offset = self.offset_at(utc);
                Some((expression.at_or_before(utc + offset)? - offset).and_utc().timestamp_millis())
            }
        }
    }

    pub fn times_after(&self, ms: i64) -> impl Iterator<Item = i64> {
        successors(self.after(ms), |ms| self.after(*ms))
    }

    /// Formats the next `count` fire times in the schedule's zone, and points out where the clocks change.
    pub fn preview(&self, after_ms: i64, count: usize) -> Vec<String> {
        let mut offset = self.offset_at(DateTime::from_timestamp_millis(after_ms).unwrap_or_default().naive_utc());
        let times = self.times_after(after_ms).take(count).filter_map(DateTime::from_timestamp_millis);
        let line = |at: DateTime<_>| {
            let before = std::mem::replace(&mut offset, self.offset_at(at.naive_utc()));
            let note = match (offset - before).num_minutes() {
                0 => String::new(),
                minutes @ 1.. => format!(" (clocks went forward {minutes} min)"),
                minutes => format!(" (clocks went back {} min)", -minutes),
            };
            format!("{}{note}", at.with_timezone(&self.zone).format("%a %Y-%m-%d %H:%M:%S %:z"))
        };
        times.map(line).collect()
    }

    fn offset_at(&self, utc: NaiveDateTime) -> TimeDelta {
        TimeDelta::seconds(self.zone.offset_from_utc_datetime(&utc).fix().local_minus_utc().into())
    }
}

/// Looks up a time zone by its IANA name, ignoring case.
pub fn zone(name: &str) -> Result<Tz, InvalidSchedule> {
    if name.len() > MAX_BYTES {
        return Err(InvalidSchedule::TooLong);
    }
    let wanted = name.trim().replace(' ', "_");
    TZ_VARIANTS.iter().copied().find(|zone| zone.name().eq_ignore_ascii_case(&wanted)).ok_or_else(|| {
        let names = || TZ_VARIANTS.iter().map(|zone| zone.name());
        let of_city =
            names().find(|known| known.rsplit('/').next().is_some_and(|city| city.eq_ignore_ascii_case(&wanted)));
        let hint = Some(hint(of_city.unwrap_or(&wanted), names())).filter(|hint| !hint.is_empty());
        let hint = hint.unwrap_or_else(|| "; use a name such as Europe/Berlin or UTC".to_owned());
        InvalidSchedule::Zone { name: name.to_owned(), hint }
    })
}

/// Parses an RFC 3339 time, or a date, which means midnight in UTC. Returns milliseconds since the Unix epoch.
pub fn parse_time(text: &str) -> Result<i64, InvalidSchedule> {
    let time =
        DateTime::parse_from_rfc3339(text).or_else(|_| DateTime::parse_from_rfc3339(&format!("{text}T00:00:00Z")));
    // The time zone data ends with the year 2099.
    let time = time.ok().filter(|time| (1970..2100).contains(&time.year()));
    time.map(|time| time.timestamp_millis()).ok_or_else(|| InvalidSchedule::Time(text.to_owned()))
}
