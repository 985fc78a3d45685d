//! Explains which mistake made a submission fail a check, so that the learner sees the cause and not only a symptom.

use super::conditions::Condition;

/// What a judge can find wrong. Each exercise has an enum of these.
pub trait Explain: std::fmt::Debug + Send + Sync {
    /// `answer` is the learner's code. It may sharpen an explanation, but it never decides a verdict.
    fn reason(&self, condition: Condition, answer: &str) -> Reason;
}

/// Why a rule was broken: a stable key, which is stored with results, and an explanation for the learner.
pub type Reason = (&'static str, &'static str);

/// The explanation of a wrong time, if the statement seems to drop the time zone and the test case varies it.
pub fn dropped_zone(condition: Condition, sql: &str) -> Option<&'static str> {
    if !uses(sql, &["timestamp", "localtimestamp", "zone", "timezone", "to_char", "date", "time"]) {
        return None;
    }
    match condition {
        Condition::TimeZones => Some(
            "Your statement drops the time zone, and Postgres reads such a timestamp in the session's own zone. In New \
             York or Tokyo, it is then hours off. Compare and store times as `timestamptz`, without converting them.",
        ),
        Condition::EndOfSummerTime => Some(
            "When daylight saving time ends, one hour of local time happens twice. A timestamp without time zone is \
             ambiguous during that hour.",
        ),
        _ => None,
    }
}

pub const ROUNDED_TIME: Reason = (
    "rounded time",
    "Your answer is off by a fraction of a second. Use the milliseconds as they are, without rounding them or adding \
     a margin. Rounded to whole seconds, for example, 1900 ms becomes 1 s or 2 s.",
);

/// A time that is off by this much is wrong for another reason than rounding.
pub const BEYOND_ROUNDING_MS: i64 = 1000;

/// Whether `sql` contains one of `names`, ignoring comments and string literals. A name is a lower-case word, or a
/// parameter such as `$5`.
pub fn uses(sql: &str, names: &[&str]) -> bool {
    let code = without_comments_and_quotes(sql).to_lowercase();
    code.split(|c: char| !(c.is_alphanumeric() || matches!(c, '_' | '$'))).any(|word| names.contains(&word))
}

/// Replaces each comment and each quoted text by a blank.
pub(super) fn without_comments_and_quotes(sql: &str) -> String {
    let (mut code, mut rest) = (String::new(), sql);
    while let Some(at) = rest.find(['\'', '-', '/']) {
        code.push_str(&rest[..at]);
        rest = &rest[at..];
        let (begin, end) = match rest {
            _ if rest.starts_with('\'') => ("'", "'"),
            _ if rest.starts_with("--") => ("--", "\n"),
            _ if rest.starts_with("/*") => ("/*", "*/"),
            _ => {
                code.push_str(&rest[..1]);
                rest = &rest[1..];
                continue;
            }
        };
        let inner = &rest[begin.len()..];
        rest = inner.find(end).map_or("", |at| &inner[at + end.len()..]);
        code.push(' ');
    }
    code + rest
}

/// A rule of the exercise that the submission broke.
#[derive(Debug)]
pub struct Violation {
    pub rule: Box<dyn Explain>,
    pub expected: String,
    pub observed: String,
}

impl Violation {
    pub fn new(rule: impl Explain + 'static, expected: impl Into<String>, observed: impl Into<String>) -> Violation {
        Violation { rule: Box::new(rule), expected: expected.into(), observed: observed.into() }
    }
}

/// The maximum length of a logged value, in characters. Longer values are truncated.
const MAX_CHARS: usize = 4096;

/// Truncates `text` to `MAX_CHARS` characters for the event log.
pub fn truncated(text: &str) -> String {
    match text.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_in_comments_and_quotes_are_ignored() {
        assert!(uses("select NOW()", &["now"]));
        assert!(uses("select 'a', $5 - interval '1 ms'", &["$5"]));
        for sql in ["select 1 -- now()\n", "select 'it''s now()'", "/* now() */ select 1", "select know(), now_ms, 3/2"]
        {
            assert!(!uses(sql, &["now"]), "{sql}");
        }
        assert!(uses("select 1 /* not closed", &["select"]));
        assert!(!uses("select $50", &["$5"]));
    }
}
