//! Converts a crontab file into schedules. A line's command is used only to name the schedule and to recognise it in a
//! later import. Commands are never run, and never stored, because they often contain secrets.

use std::collections::BTreeMap;

use domain::catalog::{CatalogError, Dialect, Imported, MAX_SCHEDULES, Schedule};

use super::job_name::{self, SYSTEM_USERS, unquoted};
use super::line::CrontabLine;
use super::timetable::Timetable;
use super::words::{check_typing, is_field, is_interval_offset, zone_after_fields};
use super::zone::{self, Zone};

pub const MAX_BYTES: usize = 64 * 1024;
/// The import stops after this many skipped lines, because the file is probably not a crontab.
const MAX_SKIPPED_LINES: usize = 100;

const DEBIAN_NOTE: &str = "the cron of Debian and Ubuntu has no CRON_TZ, and runs every job in the machine's time zone. \
    The import follows CRON_TZ, as cronie does; if this file is from Debian or Ubuntu, remove the CRON_TZ lines and \
    import it with the machine's zone";

const NOT_A_JOB_MESSAGE: &str = "a job must begin with five time fields, as in `0 6 * * * backup.sh`, or with \
    a word such as @daily; if this line is a comment, put # in front";

/// The key of a `[[schedule]]` table that holds the hash of the imported command.
pub const HASH_KEY: &str = "command_hash";

/// The hash of each imported schedule's command, by the schedule's name.
pub type Hashes = BTreeMap<String, String>;

/// Another file may hold passwords, so this quotes none of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "this is not a crontab: line {line} does not begin with five time fields, as in `0 6 * * * backup.sh`, or with a \
     word such as @daily. Choose the output of `crontab -l`, or add each schedule by hand"
)]
pub struct NotACrontab {
    pub line: usize,
}

/// Refuses a file in which few lines are jobs, because each of the others would get a message of its own.
pub fn check_format(text: &str) -> Result<(), NotACrontab> {
    let mut job_count = 0;
    let mut other_lines = Vec::new();
    for (number, line) in numbered_lines(text) {
        match CrontabLine::of(line) {
            CrontabLine::Job => job_count += 1,
            CrontabLine::Other => other_lines.push(number),
            CrontabLine::Blank | CrontabLine::Variable { .. } => {}
        }
    }

    if other_lines.len() > 2 * job_count {
        return Err(NotACrontab { line: other_lines[0] });
    }
    Ok(())
}

fn numbered_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    (1..).zip(text.lines().flat_map(|line| line.split('\r')).map(str::trim))
}

/// Parses a crontab. Its lines use `time_zone` until `CRON_TZ` sets another zone. `existing` lists the schedules that
/// are already in the catalog.
pub fn read(text: &str, time_zone: &str, existing: &[Schedule]) -> Imported {
    read_new(text, time_zone, existing, &mut Hashes::new())
}

/// Like [`read`], but skips the jobs that `hashes` shows to be in the catalog, and adds the hashes of the others.
pub fn read_new(text: &str, time_zone: &str, existing: &[Schedule], hashes: &mut Hashes) -> Imported {
    if let Err(error) = check_format(text) {
        return Imported { schedules: Vec::new(), skipped: vec![(error.line, error.to_string())], notes: Vec::new() };
    }
    let mut reader = CrontabReader {
        time_zone,
        existing,
        hashes,
        unmatched: existing.iter().collect(),
        variables: BTreeMap::new(),
        schedules: Vec::new(),
        notes: Vec::new(),
    };
    let mut skipped = Vec::new();
    let mut notes = Vec::new();
    let mut debian_note = Some(DEBIAN_NOTE.to_owned());
    for (number, line) in numbered_lines(text) {
        if skipped.len() == MAX_SKIPPED_LINES {
            skipped.push((
                number,
                format!(
                    "the rest of the file was not read, because the limit of {MAX_SKIPPED_LINES} skipped lines was \
                       reached"
                ),
            ));
            break;
        }
        skipped.extend(reader.read_line(line).err().map(|reason| (number, reason)));
        let about_debian = debian_note.take_if(|_| reader.cron_tz().is_some());
        notes.extend(reader.notes.drain(..).chain(about_debian).map(|note| (number, note)));
    }
    Imported { schedules: reader.schedules, skipped, notes }
}

/// Whether `candidate` is `name`, with or without a suffix such as `-2`.
fn is_name_or_numbered(candidate: &str, name: &str) -> bool {
    let Some(suffix) = candidate.strip_prefix(name) else { return false };
    suffix.is_empty() || suffix.trim_end_matches(char::is_numeric) == "-"
}

/// How many words at the start of a job's line say when it fires. The rest is the command.
fn count_time_fields(words: &[&str]) -> Result<usize, String> {
    let fields = match words {
        [first, _, offset, ..] if first.eq_ignore_ascii_case("@every") && is_interval_offset(offset) => 3,
        [first, _, ..] if first.eq_ignore_ascii_case("@every") => 2,
        [first, ..] if first.starts_with('@') => 1,
        // A space after a comma, as in `1, 2`, splits one field into two. Pass the extra word to the cron parser
        // too, so that it can report this mistake.
        [_, _, _, _, _, _, ..] if words[..5].iter().any(|word| word.ends_with(',')) => 6,
        [_, _, _, _, _, sixth, ..] if is_field(sixth) => {
            return Err(
                "this line has six time fields, but a crontab has five; add the schedule by hand, with the dialect \
                     of its scheduler"
                    .to_owned(),
            );
        }
        _ => words.len().min(5),
    };
    // With too few fields, an error would quote the start of the command.
    if words[..fields]
        .iter()
        .skip(1)
        .any(|word| word.contains(['=', '@', '$']) || word.contains("://") || word.starts_with('/'))
    {
        return Err(NOT_A_JOB_MESSAGE.to_owned());
    }
    Ok(fields)
}

struct CrontabReader<'a> {
    time_zone: &'a str,
    existing: &'a [Schedule],
    hashes: &'a mut Hashes,
    /// The existing schedules that no line has been recognised as.
    unmatched: Vec<&'a Schedule>,
    variables: BTreeMap<String, String>,
    schedules: Vec<Schedule>,
    /// Warnings about the line that was just imported.
    notes: Vec<String>,
}

impl CrontabReader<'_> {
    fn read_line(&mut self, line: &str) -> Result<(), String> {
        match CrontabLine::of(line) {
            CrontabLine::Blank => Ok(()),
            CrontabLine::Variable { name, value } => self.read_variable(name, unquoted(value)),
            // The error for a mistyped word such as `@dayly` quotes only that word.
            CrontabLine::Other if !line.starts_with('@') => Err(NOT_A_JOB_MESSAGE.to_owned()),
            CrontabLine::Job | CrontabLine::Other => self.read_job(&line.split_whitespace().collect::<Vec<_>>()),
        }
    }

    fn read_variable(&mut self, name: &str, value: &str) -> Result<(), String> {
        if name == "CRON_TZ" && value.split_whitespace().skip(1).any(|word| word.starts_with('@') || is_field(word)) {
            return Err("in a crontab, CRON_TZ needs a line of its own; move the job to the next line".to_owned());
        }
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

    fn cron_tz(&self) -> Option<&str> {
        self.variables.get("CRON_TZ").map(String::as_str).filter(|zone| !zone.is_empty())
    }

    fn read_job(&mut self, words: &[&str]) -> Result<(), String> {
        if let Some(zone) = zone_after_fields(words).filter(|word| !zone::is_variable(word)) {
            return Err(format!(
                "`{zone}` looks like a time zone, but cron would take it for the command; name the zone with CRON_TZ= \
                 on a line of its own above the job"
            ));
        }
        let field_count = count_time_fields(words)?;
        let cron = words[..field_count].join(" ");
        let command = &words[field_count..];

        let zone = match self.cron_tz() {
            Some(name) => Zone::of_cron_tz(name).map_err(|error| format!("CRON_TZ above this line: {error}"))?,
            None => Zone::parse(self.time_zone).map_err(|error| error.to_string())?,
        };
        let zone = zone.to_string();
        // Cron would take the rest of a list with spaces for the next field.
        check_typing(&words[..field_count]).map_err(|error| error.to_string())?;
        Timetable::in_dialect(&cron, &zone, Dialect::Cron).map_err(|error| error.to_string())?;
        let command = command.split(|word| word.starts_with('#')).next().unwrap_or_default();
        if command.iter().all(|word| SYSTEM_USERS.contains(word)) {
            return Err("this line has no command to name the schedule after; add one, such as backup.sh".to_owned());
        }
        let name = job_name::from_command(command, &self.variables);
        let hash = self.command_hash(command);
        let has_same_times = |old: &Schedule| old.cron == cron && old.time_zone == zone;
        let looks_alike = |old: &Schedule| is_name_or_numbered(&old.name, &name) && has_same_times(old);
        // The name does not count, because the user may have chosen another one.
        let is_same_job = |old: &&Schedule| has_same_times(old) && self.hashes.get(&old.name) == Some(&hash);
        if let Some(at) = self.unmatched.iter().position(is_same_job) {
            return Err(format!("this job already exists as the schedule {}", self.unmatched.remove(at).name));
        }
        if self.existing.len() + self.schedules.len() >= MAX_SCHEDULES {
            return Err(CatalogError::TooMany.to_string());
        }
        let new_name = self.unused_name(&name);
        self.notes.extend(self.unmatched.iter().find(|old| looks_alike(old)).map(|old| {
            format!(
                "imported as {new_name}, with the same program and times as the schedule {}; if both are the same \
                 job, delete one",
                old.name
            )
        }));
        if command.iter().any(|word| zone::is_variable(word)) {
            self.notes.push(format!(
                "the time zone in this line only affects the command, so {new_name} fires in {zone}; to change that, \
                 put CRON_TZ= on a line of its own above the job"
            ));
        }
        self.schedules.push(Schedule { time_zone: zone, ..Schedule::new(&new_name, &cron) });
        self.hashes.insert(new_name, hash);
        Ok(())
    }

    /// Hashes a command and the variables that it uses, with FNV-1a. Only 16 bits are kept, which is too few to
    /// recover a secret from.
    fn command_hash(&self, command: &[&str]) -> String {
        let command = command.join(" ");
        let is_used = |name: &str| command.contains(&format!("${name}")) || command.contains(&format!("${{{name}"));
        let values = self.variables.iter().filter(|(name, _)| is_used(name)).map(|(_, value)| value);
        let bytes = std::iter::once(&command).chain(values).flat_map(|text| text.bytes().chain([0]));
        let hash = bytes.fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
        format!("{:04x}", (hash >> 16) ^ (hash & 0xffff))
    }

    fn unused_name(&self, name: &str) -> String {
        let is_used = |name: &str| self.existing.iter().chain(&self.schedules).any(|other| other.name == name);
        let numbered = (2..=MAX_SCHEDULES).map(|number| format!("{name}-{number}"));
        std::iter::once(name.to_owned()).chain(numbered).find(|name| !is_used(name)).unwrap_or_default()
    }
}
