//! What `aegis matrix`, `aegis lock test` and `aegis app test` have in common: their options, their progress bar, and
//! the writing of reports and runs.

use std::fs::Permissions;
use std::io::Read;
use std::num::NonZeroUsize;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use engine::lab::Lab;
use engine::output;
use engine::run::export::Export;
use indicatif::{ProgressBar, ProgressStyle};
use testers::matrix::report::default_folder;

use super::command::{EXIT_INCONCLUSIVE, worse_exit_code};
use super::junit::{self, JunitCase};
use crate::matrix::address::recorded_url;

#[derive(Clone, Debug, clap::Args)]
pub(super) struct TesterOptions {
    /// Print the results as one JSON object.
    #[arg(long)]
    json: bool,
    /// Also write the results to this file as a JUnit report.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Save the runs that the report names in this folder (default: `matrix` in the data folder).
    #[arg(long, value_name = "FOLDER")]
    record: Option<PathBuf>,
    // Each command has a default of its own, and names it in its own help text.
    #[arg(long, value_name = "NUMBER", value_parser = parse_jobs)]
    pub jobs: Option<NonZeroUsize>,
}

/// No test has this many runs, so a larger `--jobs` means the same. A semaphore could not count to every number.
const MAX_JOBS: NonZeroUsize = NonZeroUsize::new(65_535).unwrap();

fn parse_jobs(text: &str) -> Result<NonZeroUsize, &'static str> {
    let jobs: NonZeroUsize = text.parse().map_err(|_| "write a whole number, 1 or more")?;
    Ok(jobs.min(MAX_JOBS))
}

/// The result of a test, in each form in which a user can get it.
pub(super) trait TestReport {
    fn text(&self) -> String;
    fn json(&self) -> serde_json::Value;
    fn cases(&self) -> Vec<JunitCase>;
    fn exit_code(&self) -> u8;
}

/// Whether this looks like a user's own file, such as an adapter. A path without an extension may be `/dev/stdout`.
pub(super) fn is_users_own_file(file: &Path) -> bool {
    if !file.is_file() || file.extension().is_none_or(|extension| extension.eq_ignore_ascii_case("xml")) {
        return false;
    }
    let mut first_byte = [0];
    fs::File::open(file).and_then(|mut file| file.read_exact(&mut first_byte)).is_ok() && first_byte != *b"<"
}

impl TesterOptions {
    /// Checks up front that the results can be written, so that no finished test is lost.
    pub fn check(&self) -> Result<(), String> {
        if let Some(folder) = &self.record {
            let refuse = |error| format!("--record {}: {error}; choose a writable folder", folder.display());
            super::run::can_record_in(folder).map_err(refuse)?;
        }
        self.begin_junit()
    }

    /// The JUnit report says that nothing was measured until the test replaces it.
    fn begin_junit(&self) -> Result<(), String> {
        let Some(file) = &self.junit else { return Ok(()) };
        if is_users_own_file(file) {
            return Err(format!(
                "--junit would replace {}, which is not a report; name a file such as report.xml",
                file.display()
            ));
        }
        junit::write(file, &[JunitCase::not_measured()])
            .map_err(|error| format!("--junit {}: {error}; choose a writable file", file.display()))
    }

    pub fn recordings(&self, lab: &Lab) -> Recordings {
        if let Some(folder) = &self.record {
            return Recordings { folder: folder.clone(), url: None };
        }

        // The runs can hold secrets, and root's data folder is open to other users. A folder that cannot be written is
        // reported when the first run is saved.
        let folder = default_folder(lab);
        _ = fs::create_dir_all(&folder).and_then(|()| fs::set_permissions(&folder, Permissions::from_mode(0o700)));
        Recordings { folder, url: Some(recorded_url(lab.data_dir().root())) }
    }

    /// Prints the report, writes it for JUnit, and returns the exit code.
    pub fn publish(&self, report: &dyn TestReport) -> u8 {
        output::line(if self.json { report.json().to_string() } else { report.text() });
        if let Some(file) = &self.junit
            && let Err(error) = junit::write(file, &report.cases())
        {
            output::error(format_args!("{}: {error}", file.display()));
            return worse_exit_code(report.exit_code(), EXIT_INCONCLUSIVE);
        }
        report.exit_code()
    }
}

/// Where a test saves its runs, and how the user opens them.
pub(super) struct Recordings {
    pub folder: PathBuf,
    /// The start of each link, if `aegis serve` can show the folder's runs.
    url: Option<String>,
}

impl Recordings {
    /// Whether `aegis serve` looks into this folder.
    pub fn are_served(&self) -> bool {
        self.url.is_some()
    }

    /// This name, with a number if an earlier test has saved a file under it.
    pub fn unused_stem(&self, stem: &str) -> String {
        let (mut unused, mut number) = (stem.to_owned(), 1);
        while ["json", "toml"].iter().any(|extension| self.folder.join(format!("{unused}.{extension}")).exists()) {
            number += 1;
            unused = format!("{stem}.{number}");
        }
        unused
    }

    /// What stands before and after a run's name in its link or file.
    pub fn affixes(&self) -> (String, &'static str) {
        self.url.clone().map_or_else(|| (self.folder.join("").display().to_string(), ".json"), |url| (url, ""))
    }

    /// The link to a run, or its file.
    pub fn locate(&self, stem: &str) -> String {
        let (prefix, suffix) = self.affixes();
        format!("{prefix}{stem}{suffix}")
    }

    /// Like [`Self::locate`], but a link opens the run at one event.
    pub fn locate_event(&self, stem: &str, seq: u64) -> String {
        let run = self.locate(stem);
        if self.url.is_some() { format!("{run}?at={seq}") } else { run }
    }

    pub fn how_to_open(&self) -> String {
        if !self.are_served() {
            return "To see a run, import its file on the lab's page /runs.".to_owned();
        }
        let data_dir = self.folder.parent().unwrap_or(&self.folder).display();
        format!("The links work while the lab runs with this test's `--data-dir`, which is {data_dir}.")
    }
}

/// Writes a run into `folder`, and returns its file.
pub(super) fn save_run(folder: &Path, stem: &str, run: &Export) -> Result<PathBuf, String> {
    let file = folder.join(format!("{stem}.json"));
    let written: io::Result<()> = fs::create_dir_all(folder).and_then(|()| fs::write(&file, run.to_json()?));
    written.map_err(|error| format!("{}: {error}", file.display()))?;
    Ok(file)
}

pub(super) fn progress(count: usize, things: &'static str) -> ProgressBar {
    let bar = ProgressBar::new(count as u64).with_prefix(things);
    let style = ProgressStyle::with_template("{bar:30} {pos}/{len} {prefix}, {elapsed} {wide_msg}");
    bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    bar.enable_steady_tick(Duration::from_millis(500));
    bar
}
