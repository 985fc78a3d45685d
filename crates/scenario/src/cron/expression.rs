//! Parses cron expressions with the rules of Vixie cron or of Kubernetes, and explains common mistakes. Time zones are left to
//! `timetable`.

use chrono::{NaiveDate, NaiveDateTime};
use croner::Cron;
use croner::parser::CronParser;
use domain::catalog::Dialect;

use super::InvalidSchedule;
use super::words::{MONTHS, WEEKDAYS, is_field, nickname};

/// The name and the allowed values of each cron field.
const FIELDS: [(&str, &str); 6] = [
    ("second", "0 to 59"),
    ("minute", "0 to 59"),
    ("hour", "0 to 23"),
    ("day of the month", "1 to 31"),
    ("month", "1 to 12 or jan to dec"),
    ("day of the week", "0 to 7 or sun to sat"),
];

/// croner gives up only in the year 5000, so the search for any match begins shortly before. Each date falls on each
/// weekday within 28 years.
const FIRST_SEARCHED_YEAR: i32 = 4960;

pub(super) struct Expression {
    cron: Cron,
    /// True if neither the minute nor the hour starts with `*`. Cron runs such a job exactly once, even if daylight
    /// saving time skips or repeats the job's local time.
    pub(super) has_fixed_time: bool,
}

impl Expression {
    pub(super) fn parse(text: &str) -> Result<Expression, InvalidSchedule> {
        let fields = split_into_six_fields(text)?;
        // Cron normally fires if either the day of the month or the weekday matches. If one of the two fields starts
        // with `*`, as in `*/2`, both must match.
        let needs_both_days = fields[3].starts_with('*') || fields[5].starts_with('*');
        let has_fixed_time = !fields[1].starts_with('*') && !fields[2].starts_with('*');
        Expression::of_fields(fields, needs_both_days, has_fixed_time)
    }

    /// Reads the schedule of a Kubernetes CronJob.
    pub(super) fn parse_cron_job(text: &str) -> Result<Expression, InvalidSchedule> {
        let found = text.split_whitespace().count();
        if found != 5 && !text.starts_with('@') {
            return Err(InvalidSchedule::FieldCount { dialect: Dialect::Kubernetes, found });
        }

        let text = text.replace('?', "*");
        let fields = split_into_six_fields(&text)?;
        if let Some(index) = (1..fields.len()).find(|index| !is_cron_job_field(fields[*index], *index)) {
            let (field, values) = FIELDS[index];
            let values = if index == 5 { "0 to 6 or sun to sat" } else { values };
            let text = fields[index].to_owned();
            return Err(InvalidSchedule::DialectField { dialect: Dialect::Kubernetes, text, field, values });
        }

        let is_any = |field: &str| field.split(',').any(|item| matches!(item, "*" | "*/1"));
        Expression::of_fields(fields, is_any(fields[3]) || is_any(fields[5]), false)
    }

    fn of_fields(
        fields: [&str; 6],
        needs_both_days: bool,
        has_fixed_time: bool,
    ) -> Result<Expression, InvalidSchedule> {
        let cron = compile(&fields, needs_both_days).ok_or_else(|| invalid_field_error(&fields))?;
        let expression = Expression { cron, has_fixed_time };
        match NaiveDate::from_ymd_opt(FIRST_SEARCHED_YEAR, 1, 1).and_then(|day| expression.after(day.into())) {
            Some(_) => Ok(expression),
            None => Err(InvalidSchedule::Never { day: fields[3].to_owned(), month: fields[4].to_owned() }),
        }
    }

    /// The first matching local time after `time`.
    pub(super) fn after(&self, time: NaiveDateTime) -> Option<NaiveDateTime> {
        Some(self.cron.find_next_occurrence(&time.and_utc(), false).ok()?.naive_utc())
    }
}

/// Splits an expression into six fields. Expands nicknames such as `@daily`, and adds a missing seconds field.
fn split_into_six_fields(text: &str) -> Result<[&str; 6], InvalidSchedule> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let has_command_error = |fields: usize| InvalidSchedule::HasCommand(words[..fields].join(" "));
    match words[..] {
        [name, ..] if name.eq_ignore_ascii_case("@reboot") => Err(InvalidSchedule::Reboot),
        [name, ..] if name.starts_with('@') => match nickname(name) {
            None => Err(InvalidSchedule::Nickname(name.to_owned())),
            Some(_) if words.len() > 1 => Err(has_command_error(1)),
            Some(fields) => split_into_six_fields(fields),
        },
        [minute, hour, day, month, weekday] => Ok(["0", minute, hour, day, month, weekday]),
        [first, _, _, _, _, sixth, ref rest @ ..] if is_field(first) && is_command(sixth, rest) => {
            Err(has_command_error(5))
        }
        [second, minute, hour, day, month, weekday] => Ok([second, minute, hour, day, month, weekday]),
        [first, _, _, _, _, _, seventh, ..] if is_field(first) && !is_field(seventh) => Err(has_command_error(6)),
        _ => Err(InvalidSchedule::FieldCount { dialect: Dialect::Cron, found: words.len() }),
    }
}

/// Whether the sixth word begins a command. A plain word without arguments may as well be a mistyped weekday.
fn is_command(word: &str, arguments: &[&str]) -> bool {
    !is_field(word) && (!arguments.is_empty() || word.contains(['/', '.']))
}

/// Shortens full names such as `monday` to three letters.
fn abbreviated(field: &str, names: &[&str]) -> String {
    names.iter().fold(field.to_ascii_lowercase(), |field, name| field.replace(name, &name[..3]))
}

/// A CronJob has no `L`, `W`, `#` or `+`, no full names, and no 7 for Sunday. `index` is that of [`FIELDS`].
fn is_cron_job_field(field: &str, index: usize) -> bool {
    let is_value = |value: &str| {
        let names: &[&str] = if index == 5 { &WEEKDAYS } else { &MONTHS };
        let is_number = value.bytes().all(|byte| byte.is_ascii_digit()) && (index != 5 || value.parse::<u8>() != Ok(7));
        is_number || value == "*" || names.iter().any(|name| name[..3].eq_ignore_ascii_case(value))
    };
    field.split(',').all(|item| item.split('/').take(1).flat_map(|range| range.split('-')).all(is_value))
}

fn compile(fields: &[&str; 6], needs_both_days: bool) -> Option<Cron> {
    // `sloppy_ranges` accepts `1/5` (every fifth value, starting at 1), as Quartz and many other schedulers do.
    let parser = CronParser::builder().sloppy_ranges(true).dom_and_dow(needs_both_days).build();
    let has_empty_item = fields.iter().any(|field| field.split(',').any(str::is_empty));
    let text = [fields[..4].join(" "), abbreviated(fields[4], &MONTHS), abbreviated(fields[5], &WEEKDAYS)].join(" ");
    parser.parse(&text).ok().filter(|_| !has_empty_item)
}

/// Finds the invalid field by parsing each one alone.
fn invalid_field_error(fields: &[&str; 6]) -> InvalidSchedule {
    let is_invalid = |index: &usize| {
        let mut isolated = ["*"; 6];
        isolated[*index] = fields[*index];
        compile(&isolated, true).is_none()
    };
    let index = (0..fields.len()).find(is_invalid).unwrap_or_default();
    InvalidSchedule::Field { text: fields[index].to_owned(), field: FIELDS[index].0, values: FIELDS[index].1 }
}
