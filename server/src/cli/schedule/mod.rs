//! The `aegis schedule` command: prints fire times, and edits the cron schedules in a file. It starts no stores.

pub(crate) mod file;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{Args as ClapArgs, Subcommand};
use engine::output;
use locks::action::Action;
use locks::catalog::Change;
use scenario::cron::crontab;
use scenario::cron::timetable::{self, Timetable};
use serde_json::{Value, json};

use self::file::CatalogFile;
use super::command::{EXIT_MISMATCH, EXIT_OK, EXIT_USAGE, read_text};

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Print the next fire times of a cron expression.
    Next {
        /// The cron expression, in quotes: '30 2 * * mon-fri'.
        cron: String,
        /// The time zone's IANA name, such as Europe/Berlin.
        #[arg(long, value_name = "ZONE", default_value = "UTC")]
        time_zone: String,
        /// Start at this date or time, such as 2027-03-27 (default: now).
        #[arg(long, value_name = "TIME", value_parser = timetable::parse_time)]
        from: Option<i64>,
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
    Add(Settings),
    /// Change settings of a schedule.
    Edit(Settings),
    /// Stop a schedule's timer.
    Pause(Target),
    /// Start a paused schedule's timer again.
    Resume(Target),
    /// Remove a schedule.
    Delete(Target),
    /// Add the jobs of a crontab. Exits with 1 if some lines could not be imported.
    Import {
        /// The catalog or scenario file to extend or create.
        file: PathBuf,
        /// The crontab; `-` reads standard input.
        crontab: PathBuf,
        /// The time zone of lines without CRON_TZ.
        #[arg(long, value_name = "ZONE", default_value = "UTC")]
        time_zone: String,
    },
}

#[derive(Debug, ClapArgs)]
pub struct Target {
    /// A catalog or scenario file.
    file: PathBuf,
    /// The schedule's name.
    name: String,
}

#[derive(Debug, ClapArgs)]
pub struct Settings {
    #[command(flatten)]
    target: Target,
    /// The cron expression, in quotes.
    #[arg(long, value_name = "EXPRESSION")]
    cron: Option<String>,
    /// The time zone's IANA name, such as Europe/Berlin.
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// How long the job works, in milliseconds. `default` uses the run's setting.
    #[arg(long, value_name = "MS")]
    work_ms: Option<String>,
    /// Which missed firings to catch up on: `first`, `all`, or `skip` (none).
    #[arg(long, value_name = "RULE")]
    misfire: Option<String>,
}

pub fn main(command: Command) -> ExitCode {
    let status = match command {
        Command::Next { cron, time_zone, from, count } => next(&cron, &time_zone, from, count),
        Command::List { file } => CatalogFile::open(&file).map(|file| list(&file)),
        Command::Add(settings) => change("add", &settings.target, settings.json()),
        Command::Edit(settings) => change("edit", &settings.target, settings.json()),
        Command::Pause(target) => change("pause", &target, json!({})),
        Command::Resume(target) => change("resume", &target, json!({})),
        Command::Delete(target) => change("delete", &target, json!({})),
        Command::Import { file, crontab, time_zone } => import(&file, &crontab, &time_zone),
    };
    ExitCode::from(status.inspect_err(|error| output::error(error)).unwrap_or(EXIT_USAGE))
}

impl Settings {
    /// Converts the command-line options to the JSON fields of a `schedule` action.
    fn json(&self) -> Value {
        let work_ms = self.work_ms.as_ref().map(|text| text.parse::<i64>().map_or_else(|_| json!(text), Value::from));
        let all = [
            ("cron", json!(self.cron)),
            ("time_zone", json!(self.time_zone)),
            ("work_ms", json!(work_ms)),
            ("misfire", json!(self.misfire)),
        ];
        all.into_iter().filter(|(_, value)| !value.is_null()).collect()
    }
}

fn next(cron: &str, time_zone: &str, from_ms: Option<i64>, count: u16) -> Result<u8, String> {
    let timetable = Timetable::new(cron, time_zone).map_err(|error| error.to_string())?;
    let from_ms = from_ms.unwrap_or_else(|| chrono::Utc::now().timestamp_millis());
    timetable.preview(from_ms, count.into()).iter().for_each(output::line);
    Ok(EXIT_OK)
}

fn list(file: &CatalogFile) -> u8 {
    let mut rows = vec![["name", "cron", "time zone", "work", "missed slots", "next"].map(str::to_owned).to_vec()];
    for schedule in &file.schedules {
        let next = match Timetable::new(&schedule.cron, &schedule.time_zone) {
            _ if schedule.paused => "paused".to_owned(),
            Ok(timetable) => timetable.preview(chrono::Utc::now().timestamp_millis(), 1).concat(),
            Err(_) => "follows every_s".to_owned(),
        };
        let work = schedule.work_ms.map_or("default".to_owned(), |ms| format!("{ms} ms"));
        let misfire = schedule.misfire.description().to_owned();
        rows.push(vec![schedule.name.clone(), schedule.cron.clone(), schedule.time_zone.clone(), work, misfire, next]);
    }
    output::line(output::table(&rows).trim_end());
    EXIT_OK
}

/// Parses the change as a `schedule` action, so that the command line accepts the same values as files and pages.
fn change(verb: &str, target: &Target, mut settings: Value) -> Result<u8, String> {
    settings[verb] = json!(target.name);
    let action =
        scenario::action::read_json(&json!({ "schedule": settings })).map_err(|problem| problem.to_string())?;
    let mut file =
        if verb == "add" { CatalogFile::open_or_empty(&target.file)? } else { CatalogFile::open(&target.file)? };
    if let Action::Schedule(update) = action {
        file.save(&update.changes)?;
    }
    Ok(list(&file))
}

fn import(path: &Path, source: &Path, time_zone: &str) -> Result<u8, String> {
    timetable::zone(time_zone).map_err(|error| error.to_string())?;
    let text = read_text(source, crontab::MAX_BYTES)?;
    let mut file = CatalogFile::open_or_empty(path).map_err(|error| {
        format!("{error}\nCheck the order of the arguments: first the catalog file, then the crontab.")
    })?;
    let imported = crontab::read(&text, time_zone, &file.schedules);
    for (line, reason) in &imported.skipped {
        output::error(format_args!("{}:{line}: not imported: {reason}", source.display()));
    }
    if imported.schedules.is_empty() {
        return Err(format!("{} has no new job to import; a job looks like `0 6 * * * backup.sh`", source.display()));
    }
    file.save(&imported.schedules.iter().map(Change::adding).collect::<Vec<_>>())?;
    list(&file);
    Ok(if imported.skipped.is_empty() { EXIT_OK } else { EXIT_MISMATCH })
}
