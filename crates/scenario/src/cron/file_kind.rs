//! Tells a crontab from other files in which people keep schedules. Those may hold passwords, so a refusal names the
//! kind of file, and quotes none of it.

use super::InvalidSchedule;
use super::foreign::{ForeignSyntax, is_kubernetes};
use super::words::{is_field, nickname};

const WHERE_TO_ADD: &str = "into the form for a new schedule, or into `aegis schedule add FILE NAME --cron '...'`";

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OtherFile {
    #[error("{}", InvalidSchedule::Foreign(*.0))]
    Foreign(ForeignSyntax),
    #[error("this file is a catalog, not a crontab; choose the output of `crontab -l`")]
    Catalog,
    #[error("this is a GitHub Actions workflow, not a crontab; copy the value of each `cron:` {WHERE_TO_ADD}")]
    Workflow,
    #[error(
        "this is Spring source code, not a crontab; copy each expression {WHERE_TO_ADD}, with the dialect `spring`"
    )]
    SpringCode,
    #[error(
        "this is a Spring configuration, not a crontab; copy each expression {WHERE_TO_ADD}, with the dialect `spring`"
    )]
    SpringSettings,
    #[error("this looks like {0}, not a crontab; copy each cron expression {WHERE_TO_ADD}")]
    Named(&'static str),
    #[error(
        "this is not a crontab, or none of its jobs begins with five time fields, as in `0 6 * * * backup.sh`, or with a \
         word such as @daily; choose the output of `crontab -l`"
    )]
    Unknown,
}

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

/// Says what kind of file `text` is, or `None` if it is a crontab. Another file may have a few lines that look like
/// jobs, as in a comment.
pub(super) fn detect_other_file(text: &str) -> Option<OtherFile> {
    if is_kubernetes(text) {
        return Some(OtherFile::Foreign(ForeignSyntax::Kubernetes));
    }
    let lines = text.trim_start_matches('\u{feff}').split(['\n', '\r']).map(str::trim);
    let (jobs, non_job_lines): (Vec<&str>, Vec<&str>) = lines
        .filter(|line| CrontabLine::of(line) != CrontabLine::Blank)
        .partition(|line| CrontabLine::of(line) == CrontabLine::Job);
    let unrecognised_count = non_job_lines.iter().filter(|line| CrontabLine::of(line) == CrontabLine::Other).count();
    if !jobs.is_empty() {
        return guess_from_lines(&non_job_lines).filter(|_| unrecognised_count > 2 * jobs.len());
    }
    match guess_from_lines(&non_job_lines) {
        Some(kind) => Some(kind),
        None if unrecognised_count > 0 && text.starts_with("#!") => Some(OtherFile::Named("a script")),
        None if unrecognised_count > 0 => Some(OtherFile::Unknown),
        None if non_job_lines.is_empty() || non_job_lines.iter().any(|line| line.starts_with("CRON_TZ")) => None,
        None => Some(OtherFile::Named("a list of variables without any job")),
    }
}

fn guess_from_lines(lines: &[&str]) -> Option<OtherFile> {
    let any_line_starts_with =
        |starts: &[&str]| lines.iter().any(|line| starts.iter().any(|start| line.starts_with(start)));
    let most_lines_have_key = |separator: char| {
        let is_key = |key: &str| key.trim_matches(['-', ' ']).chars().all(|c| c.is_alphanumeric() || "._-".contains(c));
        let entries = lines.iter().filter(|line| line.split_once(separator).is_some_and(|(key, _)| is_key(key)));
        2 * entries.count() >= lines.len()
    };
    let first = lines.first()?;
    Some(if lines.iter().any(|line| line.eq_ignore_ascii_case("[[schedule]]")) {
        OtherFile::Catalog
    } else if any_line_starts_with(&["OnCalendar", "[Timer]"]) {
        OtherFile::Foreign(ForeignSyntax::Systemd)
    } else if any_line_starts_with(&["@Scheduled", "import org.springframework"]) {
        OtherFile::SpringCode
    } else if any_line_starts_with(&["spring.", "spring:"]) {
        OtherFile::SpringSettings
    } else if any_line_starts_with(&["runs-on:"])
        || (any_line_starts_with(&["on:"]) && any_line_starts_with(&["jobs:", "- cron:"]))
    {
        OtherFile::Workflow
    } else if any_line_starts_with(&["pipeline {"]) {
        OtherFile::Named("a Jenkinsfile")
    } else if any_line_starts_with(&[
        "import ", "from ", "package ", "using ", "const ", "class ", "public ", "def ", "<?php",
    ]) {
        OtherFile::Named("source code")
    } else if first.starts_with('<') {
        OtherFile::Named("an XML file")
    } else if first.starts_with('{') || first.starts_with("[{") || *first == "[" {
        OtherFile::Named("a JSON file")
    } else if first.starts_with("FROM ") {
        OtherFile::Named("a Dockerfile")
    } else if most_lines_have_key(':') && lines.iter().any(|line| line.contains(": ")) {
        OtherFile::Named("a YAML file")
    } else if most_lines_have_key('=')
        && lines.iter().any(|line| CrontabLine::of(line) == CrontabLine::Other && line.contains(['=', '[']))
    {
        OtherFile::Named("a file of settings")
    } else {
        return None;
    })
}
