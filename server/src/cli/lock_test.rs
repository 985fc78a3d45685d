//! `aegis lock test`: strikes at each store request of a lock, and reports the promises that it breaks. Exit codes are
//! those of `aegis run`: 0 no finding, 1 a finding, 2 wrong usage, 3 inconclusive or the lab failed.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use engine::lab::{Lab, LabConfig};
use engine::lock_test::{self, Finding, TestError};
use engine::output;
use engine::own::{self, OwnLock};
use engine::protocol::adapter::Program;
use engine::run::export::Export;
use tokio_util::sync::CancellationToken;

use super::command::{self, EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK};
use super::lock_report::{Report, Saved};
use super::{gallery, lock_options};
use crate::matrix::address::recorded_url;
use crate::matrix::report::default_folder;

/// The name of a lock that is given by its command.
const NAME: &str = "mine";

#[derive(Debug, clap::Args)]
#[command(override_usage = "aegis lock test [OPTIONS] -- <COMMAND>...\n       aegis lock test [OPTIONS] --lock <NAME>")]
pub struct Args {
    /// The adapter's program and its arguments.
    #[arg(required_unless_present = "lock", conflicts_with = "lock", trailing_var_arg = true)]
    command: Vec<String>,
    /// Test a ready-made adapter from `aegis lock list` instead.
    #[arg(long, value_name = "NAME")]
    lock: Option<String>,
    /// Print the result as one JSON object.
    #[arg(long)]
    json: bool,
    /// Also write a JUnit report to this file, with one test case per promise.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write the run and the scenario file of each finding into this folder (default: `matrix` in the data folder).
    #[arg(long, value_name = "FOLDER")]
    record: Option<PathBuf>,
    /// How many runs to play in parallel (default: ten per core).
    #[arg(long, value_name = "NUMBER")]
    jobs: Option<NonZeroUsize>,
    #[command(flatten)]
    lab: LabConfig,
}

pub fn main(args: Args) -> ExitCode {
    let outputs = || command::check_outputs(args.record.as_deref(), args.junit.as_deref());
    let program = args.program().and_then(|program| outputs().map(|()| program));
    let config = LabConfig { no_spare_arena: true, ..args.lab.clone() };
    command::run(program.map_err(|error| vec![error]), config, |program, lab, cancel| test(args, program, lab, cancel))
}

impl Args {
    fn program(&self) -> Result<Program, String> {
        let Some(name) = &self.lock else { return lock_options::program(&self.command, Path::new(".")) };
        match name.split_once('=') {
            Some((_, command)) => Err(format!("write the command after two dashes: aegis lock test -- {command}")),
            None => gallery::find(name)?.program(),
        }
    }

    /// The value of `--lock` with which other commands get this lock.
    fn lock_option(&self) -> String {
        self.lock.clone().unwrap_or_else(|| super::lock::as_option(self.command.iter().map(String::as_str)))
    }
}

async fn test(args: Args, program: Program, lab: Arc<Lab>, cancel: CancellationToken) -> u8 {
    let name = args.lock.as_deref().unwrap_or(NAME);
    let bar = super::matrix::progress(1, "runs");
    bar.set_message("checking the protocol");
    let lock = match cancel.run_until_cancelled(own::load(&lab, name, &program)).await {
        Some(Ok(lock)) => lock,
        failed => {
            bar.finish_and_clear();
            lab.close().await;
            return failed.and_then(Result::err).map_or(EXIT_INCONCLUSIVE, |error| super::lock::print_error(&error));
        }
    };
    bar.set_message("");
    let progress = |finished, known| {
        bar.set_length(known);
        bar.set_position(finished);
    };
    let tested = {
        let mut test = Box::pin(lock_test::test(&lab, &lock, args.jobs, &progress, &cancel));
        match cancel.run_until_cancelled(&mut test).await {
            Some(tested) => tested,
            None => {
                lab.finish_or_kill(async { drop(test.await) }).await;
                Err(TestError::Interrupted)
            }
        }
    };
    lab.close().await;
    bar.finish_and_clear();
    let status = tested.map_err(|error| error.to_string()).and_then(|tested| report(&args, &lab, &lock, tested));
    status.map_err(output::error).unwrap_or(EXIT_INCONCLUSIVE)
}

fn report(args: &Args, lab: &Lab, lock: &OwnLock, tested: lock_test::Tested) -> Result<u8, String> {
    let folder = args.record.clone().unwrap_or_else(|| default_folder(lab));
    let url = args.record.is_none().then(|| recorded_url(lab.data_dir().root()));
    let save = |finding| save(finding, &lock.name, &folder, url.as_deref());
    let saved = tested.findings.iter().map(save).collect::<Result<_, _>>();
    let saved = saved.map_err(|error| format!("{}: {error}", folder.display()))?;
    let report = Report { lock, option: args.lock_option(), tested, saved };
    output::line(if args.json { report.json().to_string() } else { report.text() });
    if let Some(file) = &args.junit {
        std::fs::write(file, report.junit()).map_err(|error| format!("{}: {error}", file.display()))?;
    }
    Ok(match (&report.tested.findings[..], &report.tested.inconclusive[..]) {
        ([], []) => EXIT_OK,
        ([], _) => EXIT_INCONCLUSIVE,
        _ => EXIT_MISMATCH,
    })
}

/// Writes a finding's run and its scenario file, replacing those of an earlier test.
fn save(finding: &Finding, lock: &str, folder: &Path, url: Option<&str>) -> std::io::Result<Saved> {
    let stem = format!("{}--own.{lock}", finding.scenario.name);
    let scenario = folder.join(format!("{stem}.toml"));
    let run = folder.join(format!("{stem}.json"));
    std::fs::create_dir_all(folder)?;
    std::fs::write(&scenario, finding.scenario.to_toml())?;
    std::fs::write(&run, Export::new(finding.scenario.clone(), finding.events.clone()).to_json()?)?;
    let run = url.map_or_else(|| run.display().to_string(), |url| format!("{url}{stem}?at={}", finding.at));
    Ok(Saved { scenario: scenario.display().to_string(), run, is_link: url.is_some() })
}
