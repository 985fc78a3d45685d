//! Converts values between a homework test case and Postgres: parameters, time zones, replies and error positions.

use chrono::{DateTime, Datelike, Utc};
use course::homework::reason::truncated;
use course::homework::test_case::Arg;
use domain::event::{Param, Reply};

use super::sandbox::wire::{BIGINT_OID, PostgresResponse, TEXT_OID, TIMESTAMPTZ_OID, TypedParam};

/// Converts an argument to a typed Postgres parameter. `now_us` is the wall clock in microseconds since the Unix epoch.
pub(super) fn typed_param(arg: &Arg, now_us: i64) -> TypedParam {
    match arg {
        Arg::Text(text) => TypedParam { oid: TEXT_OID, text: text.clone() },
        Arg::Bytes(bytes) => TypedParam { oid: TEXT_OID, text: String::from_utf8_lossy(bytes).into_owned() },
        Arg::Int(number) => TypedParam { oid: BIGINT_OID, text: number.to_string() },
        Arg::Clock(ahead_ms) => {
            let at = DateTime::from_timestamp_micros(now_us + ahead_ms * 1000).unwrap_or_default();
            TypedParam { oid: TIMESTAMPTZ_OID, text: at.format("%Y-%m-%d %H:%M:%S%.6f+00").to_string() }
        }
    }
}

/// The value for Postgres' setting `TimeZone`.
///
/// `summer time ends in 20 min` (or `in -20 min`) is translated into a POSIX time zone whose clocks go back one hour at
/// that time. Any other name is returned unchanged.
pub(super) fn time_zone(name: &str) -> String {
    let parsed_minutes =
        name.strip_prefix("summer time ends in ").and_then(|rest| rest.strip_suffix(" min")?.parse::<i32>().ok());
    let Some(minutes_until_end) = parsed_minutes else { return name.to_owned() };
    // A POSIX time zone specifies the end of daylight saving time in local time. This zone is one hour ahead of UTC
    // during daylight saving time, so add 60 minutes.
    let end = Utc::now() + chrono::Duration::minutes(i64::from(minutes_until_end) + 60);
    let begin = end - chrono::Duration::days(90);
    // The POSIX date format `Jn` is the day of the year, not counting February 29.
    let julian_day = |at: DateTime<Utc>| {
        let is_after_leap_day = at.date_naive().leap_year() && at.ordinal() > 59;
        at.ordinal() - u32::from(is_after_leap_day)
    };
    format!("AAA0BBB,J{}/0,J{}/{}", julian_day(begin), julian_day(end), end.format("%H:%M:%S"))
}

/// Converts a response to the form that the event log stores, with only the first row.
pub(super) fn logged_reply(response: &PostgresResponse) -> Reply {
    match response {
        PostgresResponse::Rows { rows, tag, .. } => {
            let count = tag.rsplit(' ').next().and_then(|count| count.parse().ok()).unwrap_or(0);
            let value =
                |value: &Option<String>| value.as_deref().map_or(Param::Null, |text| Param::Text(truncated(text)));
            let row = rows.first().map(|row| row.iter().map(value).collect()).unwrap_or_default();
            Reply::Rows { affected: count, row }
        }
        PostgresResponse::Error(error) => {
            Reply::Refused { code: error.code.clone(), message: truncated(&error.message) }
        }
        PostgresResponse::Copy | PostgresResponse::TooLong | PostgresResponse::Closed => Reply::Unknown,
    }
}

/// Converts a character position in `text` to a line and column. All three are 1-based.
pub(super) fn line_and_column(text: &str, position: usize) -> (u32, u32) {
    let before: String = text.chars().take(position.saturating_sub(1)).collect();
    let line = before.matches('\n').count() + 1;
    let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
    (line as u32, column as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_is_converted_to_line_and_column() {
        assert_eq!(line_and_column("select\n  x", 1), (1, 1));
        assert_eq!(line_and_column("select\n  x", 10), (2, 3));
        assert_eq!(line_and_column("ä\nb", 3), (2, 1));
    }
}
