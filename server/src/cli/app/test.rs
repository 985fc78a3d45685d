//! `aegis app test`: runs an application under each fault, all at once. Exit codes are those of `aegis matrix`: 1 only
//! if a required fault is not survived, 2 for wrong usage or a flawed set-up, 3 if a result is inconclusive.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use engine::application::{Application, Measured, PrepareError, Prepared};
use engine::lab::{Lab, LabConfig};
use engine::output;
use engine::run::export::Export;
use engine::run::script;
use futures_util::future::join_all;
use locks::application::Trial;
use schedulers::verdict::Word;
use tokio_util::sync::CancellationToken;

use super::file;
use super::report::Report;
use crate::cli::command::{self, EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK, EXIT_USAGE};
use crate::cli::{junit, matrix};
use crate::matrix::address::recorded_url;
use crate::matrix::report::default_folder;

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The application's aegis.toml, or its folder.
    #[arg(default_value = schedulers::manifest::FILE)]
    file: PathBuf,
    /// Faults, separated by commas (default: all).
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = trial)]
    faults: Vec<Trial>,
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

fn trial(name: &str) -> Result<Trial, String> {
    let found = Trial::ALL.into_iter().find(|trial| trial.name().eq_ignore_ascii_case(name.trim()));
    found.ok_or_else(|| format!("choose from {}", Trial::ALL.map(Trial::name).join(", ")))
}

pub fn main(args: Args) -> ExitCode {
    let outputs = || command::check_outputs(args.record.as_deref(), args.junit.as_deref());
    let application = file::read(&args.file, args.replicas).and_then(|application| outputs().map(|()| application));
    let config = LabConfig { no_spare_arena: true, ..args.lab.clone() };
    command::run(application.map_err(|error| vec![error]), config, async |application, lab, cancel| {
        let status = match super::prepare(application.clone(), &lab, &cancel).await {
            Some(Ok(prepared)) => report(&args, &application, &lab, measure(&args, &prepared, &cancel).await),
            Some(Err(error @ PrepareError::Setup(_))) => {
                write(&args, &Report::of_flaw(&application, error.to_string()))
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

async fn measure(args: &Args, prepared: &Prepared, cancel: &CancellationToken) -> BTreeMap<Trial, Measured> {
    let mut trials: BTreeSet<Trial> = args.faults.iter().chain(&args.require).copied().collect();
    if trials.is_empty() {
        trials.extend(Trial::ALL);
    }
    let bar = matrix::progress(trials.len(), "faults");
    bar.set_message("all faults run at once");
    let one = async |trial: Trial| {
        let measured = prepared.measure(trial, cancel).await;
        bar.set_message(format!("{}: {}", trial.name(), measured.verdict.label()));
        bar.inc(1);
        (trial, measured)
    };
    let mut measured: BTreeMap<_, _> = join_all(trials.into_iter().map(&one)).await.into_iter().collect();
    bar.finish_and_clear();
    // The run without a fault has gone on beside the others. If it went wrong, that matters more than they do.
    if measured.values().any(|one| one.verdict.is_measured()) {
        let healthy = prepared.measure(Trial::Healthy, cancel).await;
        if healthy.verdict.is_measured() && !healthy.verdict.is_good() {
            measured.insert(Trial::Healthy, healthy);
        }
    }
    measured
}

fn report(
    args: &Args,
    application: &Application,
    lab: &Lab,
    measured: BTreeMap<Trial, Measured>,
) -> Result<u8, String> {
    let folder = args.record.clone().unwrap_or_else(|| default_folder(lab));
    let url = args.record.is_none().then(|| recorded_url(lab.data_dir().root()));
    let mut runs = BTreeMap::new();
    for (trial, one) in &measured {
        let stem = crate::application::stem(application, *trial);
        let Some(file) = save(one, &folder, &stem)? else { continue };
        runs.insert(*trial, url.as_ref().map_or_else(|| file.display().to_string(), |url| format!("{url}{stem}")));
    }
    let flaws = || measured.values().filter(|one| !one.verdict.has(Word::NotApplicable)).map(|one| &one.flaw);
    let flaw = flaws().all(Option::is_some).then(|| flaws().next().cloned()).flatten().flatten();
    let verdicts = measured.into_iter().map(|(trial, one)| (trial, one.verdict)).collect();
    write(args, &Report { application, verdicts, flaw, required: &args.require, runs, has_links: url.is_some() })
}

/// Prints the report, writes it for JUnit, and returns the exit code.
fn write(args: &Args, report: &Report) -> Result<u8, String> {
    output::line(if args.json { report.json().to_string() } else { report.text() });
    if let Some(file) = &args.junit {
        std::fs::write(file, junit::suite(&report.cases())).map_err(|error| format!("{}: {error}", file.display()))?;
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
