//! Parses the expressions of Quartz. Sunday is 1, a range may wrap around, and either the day or the weekday is `?`.

use domain::catalog::Dialect;

use super::day::Day;
use super::field::{DAY, FieldSpec, HOUR, MINUTE, MONTH, SECOND, YEAR, number, split_step};
use super::{TimePattern, Values};
use crate::cron::InvalidSchedule;
use crate::cron::words::{MONTHS, WEEKDAYS};

const WEEKDAY: FieldSpec = FieldSpec {
    name: "day of the week",
    min: 1,
    max: 7,
    allowed_hint: "1 to 7 or SUN to SAT, a list (MON,FRI), a range (MON-FRI), `*`, `?`, or a single `FRI#3` or `FRIL`",
};
const MAX_DAYS_BEFORE_LAST: u32 = 30;

/// `text` must be in lower case.
pub(in crate::cron) fn parse(text: &str) -> Result<TimePattern, InvalidSchedule> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let ([second, minute, hour, day, month, weekday] | [second, minute, hour, day, month, weekday, _]) = words[..]
    else {
        return Err(InvalidSchedule::FieldCount { dialect: Dialect::Quartz, found: words.len() });
    };
    let year = words.get(6).copied().unwrap_or("*");
    let invalid = |field: &FieldSpec, text: &str| field.invalid_error(&text.to_ascii_uppercase(), Dialect::Quartz);
    let mut reader = QuartzReader::default();
    let mut parse_field = |field: &FieldSpec, names: &[&str], text: &str| {
        reader.parse_values(field, names, text).ok_or_else(|| invalid(field, text))
    };
    let pattern = TimePattern {
        seconds: parse_field(&SECOND, &[], second)?,
        minutes: parse_field(&MINUTE, &[], minute)?,
        hours: parse_field(&HOUR, &[], hour)?,
        months: parse_field(&MONTH, &MONTHS, month)?,
        years: parse_field(&YEAR, &[], year)?,
        days: parse_days(day).ok_or_else(|| invalid(&DAY, day))?,
        weekdays: reader.parse_weekdays(weekday).ok_or_else(|| invalid(&WEEKDAY, weekday))?,
        ignored: reader.ignored,
    };
    if (day == "?") == (weekday == "?") {
        return Err(InvalidSchedule::QuestionMark);
    }
    pattern.require_matching_date(&words)
}

/// Reads the fields that may have names, and remembers the first text that Quartz ignores.
#[derive(Default)]
struct QuartzReader {
    ignored: Option<String>,
}

impl QuartzReader {
    fn parse_values(&mut self, field: &FieldSpec, names: &[&str], text: &str) -> Option<Values> {
        let parse_item = |item| parse_numeric_item(field, item).or_else(|| self.parse_named_item(field, names, item));
        Some(text.split(',').map(parse_item).collect::<Option<Vec<_>>>()?.into_iter().flatten().collect())
    }

    /// Quartz reads three letters, or two such names with a hyphen between them, and ignores whatever follows. So
    /// `MONDAY-FRIDAY` is only Monday, and `JAN/3` is only January.
    fn parse_named_item(&mut self, field: &FieldSpec, names: &[&str], item: &str) -> Option<Values> {
        let (first, rest) = split_name(names, item)?;
        let (last, rest) = match rest.strip_prefix('-') {
            Some(second) => split_name(names, second)?,
            None => (first, rest),
        };
        if !rest.is_empty() && rest != &names[last as usize - 1][3..] {
            self.ignored.get_or_insert_with(|| rest.to_owned());
        }
        Some(wrapping_range(field, first, last, 1))
    }

    fn parse_weekdays(&mut self, text: &str) -> Option<Vec<Day>> {
        let parse_weekday = |text: &str| {
            let named = || split_name(&WEEKDAYS, text).filter(|(_, rest)| rest.is_empty()).map(|(weekday, _)| weekday);
            Some(WEEKDAY.parse_value(text).or_else(named)? - 1)
        };
        let day = if text == "?" {
            Day::Any
        } else if text == "l" {
            Day::OfWeek(6)
        } else if let Some((weekday, nth)) = text.split_once('#') {
            Day::Nth { weekday: parse_weekday(weekday)?, nth: number(nth).filter(|nth| (1..=5).contains(nth))? }
        } else if text.contains('l') {
            Day::LastOfWeekday(parse_weekday(text.strip_suffix('l')?)?)
        } else {
            let weekdays = self.parse_values(&WEEKDAY, &WEEKDAYS, text)?;
            return Some(weekdays.into_iter().map(|weekday| Day::OfWeek(weekday - 1)).collect());
        };
        Some(vec![day])
    }
}

/// Returns the number of the name that `text` begins with, counted from 1, and the text after its three letters.
fn split_name<'a>(names: &[&str], text: &'a str) -> Option<(u32, &'a str)> {
    (1..).zip(names).find_map(|(number, name)| Some((number, text.strip_prefix(&name[..3])?)))
}

fn parse_numeric_item(field: &FieldSpec, item: &str) -> Option<Values> {
    let (range, step) = split_step(item)?;
    let is_wildcard = range == "*" || (range.is_empty() && step.is_some());
    let (first, last) = match range.split_once('-') {
        Some((first, last)) => (field.parse_value(first)?, field.parse_value(last)?),
        // Quartz limits only a step that has no range before it.
        None if step.is_some_and(|step| step > field.max) => return None,
        None if is_wildcard => (field.min, field.max),
        None if step.is_some() => (field.parse_value(range)?, field.max),
        None => (field.parse_value(range)?, field.parse_value(range)?),
    };
    match step {
        Some(0) if !is_wildcard => Some(Values::from([first])),
        // Years do not wrap around.
        _ if first > last && field.max == YEAR.max => None,
        _ => Some(wrapping_range(field, first, last, step.unwrap_or(1).max(1))),
    }
}

/// The values from `first` to `last`. After the field's highest value, it goes on with the lowest.
fn wrapping_range(field: &FieldSpec, first: u32, last: u32, step: u32) -> Values {
    let count = field.max - field.min + 1;
    let last = if last < first { last + count } else { last };
    (first..=last).step_by(step as usize).map(|value| (value - field.min) % count + field.min).collect()
}

fn parse_days(text: &str) -> Option<Vec<Day>> {
    if text == "?" {
        return Some(vec![Day::Any]);
    }
    Some(text.split(',').map(parse_day_of_month).collect::<Option<Vec<_>>>()?.concat())
}

fn parse_day_of_month(item: &str) -> Option<Vec<Day>> {
    let before_last = |text: &str| match text {
        "l" => Some(0),
        _ => number(text.strip_prefix("l-")?).filter(|days| *days <= MAX_DAYS_BEFORE_LAST),
    };
    let day = match item.strip_suffix('w') {
        Some(day) => {
            before_last(day).map(Day::WorkdayNearLast).or_else(|| DAY.parse_value(day).map(Day::WorkdayNear))?
        }
        None if item.starts_with('l') => Day::BeforeLast(before_last(item)?),
        None => return Some(parse_numeric_item(&DAY, item)?.into_iter().map(Day::OfMonth).collect()),
    };
    Some(vec![day])
}
