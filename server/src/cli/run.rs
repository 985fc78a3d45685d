//! `aegis run`: runs scenario files and prints their results.
//!
//! The exit status is 0 if all expectations held, 1 if one failed, and 2 for a bad scenario or bad usage. It is 3 if
//! the result proves nothing: a run was inconclusive, had no expectations or was interrupted, or the lab itself failed.

use std::collections::BTreeMap;
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use clap::Args as ClapArgs;
use domain::guard::Guard;
use domain::setup::StrategyName;
use domain::strategy;
use engine::lab::{Lab, LabConfig};
use engine::run::export::Export;
use engine::run::runner::{Finished, RunOutcome};
use engine::{output, text};
use grader::run_scenario;
use scenario::{FileProblem, MAX_BYTES, Scenario};
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;

use super::command::{self, EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK, EXIT_USAGE, worse_exit_code};
use super::run_report;

/// Options of `aegis run`. The usage line is written by hand, because clap would show options that are set by
/// environment variables as required.
#[derive(Clone, Debug, ClapArgs)]
#[command(override_usage = "aegis run [OPTIONS] <FILES>...")]
pub struct Args {
    /// Scenario files; `-` reads standard input.
    #[arg(required = true)]
    files: Vec<PathBuf>,
    /// Run under this strategy instead of the file's (`strategy/mutant` for a broken variant); may be repeated.
    #[arg(long)]
    strategy: Vec<String>,
    /// The bank's check, instead of the file's (none, max-seen, current-epoch, unique-slot); may be repeated.
    #[arg(long)]
    guard: Vec<String>,
    /// Print one JSON object per run.
    #[arg(long)]
    json: bool,
    /// Write each run to its own JSON file in this folder.
    #[arg(long)]
    record: Option<PathBuf>,
    /// How many runs to play in parallel (default: the number of cores).
    #[arg(long)]
    jobs: Option<NonZeroUsize>,
    #[command(flatten)]
    locks: super::lock_options::LockOptions,
    #[command(flatten)]
    lab: LabConfig,
}

pub fn main(args: Args) -> ExitCode {
    let input =
        args.locks.programs().map_err(|error| vec![error]).and_then(|programs| Ok((programs, plan_runs(&args)?)));
    command::run(input, args.lab.clone(), async |(programs, planned), lab, cancel| {
        match super::lock::load_or_close(&lab, &programs, &cancel).await {
            Ok(()) => run_all(args, planned, lab, cancel).await,
            Err(status) => status,
        }
    })
}

struct PlannedRun {
    file: String,
    scenario: Scenario,
}

/// Reads all files and combines them with the given strategies and guards. Returns all runs, or all errors.
fn plan_runs(args: &Args) -> Result<Vec<PlannedRun>, Vec<String>> {
    let mut problems = Vec::new();
    let mut strategies = Vec::new();
    for name in &args.strategy {
        let name = StrategyName::from(name.to_lowercase().as_str());
        match strategy::find(&name) {
            Ok(_) => strategies.push(name),
            Err(error) => problems.push(format!("--strategy: {error}")),
        }
    }
    let mut guards = Vec::new();
    for name in &args.guard {
        let name = name.to_lowercase();
        match (name.as_str(), name.parse::<Guard>()) {
            ("none", _) => guards.push(Vec::new()),
            (_, Ok(guard)) => guards.push(vec![guard]),
            (_, Err(error)) => problems.push(format!("--guard: {error}")),
        }
    }
    let mut runs = Vec::new();
    for path in &args.files {
        let file = path.display().to_string();
        match read_scenario(path, &file) {
            Ok(scenario) => runs.extend(combinations(&file, scenario, &strategies, &guards)),
            Err(problem) => problems.push(problem),
        }
    }
    if let Some(folder) = &args.record
        && let Err(error) = can_record_in(folder)
    {
        problems.push(format!("--record {}: {error}; choose a writable folder", folder.display()));
    }
    if problems.is_empty() { Ok(runs) } else { Err(problems) }
}

/// Checks up front that the `--record` folder is writable, so that no finished run is lost.
pub(super) fn can_record_in(folder: &Path) -> std::io::Result<()> {
    std::fs::create_dir_all(folder)?;
    let probe = folder.join(format!(".aegis-{}", std::process::id()));
    std::fs::File::create_new(&probe)?;
    std::fs::remove_file(probe)
}

fn read_scenario(path: &Path, file: &str) -> Result<Scenario, String> {
    // Read one byte more than allowed: `Scenario::parse` then reports that the file is too long.
    let bytes = command::contents(path, MAX_BYTES as u64 + 1).map_err(|error| format!("{file}: {error}"))?;
    // Decode an oversized file lossily, because truncating it may have split a UTF-8 character.
    let text = if bytes.len() > MAX_BYTES {
        String::from_utf8_lossy(&bytes).into_owned()
    } else {
        text::decode(&bytes).map_err(|why| format!("{file}: {why}"))?.into_owned()
    };
    let scenario = Scenario::parse(&text).map_err(|problems| FileProblem::render_all(&problems, file))?;
    super::schedule::warn(&scenario.setup.schedules, scenario.setup.start_time.as_deref());
    Ok(scenario)
}

fn combinations(file: &str, scenario: Scenario, strategies: &[StrategyName], guards: &[Vec<Guard>]) -> Vec<PlannedRun> {
    let file_strategy = [scenario.setup.strategy.clone()];
    let file_guard = [scenario.setup.guard.clone()];
    let strategies = if strategies.is_empty() { &file_strategy[..] } else { strategies };
    let guards = if guards.is_empty() { &file_guard[..] } else { guards };
    let mut runs = Vec::new();
    for strategy in strategies {
        for guard in guards {
            let mut scenario = scenario.clone();
            scenario.setup.strategy = strategy.clone();
            scenario.setup.guard.clone_from(guard);
            runs.push(PlannedRun { file: file.to_owned(), scenario });
        }
    }
    runs
}

async fn run_all(args: Args, runs: Vec<PlannedRun>, lab: Arc<Lab>, cancel: CancellationToken) -> u8 {
    let jobs = args.jobs.or_else(|| std::thread::available_parallelism().ok()).map_or(1, NonZeroUsize::get);
    let planned = runs.len();
    let mut results = RunCollector {
        args: &args,
        status: EXIT_OK,
        next_to_print: 0,
        out_of_order: BTreeMap::new(),
        printed_count: 0,
        not_passed: Vec::new(),
    };
    let (mut waiting, mut running) = (runs.into_iter().enumerate(), JoinSet::new());
    let run_in_order = async {
        loop {
            let free_jobs = jobs - running.len();
            for (index, PlannedRun { file, scenario }) in waiting.by_ref().take(free_jobs) {
                let (lab, cancel) = (lab.clone(), cancel.clone());
                running.spawn(async move { (index, file, run_scenario(&lab, &scenario, None, &cancel).await) });
            }
            let Some(joined) = running.join_next().await else { return };
            results.add(joined);
        }
    };
    if cancel.run_until_cancelled(run_in_order).await.is_none() {
        lab.finish_or_kill(async {
            while let Some(joined) = running.join_next().await {
                results.add(joined);
            }
        })
        .await;
    }
    let (mut status, printed_count) = results.finish();
    if cancel.is_cancelled() && printed_count < planned {
        output::error(format_args!(
            "interrupted after {printed_count} of {planned} runs had finished; the others have no result"
        ));
        status = worse_exit_code(status, EXIT_INCONCLUSIVE);
    }
    lab.close().await;
    status
}

/// Collects the results of parallel runs and prints them in command-line order, as early as possible.
struct RunCollector<'a> {
    args: &'a Args,
    status: u8,
    /// The number of the run to print next.
    next_to_print: usize,
    /// Runs that finished out of order, buffered until all earlier runs are printed.
    out_of_order: BTreeMap<usize, (String, Finished)>,
    printed_count: usize,
    /// One summary entry for each run that did not pass, with its file name and outcome.
    not_passed: Vec<String>,
}

impl RunCollector<'_> {
    fn add(&mut self, joined: Result<(usize, String, Finished), JoinError>) {
        match joined {
            Ok((nth, file, finished)) => drop(self.out_of_order.insert(nth, (file, finished))),
            Err(error) => {
                output::error(format_args!("a run ended with an internal error: {error}"));
                self.status = worse_exit_code(self.status, EXIT_INCONCLUSIVE);
            }
        }
        while let Some((file, finished)) = self.out_of_order.remove(&self.next_to_print) {
            self.print(&file, finished);
            self.next_to_print += 1;
        }
    }

    /// Prints any buffered results and the summary. Returns the exit status and the number of runs printed.
    fn finish(mut self) -> (u8, usize) {
        for (file, finished) in std::mem::take(&mut self.out_of_order).into_values() {
            self.print(&file, finished);
        }
        if self.printed_count > 1 && !self.args.json {
            output::line(run_report::summary_line(
                self.printed_count,
                self.printed_count - self.not_passed.len(),
                &self.not_passed,
            ));
        }
        (self.status, self.printed_count)
    }

    fn print(&mut self, file: &str, finished: Finished) {
        if finished.outcome != RunOutcome::Interrupted {
            let label = run_report::OutcomeLabel::of(&finished);
            if !matches!(label, run_report::OutcomeLabel::Held) {
                // Name the strategy and guard, because the same file may run with several of them.
                let conditions = match self.args.strategy.is_empty() && self.args.guard.is_empty() {
                    true => String::new(),
                    false => run_report::conditions(&finished.scenario),
                };
                self.not_passed.push(format!("{file}{conditions} ({})", label.words()));
            }
            self.status = worse_exit_code(self.status, print_and_record(self.args, file, finished));
            self.printed_count += 1;
        }
    }
}

/// Prints and records one run, and returns its exit status.
fn print_and_record(args: &Args, file: &str, finished: Finished) -> u8 {
    let status = match finished.outcome {
        // A scenario without expectations proves nothing, so do not exit with success.
        RunOutcome::Held if !finished.scenario.expects_something() => EXIT_INCONCLUSIVE,
        RunOutcome::Held => EXIT_OK,
        RunOutcome::Failed => EXIT_MISMATCH,
        RunOutcome::BadScenario(_) => EXIT_USAGE,
        RunOutcome::Inconclusive(_)
        | RunOutcome::NotApplicable(_)
        | RunOutcome::LabFailed(_)
        | RunOutcome::Interrupted => EXIT_INCONCLUSIVE,
    };
    if args.json {
        output::line(run_report::json(file, &finished));
    } else {
        output::line(run_report::text(file, &finished).trim_end());
    }
    match &args.record {
        Some(folder) => match record(folder, finished) {
            Ok(()) => status,
            Err(error) => {
                output::error(format_args!("{}: {error}", folder.display()));
                worse_exit_code(status, EXIT_INCONCLUSIVE)
            }
        },
        None => status,
    }
}

fn record(folder: &Path, finished: Finished) -> std::io::Result<()> {
    std::fs::create_dir_all(folder)?;
    let setup = &finished.scenario.setup;
    let guards: Vec<String> = setup.guard.iter().map(ToString::to_string).collect();
    let guards = if guards.is_empty() { String::new() } else { format!("+{}", guards.join("+")) };
    let name = format!("{}--{}{guards}", finished.scenario.name, setup.strategy.to_string().replace('/', "."));
    let text = Export::new(finished.scenario, finished.events).to_json()?;
    // Add a numeric suffix instead of overwriting. An earlier invocation or another scenario may have used the same
    // file name.
    for nth in 1.. {
        let name = if nth == 1 { format!("{name}.json") } else { format!("{name}-{nth}.json") };
        match std::fs::File::create_new(folder.join(name)) {
            Ok(mut file) => return file.write_all(text.as_bytes()),
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
