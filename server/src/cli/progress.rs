//! `aegis progress`: lists the learners of a data folder or database, and writes the progress file of one. It is for
//! someone who has lost the cookie. A learner's id is a credential, so only its start is ever shown.

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use engine::error::LabError;
use engine::lab::{Lab, LabConfig};
use engine::output;

use super::command::{self, EXIT_INCONCLUSIVE, EXIT_OK, EXIT_USAGE};
use crate::control::Control;
use crate::tutor::progress::{ProgressFile, lesson_progress};

/// How many of an id's 32 characters are shown.
const PREFIX_CHARS: usize = 8;

#[derive(Clone, Debug, clap::Args)]
pub struct Args {
    /// Print the progress file of the learner whose id starts like this (default: list the learners).
    #[arg(value_name = "LEARNER")]
    learner: Option<String>,
    /// Write the progress to this new file instead.
    #[arg(long, value_name = "FILE", requires = "learner")]
    out: Option<PathBuf>,
    #[command(flatten)]
    lab: LabConfig,
}

#[derive(Debug, thiserror::Error)]
enum ProgressError {
    #[error("{0}")]
    Usage(String),
    #[error(transparent)]
    Lab(#[from] LabError),
}

pub fn main(args: Args) -> ExitCode {
    let runtime = command::runtime().map_err(|error| LabError::Lab(error.to_string()).into());
    let Err(error) = runtime.and_then(|runtime| runtime.block_on(Box::pin(run(args)))) else {
        return ExitCode::from(EXIT_OK);
    };

    output::error(&error);
    match error {
        ProgressError::Usage(_) | ProgressError::Lab(LabError::Config(_)) => ExitCode::from(EXIT_USAGE),
        ProgressError::Lab(_) => ExitCode::from(EXIT_INCONCLUSIVE),
    }
}

async fn run(args: Args) -> Result<(), ProgressError> {
    if let Some(control) = Control::already_running(&args.lab).await? {
        let result = list_or_export(&control, &args).await;
        control.close().await;
        return result;
    }

    let lab = Lab::open(LabConfig { no_spare_arena: true, ..args.lab.clone() }).await?;
    let result = async { list_or_export(&*Control::of(&lab).await?, &args).await }.await;
    lab.close().await;
    result
}

async fn list_or_export(control: &Control, args: &Args) -> Result<(), ProgressError> {
    output::error(control.place());
    match &args.learner {
        Some(prefix) => Box::pin(export(control, prefix, args.out.as_ref())).await,
        None => Ok(list(control).await?),
    }
}

async fn list(control: &Control) -> Result<(), LabError> {
    let learners = control.learners().await?;
    if learners.is_empty() {
        output::line("Nobody has saved any progress here.");
        return Ok(());
    }

    output::line("learner   last visit (UTC)  exercises passed  steps finished");
    for (id, seen_at) in learners {
        let steps = lesson_progress(control, &id).await?.steps();
        let name = |number| course::lesson::step(number).map_or("finale".to_owned(), |_| number.to_string());
        let finished: Vec<String> = steps.iter().filter(|step| step.is_done).map(|step| name(step.number)).collect();
        let finished = if finished.is_empty() { "none".to_owned() } else { finished.join(", ") };
        let passed = control.homework(&id).await?.iter().filter(|exercise| exercise.passed_at.is_some()).count();

        output::line(format_args!(
            "{id:.PREFIX_CHARS$}  {}  {passed:<16}  {finished}",
            seen_at.format("%Y-%m-%d %H:%M")
        ));
    }
    output::error("to get one's progress back, add LEARNER --out FILE to this command, and press Import on /lesson");
    Ok(())
}

async fn export(control: &Control, prefix: &str, out: Option<&PathBuf>) -> Result<(), ProgressError> {
    let mut learners = control.learners().await?;
    learners.retain(|(id, _)| id.starts_with(prefix));
    let [(learner, _)] = learners.as_slice() else {
        let count = if learners.is_empty() { "no learner has" } else { "several learners have" };
        let message = format!("{count} an id that starts with {prefix:?}. Run this command without it to list them");
        return Err(ProgressError::Usage(message));
    };

    let file = serde_json::json!(ProgressFile::of(control, learner).await?);
    let Some(out) = out else {
        output::line(file);
        return Ok(());
    };
    // An earlier file may be the only copy of other progress.
    let written = File::create_new(out).and_then(|mut new| new.write_all(file.to_string().as_bytes()));
    written.map_err(|error| ProgressError::Usage(format!("{}: {error}. Choose another name", out.display())))?;
    output::line(format_args!("Wrote {}. To use it, press Import on /lesson.", out.display()));
    Ok(())
}
