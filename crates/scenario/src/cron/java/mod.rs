//! The expressions of Spring and Quartz. Each has its own parser, and both give a [`TimePattern`].

mod day;
mod field;
pub(super) mod quartz;
pub(super) mod spring;

use std::collections::BTreeSet;

use chrono::{Datelike, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, Timelike};

use super::InvalidSchedule;
use day::Day;

type Values = BTreeSet<u32>;

/// The local times that an expression matches. All of its fields must match.
pub(super) struct TimePattern {
    seconds: Values,
    minutes: Values,
    hours: Values,
    days: Vec<Day>,
    months: Values,
    weekdays: Vec<Day>,
    years: Values,
    /// The first part of the expression that the scheduler accepts, but does not read.
    pub(super) ignored: Option<String>,
}

impl TimePattern {
    /// Refuses a pattern that no date matches. `words` are its fields.
    fn require_matching_date(self, words: &[&str]) -> Result<TimePattern, InvalidSchedule> {
        match self.after(NaiveDateTime::default()) {
            Some(_) => Ok(self),
            None => Err(InvalidSchedule::NoDate(words[3..].join(" ").to_ascii_uppercase())),
        }
    }

    /// The first matching local time after `time`.
    pub(super) fn after(&self, time: NaiveDateTime) -> Option<NaiveDateTime> {
        let start = time.checked_add_signed(TimeDelta::seconds(1))?;
        self.matching_dates_from(start.date()).find_map(|date| {
            let earliest = if date == start.date() { start.time() } else { NaiveTime::MIN };
            Some(date.and_time(self.first_time_from(earliest)?))
        })
    }

    fn matching_dates_from(&self, start: NaiveDate) -> impl Iterator<Item = NaiveDate> {
        let years = self.years.range(start.year().max(0).cast_unsigned()..);
        let months = years.flat_map(|year| self.months.iter().map(|month| (year.cast_signed(), *month)));
        let months = months.filter(move |month| *month >= (start.year(), start.month()));
        let dates = months.flat_map(move |(year, month)| {
            let first = if (year, month) == (start.year(), start.month()) { start.day() } else { 1 };
            (first..=31).filter_map(move |day| NaiveDate::from_ymd_opt(year, month, day))
        });
        dates.filter(|date| [&self.days, &self.weekdays].iter().all(|days| days.iter().any(|day| day.matches(*date))))
    }

    fn first_time_from(&self, earliest: NaiveTime) -> Option<NaiveTime> {
        self.hours.range(earliest.hour()..).find_map(|hour| {
            let is_first_hour = *hour == earliest.hour();
            self.minutes.range(if is_first_hour { earliest.minute() } else { 0 }..).find_map(|minute| {
                let is_first_minute = is_first_hour && *minute == earliest.minute();
                let second = self.seconds.range(if is_first_minute { earliest.second() } else { 0 }..).next()?;
                NaiveTime::from_hms_opt(*hour, *minute, *second)
            })
        })
    }
}
