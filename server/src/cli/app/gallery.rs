//! `aegis app gallery` and `aegis app recipes`: install a set of examples into the user's cache, and test them all.

mod results_file;

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::{fs, io};

use domain::application::{Profile, Trial};
use engine::lab::{Lab, LabConfig};
use engine::output;
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use scheduler_rules::gallery::{Gallery, GalleryResults, RecordedVerdict};
use scheduler_rules::history::History;
use scheduler_rules::manifest::{self, Manifest};
use scheduler_rules::verdict::FindingKind;
use testers::application::{Application, FaultResult, PreparedApplication};
use testers::matrix::report::default_folder;
use tokio_util::sync::CancellationToken;

use super::examples::{self, Example};
use super::{file, test};
use crate::application::files::{RunFiles, RunNames};
use crate::application::recorded::{self, ExampleSet};
use crate::cli::command::{self, EXIT_INCONCLUSIVE, EXIT_OK};
use crate::cli::{gallery, waiting};

/// This file in an application's folder says that the installation has succeeded.
const INSTALLED_MARKER_FILE: &str = ".installed";
const STOPPED_MESSAGE: &str = "the test was stopped";

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The applications to test (default: all).
    names: Vec<String>,
    /// Record each result in this JSON file as it arrives, and the runs in a folder beside the file.
    #[arg(long, value_name = "FILE")]
    update: Option<PathBuf>,
    /// Try only the faults whose result in that file is missing, outdated or inconclusive, or whose run is missing. A
    /// change to a recipe outdates its results. Other results of older rules are judged again from their runs.
    #[arg(long, requires = "update")]
    resume: bool,
    /// How many applications to test at once. Each test plans its runs for the whole machine.
    #[arg(long, value_name = "NUMBER", default_value = "1")]
    jobs: NonZeroUsize,
    #[command(flatten)]
    lab: LabConfig,
}

/// An installed application, and the faults to try.
struct GalleryTask {
    application: Application,
    folder: PathBuf,
    digest: Option<String>,
    trials: Vec<Trial>,
}

struct GalleryTest {
    args: Args,
    set: ExampleSet,
    lab: Arc<Lab>,
    cancel: CancellationToken,
}

pub(super) fn main(args: Args, set: ExampleSet) -> ExitCode {
    let tasks = plan(&args, set).map_err(|error| vec![error]);
    let config = LabConfig { no_spare_arena: true, ..args.lab.clone() };
    command::run(tasks, config, |tasks, lab, cancel| GalleryTest { args, set, lab, cancel }.run(tasks))
}

/// An application that cannot be installed does not keep the others from being tested.
fn plan(args: &Args, set: ExampleSet) -> Result<Vec<Result<GalleryTask, String>>, String> {
    let all = match set {
        ExampleSet::Gallery => examples::gallery(),
        ExampleSet::Recipes => examples::recipes(),
    };
    let named_examples = args.names.iter().map(|name| examples::find(&all, name)).collect::<Result<Vec<_>, _>>()?;
    let mut earlier_results = args.update.as_deref().map(results_file::open).transpose()?.unwrap_or_default();
    let default_examples = all.into_iter().filter(|example| recorded::find(&example.name).is_some());
    let chosen: Vec<Example> = if named_examples.is_empty() { default_examples.collect() } else { named_examples };
    if let Some(file) = args.update.as_deref().filter(|_| args.resume) {
        for example in chosen.iter().filter(|example| earlier_results.contains_key(&example.name)) {
            judge_again(file, &example.name)?;
        }
        earlier_results = results_file::read(file)?;
    }
    let task = |example: &Example| {
        let trials = faults_to_test(args, set, &earlier_results, example);
        if trials.is_empty() {
            output::line(format_args!("{}: all results are up to date", example.name));
            return None;
        }
        Some(install(example, trials))
    };
    Ok(chosen.iter().filter_map(task).collect())
}

/// Brings an application's results up to today's rules, as far as their runs are recorded.
fn judge_again(file: &Path, name: &str) -> Result<(), String> {
    results_file::update(file, name, |results| {
        for (trial, result) in &mut results.faults {
            let run = fs::read(recorded::run_file(file, name, *trial)).and_then(|bytes| recorded::unpack(&bytes));
            if let Some(history) = run.ok().and_then(|events| History::of(events.iter().map(Arc::as_ref))) {
                result.judge_again(&history);
            }
        }
        Ok(())
    })
}

fn faults_to_test(args: &Args, set: ExampleSet, earlier_results: &Gallery, example: &Example) -> Vec<Trial> {
    let name = &example.name;
    let results = earlier_results.get(name).filter(|results| results.digest == example.digest);
    let resumed = args.update.as_deref().filter(|_| args.resume).zip(results);
    let profile = profile_of(example);
    let is_done = |trial: Trial| {
        let lacks_run =
            |file: &Path| set.max_run_bytes(trial).is_some() && !recorded::run_file(file, name, trial).exists();
        let is_recorded = |(file, results): (&Path, &GalleryResults)| {
            profile.is_some_and(|profile| results.has_current_result(trial, &profile))
                && (!lacks_run(file) || results.faults[&trial].verdict.has(FindingKind::NotApplicable))
        };
        resumed.is_some_and(is_recorded)
    };
    recorded::faults_of(name).into_iter().filter(|trial| !is_done(*trial)).collect()
}

fn profile_of(example: &Example) -> Option<Profile> {
    let (_, content) = example.files.iter().find(|(path, _)| path == Path::new(manifest::FILE))?;
    Some(Manifest::parse(&String::from_utf8_lossy(content)).ok()?.profile)
}

/// Keeps an earlier installation of the same files.
fn install(example: &Example, trials: Vec<Trial>) -> Result<GalleryTask, String> {
    let folder = gallery::cache()?.join("applications").join(&example.name);
    let is_same = |(path, content): &(PathBuf, Vec<u8>)| fs::read(folder.join(path)).is_ok_and(|old| old == *content);
    if !folder.join(INSTALLED_MARKER_FILE).exists() || !example.files.iter().all(is_same) {
        _ = fs::remove_dir_all(&folder);
        example.install(&folder)?;
        fs::write(folder.join(INSTALLED_MARKER_FILE), "").map_err(|error| format!("{}: {error}", folder.display()))?;
    }
    Ok(GalleryTask {
        application: file::read(&folder, file::REPLICAS)?,
        folder,
        digest: example.digest.clone(),
        trials,
    })
}

impl GalleryTest {
    async fn run(self, tasks: Vec<Result<GalleryTask, String>>) -> u8 {
        let tests = tasks.into_iter().map(|task| self.test(task));
        let tested: Vec<_> = stream::iter(tests).buffer_unordered(self.args.jobs.get()).collect().await;
        self.lab.close().await;
        let errors: Vec<String> = tested.into_iter().filter_map(Result::err).collect();
        errors.iter().for_each(output::error);
        if errors.is_empty() { EXIT_OK } else { EXIT_INCONCLUSIVE }
    }

    async fn test(&self, task: Result<GalleryTask, String>) -> Result<(), String> {
        let task = task?;
        self.measure_all(&task).await.map_err(|error| format!("{}: {error}", task.application.name))
    }

    /// Fails if a run is inconclusive.
    async fn measure_all(&self, task: &GalleryTask) -> Result<(), String> {
        let name = &task.application.name;
        let prepared =
            super::prepare(task.application.clone(), &self.lab, &self.cancel).await.ok_or(STOPPED_MESSAGE)?;
        let prepared = prepared.map_err(|error| error.to_string())?;
        let forecast = async {
            if let Some(forecast) = prepared.forecast(&task.trials, &self.cancel).await {
                output::error(format_args!("{name}: {forecast}"));
            }
        };
        let names = RunFiles::list(&default_folder(&self.lab), &task.application).next_served_test();
        let runs = join_all(task.trials.iter().map(|trial| self.measure(task, &prepared, *trial, &names)));
        let (results, ()) =
            tokio::join!(waiting::with_status(|| format!("{name}: {}", prepared.awaited()), runs), forecast);
        results.into_iter().collect()
    }

    async fn measure(
        &self,
        task: &GalleryTask,
        prepared: &PreparedApplication,
        trial: Trial,
        names: &RunNames,
    ) -> Result<(), String> {
        let name = &task.application.name;
        let measured = prepared.measure(trial, &self.cancel).await;
        let is_inconclusive = measured.verdict.has(FindingKind::Inconclusive);
        if is_inconclusive && self.cancel.is_cancelled() {
            return Err(STOPPED_MESSAGE.to_owned());
        }
        test::save(&measured, &default_folder(&self.lab), names.stem(trial.name())).await?;
        if let Some(flaw) = measured.flaw {
            return Err(flaw);
        }
        if let Some(file) = &self.args.update {
            self.record(task, trial, &measured, file).await?;
        }
        output::line(format_args!("{name}, {}: {}", trial.name(), measured.verdict.label()));
        match is_inconclusive {
            true => Err(format!("{} is inconclusive. {}", trial.name(), measured.verdict.sentences.join(" "))),
            false => Ok(()),
        }
    }

    /// Compresses and waits for the file on another thread, because the other runs must keep time meanwhile.
    async fn record(
        &self,
        task: &GalleryTask,
        trial: Trial,
        measured: &FaultResult,
        file: &Path,
    ) -> Result<(), String> {
        let name = task.application.name.clone();
        let measured = measured.clone();
        let file = file.to_owned();
        let run = recorded::run_file(&file, &name, trial);
        let mut folders = vec![task.folder.clone(), self.lab.data_dir().root().to_owned()];
        // A stack trace may name a runtime in the home folder. In some containers that folder is `/`.
        folders.extend(std::env::home_dir().filter(|home| home.parent().is_some()));
        let digest = task.digest.clone();
        let profile = task.application.profile;
        let max_bytes = self.set.max_run_bytes(trial).filter(|_| !measured.events.is_empty());
        let change = move |results: &mut GalleryResults| {
            results.keep_only(digest);
            record_result(results, trial, &profile, &measured, &run, max_bytes, &folders)
        };
        let written = tokio::task::spawn_blocking(move || results_file::update(&file, &name, change));
        written.await.map_err(|error| error.to_string())?
    }
}

/// Records a result, and writes its run to the file `run` if `max_bytes` is set. Neither names the `folders` of this
/// machine.
fn record_result(
    results: &mut GalleryResults,
    trial: Trial,
    profile: &Profile,
    measured: &FaultResult,
    run: &Path,
    max_bytes: Option<usize>,
    folders: &[PathBuf],
) -> io::Result<()> {
    let redact = |text: String| folders.iter().fold(text, |text, folder| text.replace(&*folder.to_string_lossy(), "."));
    let verdict = serde_json::from_str(&redact(serde_json::to_string(&measured.verdict)?))?;
    match (results.record(trial, profile, RecordedVerdict::new(&verdict, today())), max_bytes) {
        (true, Some(max_bytes)) => results_file::replace(run, &recorded::pack(&measured.events, max_bytes, redact)?),
        (true, None) if run.exists() => fs::remove_file(run),
        _ => Ok(()),
    }
}

fn today() -> String {
    chrono::Utc::now().date_naive().to_string()
}
