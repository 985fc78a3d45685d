//! `aegis app gallery` and `aegis app recipes`: install a set of examples into the user's cache, and test them all.

use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use engine::application::{Application, Prepared};
use engine::lab::{Lab, LabConfig};
use engine::output;
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use indicatif::ProgressBar;
use locks::application::Trial;
use schedulers::gallery::{Gallery, Results};
use schedulers::verdict::Word;
use tokio_util::sync::CancellationToken;

use super::examples::{self, Example};
use super::{file, test};
use crate::cli::command::{self, EXIT_INCONCLUSIVE, EXIT_OK};
use crate::cli::{gallery, matrix};
use crate::matrix::report::default_folder;

const MAX_FILE_BYTES: usize = 1 << 20;

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The applications to test (default: all).
    names: Vec<String>,
    /// Record their results in this JSON file, such as examples/measured.json. The gallery adds to the results in it.
    #[arg(long, value_name = "FILE")]
    update: Option<PathBuf>,
    /// How many applications to test at once. Each may need 8 GB of memory.
    #[arg(long, value_name = "NUMBER", default_value = "1")]
    jobs: NonZeroUsize,
    #[command(flatten)]
    lab: LabConfig,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Set {
    /// Results may vary, so each application is tested twice, and the recorded results are kept.
    Gallery,
    /// A recipe has one result for each fault, which replaces the recorded one.
    Recipes,
}

pub(super) fn main(args: Args, set: Set) -> ExitCode {
    let (all, rounds) = match set {
        Set::Gallery => (examples::gallery(), 2),
        Set::Recipes => (examples::recipes(), 1),
    };
    let named = args.names.iter().map(|name| examples::find(&all, name)).collect::<Result<Vec<_>, _>>();
    let input = named.and_then(|named| {
        args.update.as_deref().map(read).transpose()?;
        let chosen = if named.is_empty() { all } else { named };
        Ok(chosen.into_iter().map(install).collect::<Vec<_>>())
    });
    let config = LabConfig { no_spare_arena: true, ..args.lab.clone() };
    command::run(input.map_err(|error| vec![error]), config, async |applications, lab, cancel| {
        let bar = matrix::progress(applications.len() * rounds * Trial::ALL.len(), "runs");
        let tests = applications.into_iter().map(|application| async {
            let application = application?;
            let results = measure(&application, rounds, &lab, &bar, &cancel).await;
            let results = results.map_err(|error| format!("{}: {error}", application.name))?;
            bar.suspend(|| report(&application.name, results, args.update.as_deref(), set))
        });
        let tested = stream::iter(tests).buffer_unordered(args.jobs.get());
        let errors: Vec<String> = tested.filter_map(async |tested| tested.err()).collect().await;
        bar.finish_and_clear();
        lab.close().await;
        errors.iter().for_each(output::error);
        if errors.is_empty() { EXIT_OK } else { EXIT_INCONCLUSIVE }
    })
}

fn read(file: &Path) -> Result<Gallery, String> {
    let text = command::read_text(file, MAX_FILE_BYTES)?;
    engine::text::from_json(text.as_bytes())
        .map_err(|error| format!("{} has no results of the gallery, because {error}", file.display()))
}

fn install(example: Example) -> Result<Application, String> {
    let folder = gallery::cache()?.join("applications").join(&example.name);
    _ = fs::remove_dir_all(&folder);
    example.install(&folder)?;
    file::read(&folder, file::REPLICAS)
}

/// Fails if a run is inconclusive.
async fn measure(
    application: &Application,
    round_count: usize,
    lab: &Arc<Lab>,
    bar: &ProgressBar,
    cancel: &CancellationToken,
) -> Result<Results, String> {
    let mut rounds = Vec::new();
    for _ in 0..round_count {
        let prepared = super::prepare(application.clone(), lab, cancel).await.ok_or("the test was stopped")?;
        rounds.push(prepared.map_err(|error| error.to_string())?);
    }
    let runs = (1..).zip(&rounds).flat_map(|round| Trial::ALL.map(|trial| (round, trial)));
    let runs = runs.map(async |((round, prepared), trial): ((usize, &Prepared), Trial)| {
        let measured = prepared.measure(trial, cancel).await;
        bar.inc(1);
        test::save(&measured, &default_folder(lab), &format!("{}--app.{}.{round}", trial.name(), application.name))?;
        match measured.verdict.has(Word::Inconclusive) {
            true => Err(format!("{} is inconclusive. {}", trial.name(), measured.verdict.sentences.join(" "))),
            false => Ok((trial, measured.verdict)),
        }
    });
    let mut results = Results { date: chrono::Utc::now().date_naive().to_string(), ..Results::default() };
    for run in join_all(runs).await {
        let (trial, verdict) = run?;
        results.add(trial, &verdict);
    }
    Ok(results)
}

fn report(name: &str, mut results: Results, update: Option<&Path>, set: Set) -> Result<(), String> {
    output::line(name);
    for (result, faults) in results.by_result() {
        output::line(format_args!("    {result}: {}", faults.join(", ")));
    }
    let Some(file) = update else { return Ok(()) };
    let mut gallery = read(file)?;
    if let Some(earlier) = gallery.remove(name).filter(|_| set == Set::Gallery) {
        results.keep(earlier);
    }
    gallery.insert(name.to_owned(), results);
    let json = serde_json::to_string_pretty(&gallery).map_err(|error| error.to_string())?;
    fs::write(file, json + "\n").map_err(|error| format!("{}: {error}", file.display()))
}
