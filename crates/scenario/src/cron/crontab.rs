//! Converts a crontab file into schedules. A line's command is used only to name the schedule. Commands are never run,
//! and never stored, because they often contain secrets.

use std::collections::BTreeMap;

use locks::catalog::{CatalogError, Imported, MAX_NAME, MAX_SCHEDULES, Schedule};

use super::expression::is_field;
use super::timetable::{self, Timetable};

pub const MAX_BYTES: usize = 64 * 1024;
/// The import stops after this many skipped lines, because the file is probably not a crontab.
const MAX_SKIPPED: usize = 100;

/// Common names in the user column of a system crontab.
const USERS: [&str; 4] = ["root", "www-data", "postgres", "nobody"];

/// Words to skip when a job is named after its command: shells, interpreters and wrappers.
const WRAPPERS: [&str; 27] = [
    "sudo",
    "env",
    "nice",
    "ionice",
    "timeout",
    "flock",
    "chronic",
    "exec",
    "sh",
    "bash",
    "python",
    "python3",
    "php",
    "perl",
    "ruby",
    "node",
    "java",
    "bundle",
    "manage.py",
    "artisan",
    "console",
    "rake",
    "rails",
    "runner",
    "npm",
    "yarn",
    "run",
];

/// Parses a crontab. Its lines use `time_zone` until `CRON_TZ` sets another zone. `existing` lists the schedules that
/// are already in the catalog.
pub fn read(text: &str, time_zone: &str, existing: &[Schedule]) -> Imported {
    let mut reader = Reader { time_zone, existing, variables: BTreeMap::new(), schedules: Vec::new() };
    let mut skipped = Vec::new();
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    for (number, line) in (1..).zip(text.split(['\n', '\r'])) {
        if skipped.len() == MAX_SKIPPED {
            skipped.push((
                number,
                format!(
                    "the rest of the file was not read, because the limit of {MAX_SKIPPED} skipped lines was reached"
                ),
            ));
            break;
        }
        skipped.extend(reader.line(line.trim()).err().map(|reason| (number, reason)));
    }
    Imported { schedules: reader.schedules, skipped }
}

struct Reader<'a> {
    time_zone: &'a str,
    existing: &'a [Schedule],
    variables: BTreeMap<String, String>,
    schedules: Vec<Schedule>,
}

impl Reader<'_> {
    fn line(&mut self, line: &str) -> Result<(), String> {
        let is_variable = |name: &str| name.trim().chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        match line.split_once('=') {
            _ if line.is_empty() || line.starts_with('#') => Ok(()),
            _ if line.eq_ignore_ascii_case("[[schedule]]") => {
                Err("this file is a catalog, not a crontab; choose the output of `crontab -l`".to_owned())
            }
            Some((name, value)) if is_variable(name) => self.variable(name.trim(), unquoted(value.trim())),
            _ => self.job(&line.split_whitespace().collect::<Vec<_>>()),
        }
    }

    fn variable(&mut self, name: &str, value: &str) -> Result<(), String> {
        self.variables.insert(name.to_owned(), value.to_owned());
        match name {
            "TZ" => Err("TZ only affects the commands; use CRON_TZ to set the time zone of the fire times".to_owned()),
            "RANDOM_DELAY" => Err("RANDOM_DELAY is not supported, so the schedules fire without a delay".to_owned()),
            _ if name != "CRON_TZ" && name.eq_ignore_ascii_case("CRON_TZ") => {
                Err(format!("cron ignores {name}; write CRON_TZ in capitals"))
            }
            _ => Ok(()),
        }
    }

    fn job(&mut self, words: &[&str]) -> Result<(), String> {
        let fields = match words {
            [first, _, ..] if first.eq_ignore_ascii_case("@every") => 2,
            [first, ..] if first.starts_with('@') => 1,
            // A space after a comma, as in `1, 2`, splits one field into two. Pass the extra word to the cron parser
            // too, so that it can report this mistake.
            [_, _, _, _, _, _, ..] if words[..5].iter().any(|word| word.ends_with(',')) => 6,
            [_, _, _, _, _, sixth, ..] if is_field(sixth) => {
                return Err(
                    "this line has six time fields, but a crontab has five; add the schedule by hand".to_owned()
                );
            }
            _ => words.len().min(5),
        };
        let (cron, command) = (words[..fields].join(" "), &words[fields..]);

        let zone = self.variables.get("CRON_TZ").filter(|zone| !zone.is_empty()).map_or(self.time_zone, String::as_str);
        let zone = timetable::zone(zone).map_err(|error| format!("CRON_TZ above this line: {error}"))?.name();
        Timetable::new(&cron, zone).map_err(|error| error.to_string())?;
        let command = command.split(|word| word.starts_with('#')).next().unwrap_or_default();
        if command.iter().all(|word| USERS.contains(word)) {
            return Err("this line has no command to name the schedule after; add one, such as backup.sh".to_owned());
        }
        let name = self.job_name(command);
        let is_same_job = |old: &&Schedule| {
            let has_name = old
                .name
                .strip_prefix(&name)
                .is_some_and(|suffix| matches!(suffix.trim_end_matches(char::is_numeric), "-") || suffix.is_empty());
            has_name && old.cron == cron && old.time_zone == zone
        };
        if let Some(old) = self.existing.iter().find(is_same_job) {
            return Err(format!("this job already exists as the schedule {}", old.name));
        }
        if self.existing.len() + self.schedules.len() >= MAX_SCHEDULES {
            return Err(CatalogError::TooMany.to_string());
        }
        let name = self.unused_name(&name);
        self.schedules.push(Schedule { time_zone: zone.to_owned(), ..Schedule::new(&name, &cron) });
        Ok(())
    }

    /// Derives a name from the first program that does real work: `cd /srv && python3 send_mail.py` gives `send-mail`.
    fn job_name(&self, command: &[&str]) -> String {
        let command = command.join(" ");
        let programs = command.split(['&', '|', ';']).filter_map(|part| {
            let files = part.split_whitespace().filter(|word| !word.contains('=')).map(|word| self.file_name(word));
            let mut files = files.filter(|file| file.starts_with(|c: char| c.is_ascii_alphabetic() || c == '['));
            files.find(|file| !USERS.contains(file) && !WRAPPERS.contains(file) && !file.ends_with(".lock"))
        });
        let program = { programs }.find(|program| !["cd", "test", "[", "sleep", "source"].contains(program));
        let stem = program.and_then(|program| program.split('.').next()).unwrap_or_default().to_ascii_lowercase();
        let words: Vec<&str> =
            stem.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
        // Leave room for a suffix such as `-12`, which makes a duplicate name unique.
        if words.is_empty() { "job".to_owned() } else { words.join("-").chars().take(MAX_NAME - 3).collect() }
    }

    /// The last part of a path, after expanding a variable such as `$BACKUP`.
    fn file_name<'a>(&'a self, word: &'a str) -> &'a str {
        let word = unquoted(word);
        let value = word.strip_prefix('$').and_then(|name| self.variables.get(name.trim_matches(['{', '}'])));
        let path = value.and_then(|value| value.split_whitespace().next()).unwrap_or(word);
        path.rsplit('/').next().unwrap_or(path)
    }

    fn unused_name(&self, name: &str) -> String {
        let is_used = |name: &str| self.existing.iter().chain(&self.schedules).any(|other| other.name == name);
        let numbered = (2..=MAX_SCHEDULES).map(|number| format!("{name}-{number}"));
        std::iter::once(name.to_owned()).chain(numbered).find(|name| !is_used(name)).unwrap_or_default()
    }
}

fn unquoted(text: &str) -> &str {
    text.trim_matches(['"', '\'', '“', '”', '‘', '’'])
}
