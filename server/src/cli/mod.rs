//! The command line of `aegis`: parses the arguments and calls the module that implements the command.

mod app;
mod cases;
mod command;
mod doctor;
pub mod gallery;
mod grade;
mod junit;
mod lock;
mod lock_options;
mod lock_test;
mod log_levels;
mod log_repeats;
mod matrix;
mod progress;
mod run;
pub mod run_report;
mod schedule;
mod serve;
mod tester;
mod toolchain;
mod waiting;

use std::io::IsTerminal;
use std::process::ExitCode;

use clap::builder::Styles;
use clap::{ArgMatches, CommandFactory, FromArgMatches, Parser, Subcommand};
use engine::text::printable;
use engine::{adapter, output, replica, warden};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::field::MakeExt;
use tracing_subscriber::fmt::format::debug_fn;

use self::command::{EXIT_OK, EXIT_USAGE};
use self::log_repeats::WithoutRepeats;
use crate::cargo_leptos::CARGO_LEPTOS;

/// The log levels if `AEGIS_LOG` is not set.
const LOG_LEVELS: &str = "warn,server=info,sqlx=error";

/// A lab about distributed locks: know which failure your lock covers.
#[derive(Parser)]
#[command(name = "aegis", version)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Start the lab and serve its pages.
    Serve(serve::Args),
    /// Run scenario files and check their expectations.
    Run(run::Args),
    /// Show fire times, edit a catalog of schedules, or import a crontab.
    #[command(subcommand)]
    Schedule(schedule::Command),
    /// Print the reference of the scenario format.
    Format,
    /// Show which scenario detects which broken variant of a strategy.
    Cases(cases::Args),
    /// Measure which strategy survives which fault.
    Matrix(matrix::Args),
    /// Write, check and test adapters for your own locks.
    #[command(subcommand)]
    Lock(lock::Command),
    /// Test whether your own scheduler runs its job exactly once.
    #[command(subcommand)]
    App(app::Command),
    /// Grade an answer to a homework exercise.
    Grade(grade::Args),
    /// List the learners of this lab, or write the progress file of one.
    Progress(progress::Args),
    /// Check this machine: what the lab needs, what is missing, and how to install it.
    Doctor(doctor::Args),
    /// Internal: the parent process of every store and replica. Started by the lab.
    #[command(hide = true)]
    Warden,
    /// Internal: run one scheduler replica. Reads commands from standard input and writes events to standard output.
    #[command(hide = true)]
    Replica,
    /// Internal: the protocol check of an adapter.
    #[command(hide = true)]
    AdapterCheck,
}

/// Run the command that the process was started with.
pub fn main(version: &'static str) -> ExitCode {
    let levels = std::env::var("AEGIS_LOG").unwrap_or_else(|_| LOG_LEVELS.to_owned());
    let filter = match EnvFilter::try_new(log_levels::for_all_crates(&levels)) {
        Ok(filter) => filter,
        Err(error) => {
            output::error(format_args!(
                "AEGIS_LOG={levels:?} is invalid: {error}. Set log levels, for example warn,server=debug"
            ));
            return ExitCode::from(EXIT_USAGE);
        }
    };
    let colours = std::io::stderr().is_terminal();
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_ansi(colours).with_writer(std::io::stderr);
    // Otherwise a message to a closed pipe would panic, and a command that Ctrl-C has stopped would lose its report.
    let log = log.log_internal_errors(false);
    let fields = debug_fn(|writer, field, value| {
        let value = printable(&format!("{value:?}"));
        if field.name() == "message" { write!(writer, "{value}") } else { write!(writer, "{field}={value}") }
    });
    log.fmt_fields(fields.delimited(" ")).map_event_format(WithoutRepeats::new).init();
    let matches = parse(Cli::command().version(version));
    let cli = match matches.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(error) => return print_usage(&error),
    };
    if let Err(error) = warden::platform::Platform::from_environment() {
        output::error(error);
        return ExitCode::from(EXIT_USAGE);
    }
    match cli.command {
        Command::Serve(args) => serve::main(args),
        Command::Run(args) => run::main(args),
        Command::Schedule(command) => schedule::main(command),
        Command::Format => {
            output::line(scenario::FORMAT.trim());
            ExitCode::from(EXIT_OK)
        }
        Command::Cases(args) => cases::main(&args),
        Command::Matrix(args) => matrix::main(args),
        Command::Grade(args) => grade::main(args),
        Command::Progress(args) => progress::main(args),
        Command::Doctor(args) => doctor::main(args, version),
        Command::Lock(command) => lock::main(command),
        Command::App(command) => app::main(command),
        Command::AdapterCheck => adapter::check::main(),
        Command::Warden => warden::child::main(),
        Command::Replica => replica::main(),
    }
}

fn parse(mut command: clap::Command) -> Result<ArgMatches, clap::Error> {
    let mut arguments = std::env::args_os().collect();
    if let Some(cargo_leptos) = &*CARGO_LEPTOS {
        command = cargo_leptos.adapt(command, &mut arguments);
    }
    command.try_get_matches_from(arguments)
}

/// Prints clap's help or error. Clap quotes arguments as they are, between its own colour codes, so a text with
/// unprintable characters is printed without colours.
fn print_usage(error: &clap::Error) -> ExitCode {
    let plain = parse(Cli::command().styles(Styles::plain())).err();
    let plain = plain.map(|error| error.render().ansi().to_string()).unwrap_or_default();
    if printable(&plain) == plain {
        _ = error.print();
    } else {
        output::error(plain.trim_end());
    }
    ExitCode::from(if error.use_stderr() { EXIT_USAGE } else { EXIT_OK })
}

/// Compares `docs/reference/command-line.md` with the definitions above.
#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::{Arg, Args, Command, CommandFactory};

    use super::Cli;
    use engine::lab::LabConfig;

    const MANUAL: &str = include_str!("../../../docs/reference/command-line.md");

    /// Parses the manual's table under `heading`. Returns the first `columns` cells of each row, without backticks.
    fn table(heading: &str, columns: usize) -> BTreeSet<Vec<String>> {
        let section = MANUAL.split("\n## ").find_map(|section| section.strip_prefix(heading)?.strip_prefix('\n'));
        let section = section.unwrap_or_else(|| panic!("no section {heading:?}"));
        let rows = section.lines().filter(|line| line.starts_with("| `"));
        rows.map(|row| row.split('|').skip(1).take(columns).map(|cell| cell.trim().replace('`', "")).collect())
            .collect()
    }

    /// The table's row for an option. It has three cells: the bare name, the default, and the environment variable.
    fn row(arg: &Arg) -> Vec<String> {
        let name = arg.get_long().map_or_else(|| arg.get_id().as_str().to_uppercase(), |long| format!("--{long}"));
        let default =
            arg.get_default_values().iter().map(|value| value.to_string_lossy()).collect::<Vec<_>>().join(",");
        // Clap reports `false` as the default of a flag, but the manual leaves that column empty.
        let default = if arg.get_action().takes_values() { default } else { String::new() };
        vec![name, default, arg.get_env().map_or(String::new(), |name| name.to_string_lossy().into_owned())]
    }

    fn options(command: &Command) -> BTreeSet<Vec<String>> {
        let own = |arg: &&Arg| !arg.is_hide_set() && !["help", "version"].contains(&arg.get_id().as_str());
        command.get_arguments().filter(own).map(row).collect()
    }

    fn visible_commands() -> Vec<Command> {
        Cli::command().get_subcommands().filter(|command| !command.is_hide_set()).cloned().collect()
    }

    #[test]
    fn manual_lists_every_command() {
        let commands = visible_commands().iter().map(|command| vec![command.get_name().to_owned()]).collect();
        assert_eq!(table("Commands", 1), commands);
    }

    #[test]
    fn manual_lists_every_option_with_default_and_variable() {
        let lab = options(&LabConfig::augment_args(Command::new("lab")));
        assert_eq!(table("Lab options", 3), lab);
        for command in visible_commands() {
            let all = options(&command);
            let own: BTreeSet<_> = all.difference(&lab).cloned().collect();
            let takes_lab_options = lab.is_subset(&all);
            assert_eq!(table(&format!("aegis {}", command.get_name()), 3), own, "{command}");
            assert_eq!(all.len(), own.len() + if takes_lab_options { lab.len() } else { 0 }, "{command}");
        }
    }

    #[test]
    fn manual_lists_every_environment_variable() {
        // These variables are not read by clap.
        let mut variables = BTreeSet::from(
            ["AEGIS_LOG", "AEGIS_PROGRAMS", "AEGIS_WARDEN", "AEGIS_WASM_TOOLCHAIN", "DATABASE_URL"].map(str::to_owned),
        );
        for command in visible_commands() {
            // The tables of options have the variables of the visible ones.
            let names = command.get_arguments().filter(|arg| arg.is_hide_set()).filter_map(Arg::get_env);
            variables.extend(names.map(|name| name.to_string_lossy().into_owned()));
        }
        assert_eq!(table("Environment variables", 1), variables.into_iter().map(|name| vec![name]).collect());
    }
}
