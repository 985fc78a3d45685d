//! The `aegis schedule` command: prints fire times, and edits the cron schedules in a file. It starts no stores.

pub(crate) mod file;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args as ClapArgs, Subcommand};
use domain::action::Action;
use domain::catalog::{Change, Dialect, Schedule};
use engine::{output, text};
use scenario::cron::timetable::{self, Timetable};
use scenario::cron::zone::Zone;
use scenario::cron::{self, crontab};
use serde_json::{Value, json};

use self::file::CatalogFile;
use super::command::{EXIT_MISMATCH, EXIT_OK, EXIT_USAGE, read_bytes};

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Print the next fire times of a cron expression.
    Next {
        /// The cron expression, in quotes: '30 2 * * mon-fri'.
        cron: String,
        /// The scheduler that the expression is written for. `default` is `cron`, with warnings where the others differ.
        #[arg(long, value_parser = dialect_parser(), ignore_case = true, default_value = "default")]
        dialect: Dialect,
        /// The time zone's IANA name, such as Europe/Berlin, or an offset, such as UTC+8.
        #[arg(long, value_name = "ZONE", allow_hyphen_values = true, default_value = "UTC")]
        time_zone: String,
        /// Start at this time, or at midnight of this date in the schedule's zone, such as 2027-03-27 (default: now).
        #[arg(long, value_name = "TIME")]
        from: Option<String>,
        /// How many fire times to print.
        #[arg(long, default_value_t = 5)]
        count: u16,
    },
    /// Print the schedules of a file.
    List {
        /// A catalog or scenario file.
        file: PathBuf,
    },
    /// Add a schedule. Creates the file if it is missing.
    Add(ScheduleSettings),
    /// Change settings of a schedule.
    Edit(ScheduleSettings),
    /// Stop a schedule's timer.
    Pause(ScheduleInFile),
    /// Start a paused schedule's timer again.
    Resume(ScheduleInFile),
    /// Remove a schedule.
    Delete(ScheduleInFile),
    /// Add the jobs of a crontab. Exits with 1 if some lines could not be imported.
    Import {
        /// The catalog or scenario file to extend or create.
        file: PathBuf,
        /// The crontab; `-` reads standard input.
        crontab: PathBuf,
        /// The time zone of lines without CRON_TZ.
        #[arg(long, value_name = "ZONE", allow_hyphen_values = true, default_value = "UTC")]
        time_zone: String,
    },
}

#[derive(Debug, ClapArgs)]
pub struct ScheduleInFile {
    /// A catalog or scenario file.
    file: PathBuf,
    /// The schedule's name.
    name: String,
}

#[derive(Debug, ClapArgs)]
pub struct ScheduleSettings {
    #[command(flatten)]
    target: ScheduleInFile,
    /// The cron expression, in quotes.
    #[arg(long, value_name = "EXPRESSION")]
    cron: Option<String>,
    /// The scheduler that the expression is written for. `default` is `cron`, with warnings where the others differ.
    #[arg(long, value_parser = dialect_parser(), ignore_case = true)]
    dialect: Option<Dialect>,
    /// The time zone's IANA name, such as Europe/Berlin, or an offset, such as UTC+8.
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true)]
    time_zone: Option<String>,
    /// How long the job works, in milliseconds. `default` uses the run's setting.
    #[arg(long, value_name = "MS")]
    work_ms: Option<String>,
    /// Which missed ticks to catch up on: `first`, `latest`, `all`, or `skip` (none).
    #[arg(long, value_name = "RULE")]
    misfire: Option<String>,
    /// A tick that is this many milliseconds late is never caught up on. `default` removes the limit.
    #[arg(long, value_name = "MS")]
    misfire_grace_ms: Option<String>,
}

fn dialect_parser() -> impl TypedValueParser<Value = Dialect> {
    let named = |name: String| Dialect::ALL.into_iter().find(|dialect| dialect.name().eq_ignore_ascii_case(&name));
    PossibleValuesParser::new(Dialect::ALL.map(Dialect::name)).map(move |name| named(name).unwrap_or_default())
}

pub fn main(command: Command) -> ExitCode {
    let status = match command {
        Command::Next { cron, dialect, time_zone, from, count } => {
            print_fire_times(&Schedule { dialect, time_zone, ..Schedule::new("", &cron) }, from.as_deref(), count)
        }
        Command::List { file } => CatalogFile::open(&file).map(|file| print_schedules(&file)),
        Command::Add(settings) => apply_change("add", &settings.target, settings.json()),
        Command::Edit(settings) => apply_change("edit", &settings.target, settings.json()),
        Command::Pause(target) => apply_change("pause", &target, json!({})),
        Command::Resume(target) => apply_change("resume", &target, json!({})),
        Command::Delete(target) => apply_change("delete", &target, json!({})),
        Command::Import { file, crontab, time_zone } => import(&file, &crontab, &time_zone),
    };
    ExitCode::from(status.inspect_err(|error| output::error(error)).unwrap_or(EXIT_USAGE))
}

impl ScheduleSettings {
    /// Converts the command-line options to the JSON fields of a `schedule` action.
    fn json(&self) -> Value {
        let number = |text: &String| text.parse::<i64>().map_or_else(|_| json!(text), Value::from);
        let all = [
            ("cron", json!(self.cron)),
            ("dialect", json!(self.dialect)),
            ("time_zone", json!(self.time_zone)),
            ("work_ms", json!(self.work_ms.as_ref().map(number))),
            ("misfire", json!(self.misfire)),
            ("misfire_grace_ms", json!(self.misfire_grace_ms.as_ref().map(number))),
        ];
        all.into_iter().filter(|(_, value)| !value.is_null()).collect()
    }
}

fn print_fire_times(schedule: &Schedule, from: Option<&str>, count: u16) -> Result<u8, String> {
    let timetable = Timetable::of(schedule).map_err(|error| error.to_string())?;
    let from_ms = match from {
        Some(from) => timetable.preview_start_ms(from).map_err(|error| format!("--from: {error}"))?,
        None => chrono::Utc::now().timestamp_millis(),
    };

    timetable.preview(from_ms, count.into()).iter().for_each(output::line);
    for warning in cron::warnings(schedule, from_ms) {
        output::error(format_args!("warning: {warning}"));
    }
    Ok(EXIT_OK)
}

fn print_schedules(file: &CatalogFile) -> u8 {
    let now_ms = chrono::Utc::now().timestamp_millis();
    let mut rows = vec![["name", "cron", "time zone", "work", "missed ticks", "next"].map(str::to_owned).to_vec()];
    for schedule in &file.schedules {
        let next = match Timetable::of(schedule) {
            _ if schedule.paused => "paused".to_owned(),
            Ok(timetable) => timetable.preview(now_ms, 1).pop().unwrap_or_else(|| "never".to_owned()),
            Err(_) => "follows every_s".to_owned(),
        };
        let work = schedule.work_ms.map_or("default".to_owned(), |ms| format!("{ms} ms"));
        let misfire = schedule.misfire_in_words();
        rows.push(vec![
            schedule.name.clone(),
            schedule.cron_in_words(),
            schedule.time_zone.clone(),
            work,
            misfire,
            next,
        ]);
    }
    output::line(output::table(&rows).trim_end());
    warn(&file.schedules, None);
    EXIT_OK
}

/// Prints the warnings about the fire times of `schedules` after `start_time`, or else after now.
pub(crate) fn warn(schedules: &[Schedule], start_time: Option<&str>) {
    let start_ms = start_time.and_then(|time| timetable::parse_time(time).ok());
    let from_ms = start_ms.unwrap_or_else(|| chrono::Utc::now().timestamp_millis());
    for schedule in schedules {
        for warning in cron::warnings(schedule, from_ms) {
            output::error(format_args!("warning: schedule {}: {warning}", schedule.name));
        }
    }
}

/// Parses the change as a `schedule` action, so that the command line accepts the same values as files and pages.
fn apply_change(verb: &str, target: &ScheduleInFile, mut settings: Value) -> Result<u8, String> {
    settings[verb] = json!(target.name);
    let action =
        scenario::action::read_json(&json!({ "schedule": settings })).map_err(|problem| problem.to_string())?;
    let mut file =
        if verb == "add" { CatalogFile::open_or_empty(&target.file)? } else { CatalogFile::open(&target.file)? };
    if let Action::Schedule(update) = action {
        file.save(&update.changes)?;
    }
    Ok(print_schedules(&file))
}

fn import(path: &Path, source: &Path, time_zone: &str) -> Result<u8, String> {
    Zone::parse(time_zone).map_err(|error| error.to_string())?;
    let mut file = CatalogFile::open_or_empty(path).map_err(|error| {
        format!("{error}\nCheck the order of the arguments: first the catalog file, then the crontab.")
    })?;
    let bytes = read_bytes(source, crontab::MAX_BYTES)?;
    let text = text::decode_lossy(&bytes);
    crontab::check_format(&text).map_err(|error| format!("{}: {error}", source.display()))?;
    let imported = crontab::read_new(&text, time_zone, &file.schedules, &mut file.hashes);
    for (line, reason) in &imported.skipped {
        output::error(format_args!("{}:{line}: not imported: {reason}", source.display()));
    }
    for (line, note) in &imported.notes {
        output::error(format_args!("{}:{line}: warning: {note}", source.display()));
    }
    if imported.schedules.is_empty() {
        return Err(format!("{} has no new job to import; a job looks like `0 6 * * * backup.sh`", source.display()));
    }
    file.save(&imported.schedules.iter().map(Change::adding).collect::<Vec<_>>())?;
    print_schedules(&file);
    Ok(if imported.skipped.is_empty() { EXIT_OK } else { EXIT_MISMATCH })
}
