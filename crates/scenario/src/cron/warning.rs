//! Finds reasons why a valid schedule may not fire when its author expects it to.

use std::fmt;

use domain::catalog::{Dialect, Schedule};

use super::timetable::{Timetable, split_zone};
use super::zone::LONGEST_SHIFT_MS;

const HOUR_MS: i64 = 3_600_000;
/// Dialects are compared for 400 days at least, and for longer if the schedule fires rarely.
const MAX_COMPARISONS: usize = 1100;
const MAX_COMPARED_MS: i64 = 8 * 366 * 24 * HOUR_MS;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Warning {
    /// No dialect is set, and `dialect` fires at `time`, but the schedule does not.
    OtherFires { dialect: Dialect, time: String },
    /// No dialect is set, and the schedule fires at `time`, but `dialect` does not.
    OtherSkips { dialect: Dialect, time: String },
    /// No dialect is set, and the schedule also fires when only one of its day and its weekday matches. Both match next
    /// at `time`.
    EitherDay { time: String },
    /// Quartz does not read this part of the expression.
    Ignored(String),
    /// A zone such as `Etc/GMT+8`, whose sign is the opposite of its offset's.
    ReversedSign { zone: String, hours: i32 },
    /// A step such as `*/90` is longer than its field, which starts again every `cycle`.
    LongStep { text: String, cycle: &'static str },
    /// The schedule has no further fire times.
    Over,
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut write_difference = |dialect: &Dialect, how: String| {
            write!(
                f,
                "{} reads this expression differently: {how}. If it comes from there, set the dialect to `{}`; to keep \
                 these times, set it to `cron`.",
                dialect.scheduler(),
                dialect.name()
            )
        };
        match self {
            Warning::OtherFires { dialect, time } => {
                write_difference(dialect, format!("it fires on {time}, which these times lack"))
            }
            Warning::OtherSkips { dialect, time } => write_difference(dialect, format!("it does not fire on {time}")),
            Warning::EitherDay { time } => write!(
                f,
                "Cron fires when either the day of the month or the weekday matches. Celery and APScheduler need both \
                 to match, which next happens on {time}. To see those times, put `+` before the weekday; to keep \
                 these times, set the dialect to `cron`."
            ),
            Warning::Ignored(text) => write!(
                f,
                "Quartz ignores `{text}`, and so do these times. Write names with three letters, and use numbers before \
                 a step."
            ),
            Warning::ReversedSign { zone, hours } => write!(
                f,
                "{zone} is UTC{hours:+03}:00, because the sign in these names is reversed. If you mean the other side of \
                 Greenwich, write UTC{:+03}:00.",
                -hours
            ),
            Warning::LongStep { text, cycle } => write!(
                f,
                "A step starts again every {cycle}, so `{text}` matches only once in each. For a longer period, write an \
                 interval such as `@every 90m`."
            ),
            Warning::Over => f.write_str("This schedule has no further fire times. Check its year."),
        }
    }
}

/// The warnings about the fire times after `from_ms`. An invalid schedule has none.
pub fn warnings(schedule: &Schedule, from_ms: i64) -> Vec<Warning> {
    let Ok(timetable) = Timetable::of(schedule) else { return Vec::new() };
    let mut warnings = Vec::new();
    if schedule.dialect == Dialect::Default {
        warnings.extend(Dialect::JAVA.into_iter().filter_map(|dialect| {
            let other = Timetable::in_dialect(&schedule.cron, &schedule.time_zone, dialect).ok()?;
            first_difference(&timetable, &other, dialect, from_ms)
        }));
        warnings.extend(either_day_warning(schedule, &timetable, from_ms));
    }
    warnings.extend(timetable.ignored().map(|text| Warning::Ignored(text.to_ascii_uppercase())));
    warnings.extend(long_step_warning(schedule));
    let zone = timetable.zone.to_string();
    let hours = timetable.zone.offset_s(from_ms) / 3600;
    if zone.starts_with("Etc/GMT") && hours != 0 {
        warnings.push(Warning::ReversedSign { zone, hours });
    }
    warnings.extend(timetable.after(from_ms).is_none().then_some(Warning::Over));
    warnings
}

fn long_step_warning(schedule: &Schedule) -> Option<Warning> {
    const CYCLES: [(u32, &str); 6] =
        [(60, "minute"), (60, "hour"), (24, "day"), (31, "month"), (12, "year"), (7, "week")];
    let (_, text) = split_zone(&schedule.cron, schedule.dialect).ok()?;
    let fields: Vec<&str> = text.split_whitespace().collect();
    let cycles = if fields.len() == 5 { &CYCLES[1..] } else { &CYCLES };
    fields.iter().zip(cycles).find_map(|(field, &(length, cycle))| {
        let step = |item: &str| item.split_once('/')?.1.parse::<u32>().ok();
        let text = field.split(',').find(|item| step(item) > Some(length))?.to_owned();
        Some(Warning::LongStep { text, cycle })
    })
}

/// Only for five fields. With six, the comparison with Spring finds the same difference.
fn either_day_warning(schedule: &Schedule, timetable: &Timetable, from_ms: i64) -> Option<Warning> {
    let (_, text) = split_zone(&schedule.cron, schedule.dialect).ok()?;
    let fields: Vec<&str> = text.split_whitespace().collect();
    let [minute, hour, day, month, weekday] = fields[..] else { return None };
    if day.starts_with(['*', '?']) || weekday.starts_with(['*', '?', '+']) {
        return None;
    }
    let both_days_timetable =
        Timetable::new(&format!("{minute} {hour} {day} {month} +{weekday}"), &timetable.zone.to_string()).ok()?;
    Some(Warning::EitherDay { time: timetable.zone.format(both_days_timetable.after(from_ms)?) })
}

/// Dialects agree on the times of day, and differ in the days and at clock changes. So it is enough to compare twice a
/// day, and more often around a clock change.
fn first_difference(timetable: &Timetable, other: &Timetable, dialect: Dialect, from_ms: i64) -> Option<Warning> {
    const STEP_MS: i64 = 12 * HOUR_MS;
    const FINE_STEP_MS: i64 = HOUR_MS / 6;
    let mut ms = from_ms;
    for _ in 0..MAX_COMPARISONS {
        let next_ms = timetable.after(ms);
        let other_ms = other.after(ms);
        let fire_ms = next_ms.into_iter().chain(other_ms).min().filter(|ms| *ms < from_ms + MAX_COMPARED_MS)?;
        if next_ms != other_ms {
            let time = timetable.zone.format(fire_ms);
            return Some(match next_ms == Some(fire_ms) {
                true => Warning::OtherSkips { dialect, time },
                false => Warning::OtherFires { dialect, time },
            });
        }
        let is_near_change =
            timetable.zone.offset_s(ms - LONGEST_SHIFT_MS) != timetable.zone.offset_s(ms + STEP_MS + LONGEST_SHIFT_MS);
        ms = fire_ms.max(ms + if is_near_change { FINE_STEP_MS } else { STEP_MS });
    }
    None
}
