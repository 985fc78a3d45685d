//! `aegis app test`: runs an application under each fault, and prints each result as it arrives. It exits with 1 if a
//! result that counts is bad, else with 2 for wrong usage or a flawed set-up, or with 3 if a result is inconclusive.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use domain::application::Trial;
use engine::lab::{Lab, LabConfig};
use engine::output;
use engine::run::export::Export;
use engine::run::script;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use scheduler_rules::requirement::Requirement;
use scheduler_rules::verdict::AppVerdict;
use scheduler_rules::{advice, check};
use testers::application::{Application, FaultResult, PrepareError, PreparedApplication};
use tokio_util::sync::CancellationToken;

use super::file;
use super::report::{AppReport, html};
use crate::application::files::RunFiles;
use crate::cli::command::{self, EXIT_INCONCLUSIVE, EXIT_USAGE};
use crate::cli::tester::{self, TesterOptions};
use crate::cli::waiting;
use crate::matrix::address::lab_url;

const JOBS_HELP: &str =
    "How many faults run at the same time (default: derived from how long the application takes to start)";

#[derive(Debug, clap::Args)]
#[command(after_help = faults_help(), mut_arg("jobs", |jobs| jobs.help(JOBS_HELP)))]
pub struct Args {
    /// The application's aegis.toml, or its folder.
    #[arg(default_value = scheduler_rules::manifest::FILE)]
    file: PathBuf,
    /// Faults, separated by commas (default: all but those of --thorough).
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_trial)]
    faults: Vec<Trial>,
    /// Also fail and stall single store requests, one after the other. This takes much longer.
    #[arg(long)]
    thorough: bool,
    /// How many copies of the application run.
    #[arg(long, value_name = "NUMBER", default_value_t = file::REPLICAS,
          value_parser = clap::value_parser!(u8).range(1..=Application::MAX_REPLICAS as i64))]
    replicas: u8,
    /// Let only these faults decide the exit code, instead of the default and the promise. Other faults run only if
    /// --faults names them.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',', value_parser = parse_trial)]
    require: Vec<Trial>,
    /// Also write the results to this file, as one page without commands, output or values of the application.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    #[command(flatten)]
    tester: TesterOptions,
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

    /// Checks up front that the results can be written, so that no finished test is lost.
    fn check_outputs(&self) -> Result<(), String> {
        self.tester.check()?;
        self.html.as_deref().map_or(Ok(()), html::begin)
    }

    /// Prints and writes the report, and returns the exit code.
    async fn publish(&self, report: &AppReport<'_>) -> u8 {
        let status = self.tester.publish(report);
        let Some(file) = &self.html else { return status };

        match html::write(file, report).await {
            Ok(()) => status,
            Err(error) => {
                output::error(error);
                command::worse_exit_code(status, EXIT_INCONCLUSIVE)
            }
        }
    }
}

fn parse_trial(name: &str) -> Result<Trial, String> {
    let found = Trial::every().find(|trial| trial.name().eq_ignore_ascii_case(name.trim()));
    found.ok_or_else(|| format!("choose from {}", Vec::from_iter(Trial::every().map(Trial::name)).join(", ")))
}

fn faults_help() -> String {
    let width = Trial::every().map(|trial| trial.name().len()).max().unwrap_or(0);
    let line = |trial: Trial| format!("  {:width$}  {}", trial.name(), trial.detail());
    format!(
        "Faults:\n{}\n\nWith --thorough:\n{}\n\nThe exit code is 1 if the job fails \
         healthy, late-timer, race or rolling-restart,\nif harm does not end, or if it breaks the `promise` in aegis.toml.\n\n\
         In continuous integration:\n  aegis app test --junit report.xml --html report.html",
        Trial::ALL.map(line).join("\n"),
        Trial::THOROUGH.map(line).join("\n"),
    )
}

pub fn main(args: Args) -> ExitCode {
    let application =
        file::read(&args.file, args.replicas).and_then(|application| args.check_outputs().map(|()| application));
    let application = application.map(|application| Application { jobs: args.tester.jobs, ..application });
    let config = LabConfig { no_spare_arena: true, ..args.lab.clone() };
    command::run(application.map_err(|error| vec![error]), config, async |application, lab, cancel| {
        let status = match super::prepare(application.clone(), &lab, &cancel).await {
            Some(Ok(prepared)) => args.publish(&measure(&args, &application, &lab, &prepared, &cancel).await).await,
            Some(Err(error @ PrepareError::Setup(_))) => {
                args.publish(&AppReport { flaw: Some(error.to_string()), ..AppReport::new(&application) }).await
            }
            Some(Err(error)) => print_error(&error),
            None => EXIT_INCONCLUSIVE,
        };
        lab.close().await;
        status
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
    prepared: &PreparedApplication,
    cancel: &CancellationToken,
) -> AppReport<'a> {
    let trials = args.trials();
    let recordings = args.tester.recordings(lab);
    let files = RunFiles::list(&recordings.folder, application);
    let names = if recordings.are_served() { files.next_served_test() } else { files.next_test() };
    let mut report = AppReport {
        requirement: Requirement::new(application.profile.promise, &args.require),
        how_to_open: recordings.how_to_open(),
        lab_url: lab_url(lab.data_dir().root()),
        ..AppReport::new(application)
    };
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
    if recordings.are_served() {
        // A folder that cannot be written is reported when the first run is saved.
        _ = names.write_start_marker(&recordings.folder);
    }
    output::error(format_args!("starting {}, and measuring how long that takes ...", application.name));
    let bar = tester::progress(applicable.len(), "faults");
    let print_status = |text: String| bar.suspend(|| output::error(text));
    let forecast = async {
        if let Some(forecast) = prepared.forecast(&applicable, cancel).await {
            print_status(forecast.to_string());
        }
    };
    let results = async {
        // The run without a fault always takes place, because it checks the set-up.
        let trials_to_run: BTreeSet<Trial> = applicable.iter().copied().chain([Trial::Healthy]).collect();
        let measure_trial = async |trial: Trial| {
            let measured = prepared.measure(trial, cancel).await;

            // On `/app`, a run that was broken off would hide that of an earlier test. A good healthy run that the
            // report leaves out must hide one that failed.
            let is_interrupted = cancel.is_cancelled() && !measured.verdict.is_measured();
            let is_left_out = !applicable.contains(&trial) && has_no_finding(&measured.verdict);
            let saved = if is_interrupted || (is_left_out && !recordings.are_served()) {
                Ok(None)
            } else {
                save(&measured, &recordings.folder, names.stem(trial.name())).await
            };
            (trial, measured, saved)
        };
        let mut running: FuturesUnordered<_> = trials_to_run.into_iter().map(measure_trial).collect();
        let mut flaws = Vec::new();
        while let Some((trial, measured, saved)) = running.next().await {
            if let Err(error) = &saved {
                print_status(error.clone());
            }
            if let Some(history) = &measured.history {
                report.outside_lock.add_run(history);
                if trial == Trial::Healthy {
                    report.warnings = check::warnings(history);
                }
            }
            let is_requested = applicable.contains(&trial);
            if !is_requested && has_no_finding(&measured.verdict) {
                continue;
            }

            bar.inc(u64::from(is_requested));
            if cancel.is_cancelled() && !measured.verdict.is_measured() {
                report.interrupted_trials.insert(trial);
            } else if measured.flaw.is_none() {
                let (done, all) = (bar.position(), applicable.len());
                print_status(format!("[{done}/{all}] {}: {}", trial.name(), measured.verdict.label()));
            }

            match saved {
                Ok(file) => report.runs.extend(file.map(|_| (trial, recordings.locate(&names.stem(trial.name()))))),
                Err(_) => report.has_unsaved_run = true,
            }
            if args.html.is_some() && measured.verdict.is_measured() {
                report.logs.insert(trial, measured.events);
            }
            flaws.push(measured.flaw);
            report.verdicts.insert(trial, measured.verdict);
        }
        advice::compare_with_healthy(&mut report.verdicts);
        if flaws.iter().all(Option::is_some) {
            report.flaw = flaws.into_iter().flatten().next();
        }
    };
    tokio::join!(forecast, waiting::with_status_above(&bar, || prepared.awaited(), results));
    bar.finish_and_clear();
    report
}

fn has_no_finding(verdict: &AppVerdict) -> bool {
    verdict.is_good() && verdict.owner_is_process_id.is_none()
}

/// Writes a run into `folder`, and returns its file. Returns `None` if no run has begun. A long run takes a while, so this
/// uses another thread.
pub(super) async fn save(measured: &FaultResult, folder: &Path, stem: String) -> Result<Option<PathBuf>, String> {
    if measured.events.is_empty() {
        return Ok(None);
    }

    let (events, folder) = (measured.events.clone(), folder.to_owned());
    let write = move || tester::save_run(&folder, &stem, &Export::new(script::of_log(&events), events));
    tokio::task::spawn_blocking(write).await.map_err(|error| error.to_string())?.map(Some)
}
