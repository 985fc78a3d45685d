//! `aegis app test`: runs an application under each fault, and prints each result as it arrives. Exit codes are those
//! of `aegis matrix`: 1 only if a required fault is not survived, 2 for wrong usage or a flawed set-up, 3 if a result
//! is inconclusive.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use engine::application::{Application, Measured, PrepareError, Prepared};
use engine::lab::{Lab, LabConfig};
use engine::output;
use engine::run::export::Export;
use engine::run::script;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use locks::application::Trial;
use schedulers::check;
use schedulers::verdict::Word;
use tokio_util::sync::CancellationToken;

use super::file;
use super::report::Report;
use crate::cli::command::{self, EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK, EXIT_USAGE};
use crate::cli::{junit, matrix};
use crate::matrix::address::recorded_url;
use crate::matrix::report::default_folder;

#[derive(Debug, clap::Args)]
#[command(after_help = faults_help())]
pub struct Args {
    /// The application's aegis.toml, or its folder.
    #[arg(default_value = schedulers::manifest::FILE)]
    file: PathBuf,
    /// Faults, separated by commas (default: all but those of --thorough).
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = trial)]
    faults: Vec<Trial>,
    /// Also fail and stall single store requests, one after the other. This takes much longer.
    #[arg(long)]
    thorough: bool,
    /// How many faults run at the same time (default: derived from how long the application takes to start).
    #[arg(long, value_name = "NUMBER", value_parser = jobs)]
    jobs: Option<NonZeroUsize>,
    /// How many copies of the application run.
    #[arg(long, value_name = "NUMBER", default_value_t = file::REPLICAS,
          value_parser = clap::value_parser!(u8).range(1..=Application::MAX_REPLICAS as i64))]
    replicas: u8,
    /// Exit with 1 unless each tick runs once, on time or late, under these faults. Faults that are not listed here run
    /// only if --faults names them.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',', value_parser = trial)]
    require: Vec<Trial>,
    /// Print the results as one JSON object.
    #[arg(long)]
    json: bool,
    /// Also write the results to this file as a JUnit report.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write the run of each fault as a JSON file into this folder (default: `matrix` in the data folder).
    #[arg(long, value_name = "FOLDER")]
    record: Option<PathBuf>,
    #[command(flatten)]
    lab: LabConfig,
}

impl Args {
    fn trials(&self) -> Vec<Trial> {
        let mut trials: BTreeSet<Trial> = self.faults.iter().chain(&self.require).copied().collect();
        if trials.is_empty() {
            trials.extend(Trial::ALL);
        }
        if self.thorough {
            trials.extend(Trial::THOROUGH);
        }
        trials.into_iter().collect()
    }
}

fn trial(name: &str) -> Result<Trial, String> {
    let found = Trial::every().find(|trial| trial.name().eq_ignore_ascii_case(name.trim()));
    found.ok_or_else(|| format!("choose from {}", Vec::from_iter(Trial::every().map(Trial::name)).join(", ")))
}

fn jobs(text: &str) -> Result<NonZeroUsize, &'static str> {
    text.parse().map_err(|_| "write a whole number, 1 or more")
}

fn faults_help() -> String {
    let width = Trial::every().map(|trial| trial.name().len()).max().unwrap_or(0);
    let line = |trial: Trial| format!("  {:width$}  {}", trial.name(), trial.detail());
    format!(
        "Faults:\n{}\n\nWith --thorough:\n{}\n\nIn continuous integration:\n  \
         aegis app test --require healthy,late-timer,race,rolling-restart --junit report.xml",
        Trial::ALL.map(line).join("\n"),
        Trial::THOROUGH.map(line).join("\n"),
    )
}

pub fn main(args: Args) -> ExitCode {
    let outputs = || command::check_outputs(args.record.as_deref(), args.junit.as_deref());
    let application = file::read(&args.file, args.replicas).and_then(|application| outputs().map(|()| application));
    let application = application.map(|application| Application { jobs: args.jobs, ..application });
    let config = LabConfig { no_spare_arena: true, ..args.lab.clone() };
    command::run(application.map_err(|error| vec![error]), config, async |application, lab, cancel| {
        let status = match super::prepare(application.clone(), &lab, &cancel).await {
            Some(Ok(prepared)) => write(&args, &measure(&args, &application, &lab, &prepared, &cancel).await),
            Some(Err(error @ PrepareError::Setup(_))) => {
                write(&args, &Report { flaw: Some(error.to_string()), ..Report::new(&application) })
            }
            Some(Err(error)) => Ok(print_error(&error)),
            None => Ok(EXIT_INCONCLUSIVE),
        };
        lab.close().await;
        status.map_err(output::error).unwrap_or(EXIT_INCONCLUSIVE)
    })
}

pub(super) fn print_error(error: &PrepareError) -> u8 {
    output::error(error);
    if matches!(error, PrepareError::Lab(_)) { EXIT_INCONCLUSIVE } else { EXIT_USAGE }
}

async fn measure<'a>(
    args: &'a Args,
    application: &'a Application,
    lab: &Lab,
    prepared: &Prepared,
    cancel: &CancellationToken,
) -> Report<'a> {
    let trials = args.trials();
    let mut report = Report { required: &args.require, has_links: args.record.is_none(), ..Report::new(application) };
    let mut applicable = Vec::new();
    for trial in trials {
        match application.not_applicable(trial) {
            Some(verdict) => _ = report.verdicts.insert(trial, verdict),
            None => applicable.push(trial),
        }
    }
    if applicable.is_empty() {
        return report;
    }
    output::error(format_args!("starting {}, and measuring how long that takes ...", application.name));
    let bar = matrix::progress(applicable.len(), "faults");
    let say = |text: String| bar.suspend(|| output::error(text));
    let forecast = async {
        if let Some(forecast) = prepared.forecast(&applicable, cancel).await {
            say(forecast.to_string());
        }
    };
    let results = async {
        // The run without a fault always takes place, because it checks the set-up.
        let all: BTreeSet<Trial> = applicable.iter().copied().chain([Trial::Healthy]).collect();
        let one = |trial| async move { (trial, prepared.measure(trial, cancel).await) };
        let mut running: FuturesUnordered<_> = all.into_iter().map(one).collect();
        let mut flaws = Vec::new();
        while let Some((trial, measured)) = running.next().await {
            if trial == Trial::Healthy {
                report.warnings = measured.history().iter().flat_map(check::warnings).collect();
            }
            let is_asked = applicable.contains(&trial);
            if !is_asked && measured.verdict.is_good() {
                continue;
            }
            bar.inc(u64::from(is_asked));
            if cancel.is_cancelled() && !measured.verdict.is_measured() {
                // Its run would replace that of an earlier test.
                report.broken_off.insert(trial);
            } else {
                match record(args, application, lab, trial, &measured) {
                    Ok(run) => report.runs.extend(run.map(|run| (trial, run))),
                    Err(error) => report.unsaved = Some(error),
                }
                if measured.flaw.is_none() {
                    say(format!(
                        "[{}/{}] {}: {}",
                        bar.position(),
                        applicable.len(),
                        trial.name(),
                        measured.verdict.label()
                    ));
                }
            }
            flaws.push(measured.flaw);
            report.verdicts.insert(trial, measured.verdict);
        }
        report.flaw = flaws.into_iter().reduce(|first, next| next.and(first)).flatten();
    };
    tokio::join!(forecast, results);
    bar.finish_and_clear();
    report
}

/// Saves a run, and returns its link or its file.
fn record(
    args: &Args,
    application: &Application,
    lab: &Lab,
    trial: Trial,
    measured: &Measured,
) -> Result<Option<String>, String> {
    let stem = crate::application::stem(application, trial);
    Ok(match &args.record {
        Some(folder) => save(measured, folder, &stem)?.map(|file| file.display().to_string()),
        None => save(measured, &default_folder(lab), &stem)?.map(|_| recorded_url(lab.data_dir().root()) + &stem),
    })
}

/// Prints the report, writes it for JUnit, and returns the exit code.
fn write(args: &Args, report: &Report) -> Result<u8, String> {
    output::line(if args.json { report.json().to_string() } else { report.text() });
    if let Some(file) = &args.junit {
        std::fs::write(file, junit::suite(&report.cases())).map_err(|error| format!("{}: {error}", file.display()))?;
    }
    if let Some(error) = &report.unsaved {
        return Err(error.clone());
    }
    Ok(if report.flaw.is_some() {
        EXIT_USAGE
    } else if report.verdicts.values().any(|verdict| verdict.has(Word::Inconclusive)) {
        EXIT_INCONCLUSIVE
    } else if report.verdicts.keys().any(|trial| report.misses_requirement(*trial)) {
        EXIT_MISMATCH
    } else {
        EXIT_OK
    })
}

/// Writes a run into `folder`, and returns its file. Returns `None` if no run has begun.
pub(super) fn save(measured: &Measured, folder: &Path, stem: &str) -> Result<Option<PathBuf>, String> {
    if measured.events.is_empty() {
        return Ok(None);
    }
    let file = folder.join(format!("{stem}.json"));
    let export = Export::new(script::of_log(&measured.events), measured.events.clone());
    let written = std::fs::create_dir_all(folder).and_then(|()| std::fs::write(&file, export.to_json()?));
    written.map_err(|error| format!("{}: {error}", file.display()))?;
    Ok(Some(file))
}
