//! `aegis lock`: helps to write, check, test and install adapters.

use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use engine::adapter::check::CheckReport;
use engine::lab::{Lab, LabConfig};
use engine::output;
use engine::own::{OwnError, probe};
use engine::protocol::adapter::AdapterProgram;
use tokio_util::sync::CancellationToken;

use super::command::{self, EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK, EXIT_USAGE};
use super::lock_options::{self, Programs};
use super::{gallery, waiting};

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Print an example adapter that you can copy and edit.
    Example {
        /// The name of an adapter from `aegis lock list` (default: a small lock in plain Python).
        name: Option<String>,
    },
    /// Check that an adapter follows the protocol: aegis lock check -- python3 my_lock.py
    Check {
        /// The adapter's program and its arguments.
        #[arg(required = true, trailing_var_arg = true)]
        command: Vec<String>,
        #[command(flatten)]
        lab: Box<LabConfig>,
    },
    /// Find the bugs of a lock, with faults at its store requests: aegis lock test -- python3 my_lock.py
    Test(Box<super::lock_test::Args>),
    /// List the gallery: ready-made adapters for well-known lock libraries.
    List,
    /// Download the libraries that the ready-made adapters need, with pip, npm, Maven or Go.
    Install {
        /// The adapters to install (default: all whose language is installed).
        names: Vec<String>,
    },
}

pub fn main(command: Command) -> ExitCode {
    let text_to_print = match command {
        Command::Check { command, lab } => {
            let program = lock_options::program(&command, Path::new(".")).map_err(|error| vec![error]);
            return command::run(program, LabConfig { no_spare_arena: true, ..*lab }, check);
        }
        Command::Test(args) => return super::lock_test::main(*args),
        Command::Example { name: None } => Ok(include_str!("../../../gallery/locks/my_lock.py").to_owned()),
        Command::Example { name: Some(name) } => gallery::find(&name).map(|entry| entry.source().to_owned()),
        Command::List => Ok(gallery_table()),
        Command::Install { names } => install(&names).map(|()| gallery_table()),
    };
    ExitCode::from(
        text_to_print.map(|text| output::line(text.trim_end())).map_err(output::error).map_or(EXIT_USAGE, |()| EXIT_OK),
    )
}

fn gallery_table() -> String {
    let mut rows = vec![["--lock", "library", "settings", "installed"].map(str::to_owned).to_vec()];
    for entry in gallery::ALL {
        let installed = if entry.is_installed() { "yes" } else { "no" };
        rows.push([entry.name, entry.packages[0], entry.settings, installed].map(str::to_owned).to_vec());
    }
    output::table(&rows)
}

fn install(names: &[String]) -> Result<(), String> {
    let named: Vec<_> = names.iter().map(|name| gallery::find(name)).collect::<Result<_, _>>()?;
    for entry in if named.is_empty() { gallery::ALL.iter().collect() } else { named } {
        if names.is_empty()
            && let Some(tools) = entry.missing_tools()
        {
            output::line(format_args!("Skipping {}, which needs {tools}.", entry.name));
            continue;
        }
        output::line(format_args!("Installing {} ...", entry.name));
        entry.install()?;
    }
    Ok(())
}

async fn check(program: AdapterProgram, lab: Arc<Lab>, cancel: CancellationToken) -> u8 {
    let report = cancel.run_until_cancelled(with_check_status(probe::check(&lab, &program))).await;
    lab.close().await;
    let CheckReport { passed, problems, failure, is_never_freed, .. } = match report {
        Some(Ok(report)) => report,
        Some(Err(error)) => return print_error(&error),
        None => return EXIT_INCONCLUSIVE,
    };
    passed.iter().for_each(|text| output::line(format_args!("ok     {text}")));
    problems.iter().chain(&failure).for_each(|text| output::line(format_args!("WRONG  {text}")));
    let words = [&program.command].into_iter().chain(&program.args).map(String::as_str);
    let command = shlex::try_join(words).unwrap_or_default();
    if is_never_freed {
        output::line(format_args!("\nThis looks for the cause:\n    aegis lock test -- {command}"));
    }
    if failure.is_some() || !problems.is_empty() {
        return EXIT_MISMATCH;
    }
    output::line(format_args!(
        "\nThe adapter follows the protocol. Now look for bugs in the lock:\n    aegis lock test -- {command}"
    ));
    EXIT_OK
}

pub(super) fn with_check_status<T>(check: impl Future<Output = T>) -> impl Future<Output = T> {
    waiting::with_status(|| "the protocol check to end".to_owned(), Box::pin(check))
}

/// The value of `--lock` that gives a command the name `mine`, quoted for a shell.
pub(super) fn lock_option_for<'a>(words: impl Iterator<Item = &'a str>) -> String {
    format!("mine={}", shlex::try_quote(&shlex::try_join(words).unwrap_or_default()).unwrap_or_default())
}

/// Loads the user-supplied locks given on the command line. On failure, prints the error, closes the lab and returns
/// the exit code.
pub async fn load_or_close(lab: &Lab, programs: &Programs, cancel: &CancellationToken) -> Result<(), u8> {
    let status = match cancel.run_until_cancelled(with_check_status(engine::own::load_all(lab, programs))).await {
        _ if programs.is_empty() => return Ok(()),
        Some(Ok(())) => return Ok(()),
        Some(Err(error)) => print_error(&error),
        None => EXIT_INCONCLUSIVE,
    };
    lab.close().await;
    Err(status)
}

pub(super) fn print_error(error: &OwnError) -> u8 {
    output::error(error);
    if matches!(error, OwnError::Lab(_)) { EXIT_INCONCLUSIVE } else { EXIT_USAGE }
}
