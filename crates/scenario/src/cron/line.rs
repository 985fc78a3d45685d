//! Tells the jobs of a crontab from its other lines.

use super::words::{is_field, nickname};

/// What a line of a crontab is meant to be, whether or not it is valid.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CrontabLine<'a> {
    Blank,
    Variable { name: &'a str, value: &'a str },
    Job,
    Other,
}

impl CrontabLine<'_> {
    pub(super) fn of(line: &str) -> CrontabLine<'_> {
        let is_name = |name: &str| name.trim().chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        match line.split_once('=') {
            _ if line.is_empty() || line.starts_with('#') => CrontabLine::Blank,
            Some((name, value)) if is_name(name) => CrontabLine::Variable { name: name.trim(), value: value.trim() },
            _ if is_job(line) => CrontabLine::Job,
            _ => CrontabLine::Other,
        }
    }
}

fn is_job(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().take(5).collect();
    let is_numeric = |word: &&str| {
        let is_short = word.split(|c: char| !c.is_ascii_digit()).all(|number| number.len() <= 4);
        is_short && word.chars().all(|c| c.is_ascii_digit() || "*?,-/~#()HLW–—−“”‘’\"'".contains(c))
    };
    match words[..] {
        [first, ..] if first.starts_with('@') => {
            nickname(first).is_some() || ["@every", "@reboot"].iter().any(|name| name.eq_ignore_ascii_case(first))
        }
        // A list in YAML begins with a hyphen.
        [] | ["-", ..] => false,
        [first, ..] => {
            let stars = words.iter().filter(|word| word.starts_with('*')).count();
            let has_mistyped_minute = first.len() <= 5 && !first.contains('=') && !first.ends_with(':') && stars >= 3;
            let has_numbers = is_numeric(&first) && words.iter().filter(|word| is_numeric(word)).count() >= 3;
            has_mistyped_minute || (has_numbers && (stars > 0 || words.get(4).is_some_and(|word| is_field(word))))
        }
    }
}
