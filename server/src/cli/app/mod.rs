//! `aegis app`: tests whether a user's own scheduler runs its job exactly once.
//!
//! | module | content |
//! |---|---|
//! | `file` | reads `aegis.toml` from disk |
//! | `examples`, `gallery` | the applications that `aegis app example` writes, and the commands that test them all |
//! | `test`, `report` | `aegis app test`, and its result as text, JSON, JUnit and HTML |

mod examples;
pub(super) mod file;
mod gallery;
mod report;
mod test;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use domain::application::Trial;
use engine::lab::{Lab, LabConfig};
use engine::output;
use scheduler_rules::verdict::{FailureCause, FindingKind};
use scheduler_rules::{advice, check};
use testers::application::{Application, PrepareError, PreparedApplication};
use tokio_util::sync::CancellationToken;

use super::command::{self, EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK, EXIT_USAGE};
use super::waiting;
use crate::application::recorded::ExampleSet;
use crate::matrix::address::lab_url;

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Write a working application with its aegis.toml into a folder.
    #[command(allow_missing_positional = true)]
    Example {
        /// shell (the default, which needs only sh, curl and redis-cli), spring-scheduled, spring-shedlock,
        /// spring-shedlock-mariadb, quartz, db-scheduler, celery-redbeat, apscheduler, bullmq, pg-boss, river, or a recipe
        /// such as database-lease-java.
        name: Option<String>,
        folder: PathBuf,
    },
    /// Run the application without faults, and say what is wrong with its set-up.
    Check {
        /// The application's aegis.toml, or its folder.
        #[arg(default_value = scheduler_rules::manifest::FILE)]
        file: PathBuf,
        #[command(flatten)]
        lab: Box<LabConfig>,
    },
    /// Run the application under faults, and say whether each tick or item was paid exactly once.
    Test(Box<test::Args>),
    /// Install the gallery's applications, and test each of them.
    Gallery(Box<gallery::Args>),
    /// Install the recipes in all four languages, and those without their key in Go, and test each of them.
    Recipes(Box<gallery::Args>),
}

pub fn main(command: Command) -> ExitCode {
    match command {
        Command::Example { name, folder } => {
            let written = write_example(name.as_deref(), &folder);
            ExitCode::from(written.map(output::line).map_err(output::error).map_or(EXIT_USAGE, |()| EXIT_OK))
        }
        Command::Check { file, lab } => {
            let application = file::read(&file, file::REPLICAS).map_err(|error| vec![error]);
            let config = LabConfig { no_spare_arena: true, ..*lab };
            command::run(application, config, async |application, lab, cancel| {
                let status = check(application, &file, &lab, &cancel).await;
                lab.close().await;
                status
            })
        }
        Command::Test(args) => test::main(*args),
        Command::Gallery(args) => gallery::main(*args, ExampleSet::Gallery),
        Command::Recipes(args) => gallery::main(*args, ExampleSet::Recipes),
    }
}

/// Returns what to do next.
fn write_example(name: Option<&str>, folder: &Path) -> Result<String, String> {
    let all = [examples::gallery(), examples::recipes()].concat();
    let example = examples::find(&all, name.unwrap_or(examples::DEFAULT))?;
    example.install(folder)?;
    let quoted = quoted(folder);
    let mut text = format!(
        "The {} example is in {quoted}. Try it:\n    aegis app check {quoted}\n    aegis app test {quoted}",
        example.name
    );
    if name.is_none()
        && let Ok(example_like_folder) = examples::find(&all, &folder.file_name().unwrap_or_default().to_string_lossy())
        && example_like_folder.name != example.name
    {
        text += &format!(
            "\n\nA single argument names the folder. To get the {0} example, name both it and a new folder:\n    \
             aegis app example {0} my-{0}",
            example_like_folder.name
        );
    }
    Ok(text)
}

fn quoted(path: &Path) -> String {
    shlex::try_quote(&path.to_string_lossy()).unwrap_or_default().into_owned()
}

/// Runs the application's `setup`. Returns `None` if the user has stopped the command.
async fn prepare(
    application: Application,
    lab: &Arc<Lab>,
    cancel: &CancellationToken,
) -> Option<Result<PreparedApplication, PrepareError>> {
    let awaited = if application.setup.is_some() {
        "the stores to start and `setup` to end"
    } else {
        scheduler_rules::waiting::STORES
    };
    cancel.run_until_cancelled(waiting::with_status(|| awaited.to_owned(), application.prepare(lab.clone()))).await
}

async fn check(application: Application, file: &Path, lab: &Arc<Lab>, cancel: &CancellationToken) -> u8 {
    output::error(format_args!("starting {} replicas, and watching a few ticks ...", application.replicas));
    let measured = match prepare(application, lab, cancel).await {
        Some(Ok(prepared)) => {
            waiting::with_status(|| prepared.awaited(), prepared.measure(Trial::Healthy, cancel)).await
        }
        Some(Err(error @ PrepareError::Setup(_))) => {
            output::line(format_args!("WRONG  {error}"));
            return EXIT_MISMATCH;
        }
        Some(Err(error)) => return test::print_error(&error),
        None => return EXIT_INCONCLUSIVE,
    };
    let verdict = &measured.verdict;
    for text in measured.history.as_deref().into_iter().flat_map(check::passed) {
        output::line(format_args!("ok     {text}"));
    }
    let remedy = advice::remedy(verdict, &lab_url(lab.data_dir().root()));
    let early = verdict.early.map(|early| early.to_string());
    for text in verdict.remarks.iter().chain(&early) {
        output::line(format_args!("note   {text}"));
    }
    let mut warnings: Vec<String> = measured.history.as_deref().map(check::warnings).unwrap_or_default();
    warnings.extend(verdict.owner_is_process_id.clone());
    for text in &warnings {
        output::line(format_args!("WARNING  {text}"));
    }
    if let Some(flaw) = &measured.flaw {
        output::line(format_args!("WRONG  {flaw}"));
        return EXIT_MISMATCH;
    }
    let explanation = verdict.sentences.join(" ");
    if verdict.has(FindingKind::Inconclusive) {
        output::line(format_args!("INCONCLUSIVE  {explanation}"));
        return EXIT_INCONCLUSIVE;
    }
    if verdict.causes.contains(&FailureCause::NeverGranted) {
        output::line(format_args!("WRONG  {explanation}\n{}", remedy.unwrap_or_default()));
        return EXIT_MISMATCH;
    }
    let file = quoted(file);
    output::line(format_args!("\nWithout a fault: {}. {explanation}", verdict.summary()));
    let next_step = match remedy {
        Some(remedy) => format!("{remedy}\nThe faults can be tried, but will show the same"),
        None if warnings.is_empty() => "The set-up works. Now try the faults".to_owned(),
        None => "The faults can be tried, but the results may be wrong while a warning stands".to_owned(),
    };
    output::line(format_args!("{next_step}:\n    aegis app test {file}"));
    EXIT_OK
}
