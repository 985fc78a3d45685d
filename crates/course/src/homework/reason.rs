//! Explains which mistake made a submission fail a check, so that the learner sees the cause and not only a symptom.

/// An exercise rule that the learner's submission broke.
#[derive(Clone, Copy, Debug)]
pub struct BrokenRule<'a> {
    /// The name of the test case that exposed the violation.
    pub schedule: &'a str,
    /// Identifies the broken rule, such as `freed` for releasing another replica's lock. Each exercise has its own
    /// rules.
    pub rule: &'static str,
    /// The learner's submitted code.
    pub answer: &'a str,
}

impl BrokenRule<'_> {
    /// The test case's name up to the dash, such as `5` for `5-2`. All variants of a test case share this prefix.
    pub fn kind(&self) -> &str {
        self.schedule.split('-').next().unwrap_or(self.schedule)
    }
}

/// Why a rule was broken: a stable key, which is stored with results, and an explanation for the learner.
pub type Reason = (&'static str, &'static str);

/// SQL words that suggest that a statement uses timestamps without a time zone.
pub const WITHOUT_ZONE: &[&str] = &["timestamp", "localtimestamp", "zone", "to_char", "date", "time"];

/// Whether `sql` contains one of `names`, ignoring comments and string literals. A name is a lower-case word, or a
/// parameter such as `$5`.
pub fn uses(sql: &str, names: &[&str]) -> bool {
    let code = without_comments_and_quotes(sql).to_lowercase();
    code.split(|c: char| !(c.is_alphanumeric() || matches!(c, '_' | '$'))).any(|word| names.contains(&word))
}

/// Replaces each comment and each quoted text by a blank.
fn without_comments_and_quotes(sql: &str) -> String {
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
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The id of the broken rule. Together with the test schedule's name, it selects the explanation that the learner
    /// sees.
    pub rule: &'static str,
    pub expected: String,
    pub observed: String,
}

impl Violation {
    pub fn new(rule: &'static str, expected: impl Into<String>, observed: impl Into<String>) -> Violation {
        Violation { rule, expected: expected.into(), observed: observed.into() }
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
