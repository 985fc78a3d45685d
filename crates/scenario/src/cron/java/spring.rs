//! Parses the expressions of Spring's `@Scheduled`. Day and weekday must both match, and a week begins with Monday.

use domain::catalog::Dialect;

use super::day::Day;
use super::field::{DAY, FieldSpec, HOUR, MINUTE, MONTH, SECOND, YEAR, number, split_step};
use super::{TimePattern, Values};
use crate::cron::InvalidSchedule;
use crate::cron::words::{MONTHS, WEEKDAYS, nickname};

const WEEKDAY: FieldSpec = FieldSpec {
    name: "day of the week",
    min: 0,
    max: 7,
    allowed_hint: "0 to 7 or MON to SUN, a list (MON,FRI), an ascending range (MON-FRI), `*`, `?`, `FRI#3` or `FRIL`",
};

pub(in crate::cron) fn parse(text: &str) -> Result<TimePattern, InvalidSchedule> {
    let words: Vec<&str> = nickname(text).unwrap_or(text).split_whitespace().collect();
    let [second, minute, hour, day, month, weekday] = words[..] else {
        return Err(InvalidSchedule::FieldCount { dialect: Dialect::Spring, found: words.len() });
    };
    let invalid = |field: &FieldSpec, text: &str| field.invalid_error(text, Dialect::Spring);
    let parse_field = |field: &FieldSpec, text: &str| parse_values(field, text).ok_or_else(|| invalid(field, text));
    let monday_first = WEEKDAYS.into_iter().cycle().skip(1).take(7);
    let pattern = TimePattern {
        seconds: parse_field(&SECOND, second)?,
        minutes: parse_field(&MINUTE, minute)?,
        hours: parse_field(&HOUR, hour)?,
        days: parse_days(day, parse_day_of_month).ok_or_else(|| invalid(&DAY, day))?,
        months: parse_values(&MONTH, &names_to_numbers(month, MONTHS)).ok_or_else(|| invalid(&MONTH, month))?,
        weekdays: parse_days(&names_to_numbers(weekday, monday_first), parse_day_of_week)
            .ok_or_else(|| invalid(&WEEKDAY, weekday))?,
        years: (YEAR.min..=YEAR.max).collect(),
        ignored: None,
    };
    pattern.require_matching_date(&words)
}

/// Replaces names of three letters with their numbers, counted from 1. Returns lower case.
fn names_to_numbers(text: &str, names: impl IntoIterator<Item = &'static str>) -> String {
    (1..)
        .zip(names)
        .fold(text.to_ascii_lowercase(), |text, (number, name)| text.replace(&name[..3], &number.to_string()))
}

fn parse_values(field: &FieldSpec, text: &str) -> Option<Values> {
    let items: Option<Vec<Values>> = text.split(',').map(|item| parse_item_values(field, item)).collect();
    Some(items?.into_iter().flatten().collect())
}

fn parse_item_values(field: &FieldSpec, item: &str) -> Option<Values> {
    let (range, step) = split_step(item)?;
    let (first, last) = match range.split_once('-') {
        Some((first, last)) => (field.parse_value(first)?, field.parse_value(last)?),
        None if range == "*" => (field.min, field.max),
        None if step.is_some() => (field.parse_value(range)?, field.max),
        None => (field.parse_value(range)?, field.parse_value(range)?),
    };
    let step = step.unwrap_or(1);
    (first <= last && step > 0).then(|| (first..=last).step_by(step as usize).collect())
}

fn parse_days(text: &str, parse_item: fn(&str) -> Option<Vec<Day>>) -> Option<Vec<Day>> {
    if text == "?" {
        return Some(vec![Day::Any]);
    }
    Some(text.split(',').map(parse_item).collect::<Option<Vec<_>>>()?.concat())
}

/// In this field, Spring accepts only capital letters.
fn parse_day_of_month(item: &str) -> Option<Vec<Day>> {
    let day = if item == "L" {
        Day::BeforeLast(0)
    } else if item == "LW" {
        Day::WorkdayNearLast(0)
    } else if let Some(days) = item.strip_prefix("L-") {
        Day::BeforeLast(number(days).filter(|days| *days > 0)?)
    } else if let Some(day) = item.strip_suffix('W') {
        Day::WorkdayNearUnlessLastSunday(DAY.parse_value(day)?)
    } else {
        return Some(parse_item_values(&DAY, item)?.into_iter().map(Day::OfMonth).collect());
    };
    Some(vec![day])
}

fn parse_day_of_week(item: &str) -> Option<Vec<Day>> {
    if let Some(weekday) = item.strip_suffix('l') {
        return Some(vec![Day::LastOfWeekday(WEEKDAY.parse_value(weekday)? % 7)]);
    }
    if let Some((weekday, nth)) = item.split_once('#') {
        return Some(vec![Day::Nth {
            weekday: WEEKDAY.parse_value(weekday)? % 7,
            nth: number(nth).filter(|nth| *nth > 0)?,
        }]);
    }
    // `*` begins with Monday. Sunday counts as 0 where it begins a range of several days.
    let item = match item.strip_prefix("7-") {
        Some(rest) if !rest.starts_with('7') => format!("0-{rest}"),
        _ => item.replacen('*', "1-7", usize::from(item == "*" || item.starts_with("*/"))),
    };
    Some(parse_item_values(&WEEKDAY, &item)?.into_iter().map(|weekday| Day::OfWeek(weekday % 7)).collect())
}
