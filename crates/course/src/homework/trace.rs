//! Makes the steps of a SQL test case readable. Each of the grader's own statements ends with a comment that says what
//! it does, and a trace shows that note in its place.

use chrono::DateTime;

const NOTE_SEPARATOR: &str = " -- ";

/// The note continues a sentence that begins with who acts, such as "adds tick 1".
pub fn with_note(sql: &str, note: &str) -> String {
    format!("{sql}{NOTE_SEPARATOR}{note}")
}

pub fn note(sql: &str) -> Option<&str> {
    sql.split_once(NOTE_SEPARATOR).map(|(_, note)| note)
}

pub fn without_note(sql: &str) -> &str {
    sql.split_once(NOTE_SEPARATOR).map_or(sql, |(statement, _)| statement)
}

/// A timestamp as its distance from `now_ms`, such as "in 30 s". `None` if the value is no timestamp.
pub fn relative_time(value: &str, now_ms: i64) -> Option<String> {
    let ahead_ms = DateTime::parse_from_rfc3339(value).ok()?.timestamp_millis().saturating_sub(now_ms);
    let span = film::span(ahead_ms.unsigned_abs());
    Some(if ahead_ms > 0 { format!("in {span}") } else { format!("{span} ago") })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::homework::SQL_EXERCISES;
    use crate::homework::test_case::CaseStep;

    #[test]
    fn every_statement_of_the_grader_has_a_note() {
        for step in SQL_EXERCISES.iter().flat_map(|task| (task.test_cases)()).flat_map(|case| case.steps) {
            if let CaseStep::Sql(sql) | CaseStep::SendGraderSql(_, sql) = step {
                assert!(note(&sql).is_some(), "{sql}");
            }
        }
    }

    #[test]
    fn a_time_is_shown_relative_to_now() {
        let time = "1970-01-01T01:00:30.000123+01:00";
        assert_eq!(relative_time(time, 0).unwrap(), "in 30 s");
        assert_eq!(relative_time(time, 30_005).unwrap(), "5 ms ago");
        assert_eq!(relative_time(time, 130_000).unwrap(), "100 s ago");
        assert_eq!(relative_time("settle", 0), None);
    }
}
