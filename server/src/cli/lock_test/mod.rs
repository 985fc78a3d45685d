//! `aegis lock test`: plays scripted strikes and generated histories against a lock, and reports the promises that it
//! breaks. Exit codes are those of `aegis run`: 0 no finding, 1 a finding or a mistake in the protocol check, 2 wrong
//! usage, 3 inconclusive or the lab failed.
//!
//! | module | content |
//! |---|---|
//! | `progress` | what the user sees meanwhile |
//! | `report` | the result as text, JSON, JUnit and exit code |
//! | `scope` | what was tried, and what was not |
//!
//! A promise is a property that a lock must keep, such as mutual exclusion. A strike is a scripted run with a fault at
//! one store request, and a history is a generated sequence of calls and faults. A finding is a run that breaks a
//! promise.

mod progress;
mod report;
mod scope;

use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use domain::promise::Promise;
use engine::lab::{Lab, LabConfig};
use engine::output;
use engine::own::{self, OwnLock};
use engine::protocol::adapter::AdapterProgram;
use engine::run::export::Export;
use testers::lock_test::{
    self, DEFAULT_BUDGET_S, DEFAULT_SEED, LockFinding, LockTestResults, Options, RunSource, WarningRun,
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use self::report::{LockTestReport, SavedFiles};
use super::command::{self, EXIT_INCONCLUSIVE};
use super::tester::{self, Recordings, TesterOptions};
use super::{gallery, lock_options};
use crate::matrix::address::lab_url;

/// The name of a lock that is given by its command.
const DEFAULT_LOCK_NAME: &str = "mine";
const MAX_BUDGET_S: u64 = 86_400;
const EXIT_CODES: &str = "Exit codes:
  0  no finding, or only allowed ones
  1  a finding, or something that `aegis lock check` reports as wrong
  2  wrong usage, or an adapter that cannot be run
  3  no finding, but the test is incomplete";

#[derive(Debug, clap::Args)]
#[command(override_usage = "aegis lock test [OPTIONS] -- <COMMAND>...\n       aegis lock test [OPTIONS] --lock <NAME>")]
#[command(mut_arg("jobs", |jobs| jobs.help("How many runs to play in parallel (default: ten per core)")))]
#[command(after_help = EXIT_CODES)]
pub struct Args {
    /// The adapter's program and its arguments.
    #[arg(required_unless_present = "lock", conflicts_with = "lock", trailing_var_arg = true)]
    command: Vec<String>,
    /// Test a ready-made adapter from `aegis lock list` instead.
    #[arg(long, value_name = "NAME")]
    lock: Option<String>,
    /// Another seed generates other histories.
    #[arg(long, value_name = "NUMBER", default_value_t = DEFAULT_SEED, value_parser = parse_seed,
          allow_negative_numbers = true)]
    seed: u64,
    /// How long to play generated histories. The scripted runs, and shrinking a finding, take time of their own.
    #[arg(long, value_name = "SECONDS", default_value_t = DEFAULT_BUDGET_S, value_parser = parse_budget,
          allow_negative_numbers = true)]
    budget: u64,
    /// Play only the scripted strikes, or only the generated histories.
    #[arg(long, value_name = "PART", ignore_case = true)]
    only: Option<TestPart>,
    /// Report the findings of this promise, such as wakes-up, but do not fail for them. Can be repeated, or list several
    /// with commas.
    #[arg(long, value_name = "PROMISE", value_delimiter = ',', value_parser = parse_promise)]
    allow: Vec<Promise>,
    #[command(flatten)]
    tester: TesterOptions,
    #[command(flatten)]
    lab: LabConfig,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum TestPart {
    Strikes,
    Histories,
}

fn parse_promise(text: &str) -> Result<Promise, String> {
    let found = Promise::ALL.into_iter().find(|promise| promise.name().eq_ignore_ascii_case(text.trim()));
    found.ok_or_else(|| format!("no promise has this name; choose from {}", Promise::ALL.map(Promise::name).join(", ")))
}

fn parse_seed(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("write a whole number from 0 to {}", u64::MAX))
}

fn parse_budget(text: &str) -> Result<u64, String> {
    let seconds = text.parse().ok().filter(|seconds| *seconds <= MAX_BUDGET_S);
    seconds.ok_or_else(|| format!("write whole seconds from 0 to {MAX_BUDGET_S}, without a unit, such as 300"))
}

pub fn main(args: Args) -> ExitCode {
    let input = args.read().map_err(|error| vec![error]);
    let config = LabConfig { no_spare_arena: true, ..args.lab.clone() };
    command::run(input, config, |(program, options), lab, cancel| test(args, program, options, lab, cancel))
}

impl Args {
    fn read(&self) -> Result<(AdapterProgram, Options), String> {
        self.check_dashes()?;
        let input = (self.program()?, self.options()?);
        self.tester.check()?;
        Ok(input)
    }

    /// The first word that is no option begins the adapter's command, even without two dashes before it.
    fn check_dashes(&self) -> Result<(), String> {
        let [program, arguments @ ..] = &self.command[..] else { return Ok(()) };
        if !self.allow.is_empty() && parse_promise(program).is_ok() && arguments.iter().any(|word| word == "--") {
            return Err(
                "separate the promises of --allow with commas and no spaces, as in --allow quiet,freed".to_owned()
            );
        }
        let has_dashes = std::env::args_os().any(|word| word == "--");
        if !has_dashes && let Some(option) = arguments.iter().find(|word| word.starts_with("--")) {
            output::error(format_args!(
                "{option} goes to the adapter. If you meant it for Aegis, write it first: aegis lock test {option} ... -- {program} ..."
            ));
        }
        Ok(())
    }

    fn options(&self) -> Result<Options, String> {
        let (only, seconds) = match self.only {
            None => (None, self.budget),
            Some(TestPart::Strikes) => (Some(RunSource::Strike), 0),
            Some(TestPart::Histories) if self.budget == 0 => {
                return Err("--only histories with --budget 0 would try nothing; raise the budget".to_owned());
            }
            Some(TestPart::Histories) => (Some(RunSource::History), self.budget),
        };
        Ok(Options { jobs: self.tester.jobs, seed: self.seed, budget: Duration::from_secs(seconds), only })
    }

    fn program(&self) -> Result<AdapterProgram, String> {
        let Some(name) = &self.lock else { return lock_options::program(&self.command, Path::new(".")) };
        match name.split_once('=') {
            Some((_, command)) => Err(format!("write the command after two dashes: aegis lock test -- {command}")),
            None => gallery::find(name)?.program(),
        }
    }

    /// The value of `--lock` with which other commands get this lock.
    fn lock_option(&self) -> String {
        self.lock.clone().unwrap_or_else(|| super::lock::lock_option_for(self.command.iter().map(String::as_str)))
    }
}

async fn test(args: Args, program: AdapterProgram, options: Options, lab: Arc<Lab>, cancel: CancellationToken) -> u8 {
    let name = args.lock.as_deref().unwrap_or(DEFAULT_LOCK_NAME);
    output::error("checking the protocol ...");
    let lock = match cancel
        .run_until_cancelled(super::lock::with_check_status(own::load_to_test(&lab, name, &program)))
        .await
    {
        Some(Ok(lock)) => lock,
        failed => {
            lab.close().await;
            return failed.and_then(Result::err).map_or(EXIT_INCONCLUSIVE, |error| super::lock::print_error(&error));
        }
    };
    let (sender, receiver) = watch::channel(lock_test::LockTestProgress::START);
    let (results, ()) = tokio::join!(play(&lab, &lock, &options, sender, &cancel), progress::show(receiver));
    let recordings = args.tester.recordings(&lab);
    // A finding whose files cannot be written is still reported.
    let saved = results.findings.iter().chain(&results.unconfirmed).filter_map(|finding| {
        let saved = save_finding(finding, name, &recordings).map_err(output::error).ok()?;
        Some((finding.scenario.name.clone(), saved))
    });
    let warning_runs = (1..).zip(&results.warnings).map(|(number, warning_run)| {
        save_warning(warning_run, &format!("warning-{number}--own.{name}"), &recordings).map_err(output::error).ok()
    });
    let status = args.tester.publish(&LockTestReport {
        profile: &lock.profile,
        strategy: lock.strategy(),
        lock_option: args.lock_option(),
        protocol_problems: &lock.problems,
        never_freed: lock.never_freed.as_deref(),
        lab_url: lab_url(lab.data_dir().root()),
        options: &options,
        allowed: &args.allow,
        results: &results,
        saved: saved.collect(),
        warning_runs: warning_runs.collect(),
        how_to_open: recordings.how_to_open(),
    });
    lab.close().await;
    status
}

/// A test that cannot go on is inconclusive, so that the mistakes of the protocol check are reported all the same.
async fn play(
    lab: &Lab,
    lock: &OwnLock,
    options: &Options,
    progress: watch::Sender<lock_test::LockTestProgress>,
    cancel: &CancellationToken,
) -> LockTestResults {
    let progress = move |now| _ = progress.send_replace(now);
    let mut test = Box::pin(lock_test::test(lab, lock, options, &progress, cancel));
    let mut result = cancel.run_until_cancelled(&mut test).await;
    if result.is_none() {
        lab.finish_or_kill(async { result = Some(test.await) }).await;
    }
    match result {
        Some(Ok(results)) => results,
        Some(Err(error)) => LockTestResults { inconclusive: vec![error.to_string()], ..LockTestResults::default() },
        None => LockTestResults { interrupted: true, ..LockTestResults::default() },
    }
}

/// Writes a finding's run and its scenario file. Those of an earlier test stay, because they are regression tests.
fn save_finding(finding: &LockFinding, lock: &str, recordings: &Recordings) -> Result<SavedFiles, String> {
    let stem = recordings.unused_stem(&format!("{}--own.{lock}", finding.scenario.name));
    let run = Export::new(finding.scenario.clone(), finding.events.clone());
    let file = tester::save_run(&recordings.folder, &stem, &run)?.with_extension("toml");
    let text = format!("# {}\n{}", report::reliability(finding.replays), finding.scenario.to_toml());
    std::fs::write(&file, text).map_err(|error| format!("{}: {error}", file.display()))?;
    Ok(SavedFiles { scenario: file.display().to_string(), run: recordings.locate_event(&stem, finding.at) })
}

/// Writes the run that gave a warning, and returns its link or file.
fn save_warning(warning_run: &WarningRun, stem: &str, recordings: &Recordings) -> Result<String, String> {
    let stem = &recordings.unused_stem(stem);
    tester::save_run(&recordings.folder, stem, &Export::new(warning_run.scenario.clone(), warning_run.events.clone()))?;
    Ok(recordings.locate_event(stem, warning_run.warning.seq))
}
