//! The table of `aegis serve --app`: the latest result of each fault, and the runs that are under way. All visitors see
//! the same table. It also shows the results of `aegis app test`, and its own runs are stored like any other.
//!
//! A `Trial` is one fault that an application is tested under.

pub mod files;
pub mod recorded;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use app::application::{ApplicationPage, FaultRow, RecordedResult};
use app::run::data::AppResult;
use domain::application::{Store, Trial};
use domain::event::Kind;
use engine::lab::Lab;
use futures_util::future::join_all;
use parking_lot::Mutex;
use scheduler_rules::advice::{self, AppAdvice};
use scheduler_rules::check;
use scheduler_rules::history::History;
use scheduler_rules::outside_lock::OutsideLock;
use scheduler_rules::requirement::Requirement;
use scheduler_rules::verdict::AppVerdict;
use testers::application::{Application, PreparedApplication};
use testers::matrix::report::default_folder;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::files::RunFiles;
use crate::control::archive::RunArchive;

pub struct AppResultsTable {
    lab: Arc<Lab>,
    archive: RunArchive,
    application: Application,
    state: Mutex<TableState>,
    /// The time and size of each recorded run's file when it was last read.
    file_versions: Mutex<BTreeMap<Trial, Option<(SystemTime, u64)>>>,
    closing: CancellationToken,
    tasks: TaskTracker,
}

#[derive(Default)]
struct TableState {
    verdicts: BTreeMap<Trial, AppVerdict>,
    outside_lock: OutsideLock,
    /// The stored run of each result that was measured on this page.
    run_ids: BTreeMap<Trial, String>,
    recorded: BTreeMap<Trial, RecordedResult>,
    /// When the run behind each result ended.
    ended_at: BTreeMap<Trial, SystemTime>,
    /// When the latest test began, on the page or in a terminal.
    latest_test_began_at: Option<SystemTime>,
    running: BTreeSet<Trial>,
    /// Why the latest runs could not begin.
    problem: Option<String>,
}

impl TableState {
    fn add(&mut self, trial: Trial, mut verdict: AppVerdict, history: Option<&History>) {
        if let Some(history) = history {
            self.outside_lock.add_run(history);
            if trial == Trial::Healthy {
                verdict.remarks.extend(check::warnings(history));
            }
        }

        self.verdicts.insert(trial, verdict);
        advice::compare_with_healthy(&mut self.verdicts);
    }

    fn forget(&mut self, trial: Trial) {
        self.verdicts.remove(&trial);
        self.outside_lock.forget(trial);
        self.run_ids.remove(&trial);
        self.recorded.remove(&trial);
        self.ended_at.remove(&trial);
    }

    /// The lab cannot tell whether the application has changed between two tests, so it names the older results.
    fn outdated_notice(&self) -> Option<String> {
        let outdated = self.ended_at.iter().filter(|(_, ended)| Some(**ended) < self.latest_test_began_at);
        let names = Vec::from_iter(outdated.map(|(trial, _)| trial.name())).join(", ");
        if names.is_empty() || !self.running.is_empty() {
            return None;
        }
        Some(format!(
            "This summary includes results from before your latest test: {names}. If you have changed the job since \
             then, run them again."
        ))
    }
}

#[derive(Debug, thiserror::Error)]
#[error("The application is being tested. Wait until those runs have ended.")]
pub struct Busy;

/// Says how an application is run, as in "2 replicas on redis, a tick every 10 s".
pub fn describe(application: &Application) -> String {
    let Application { profile, replicas, .. } = application;
    let replicas = if *replicas == 1 { "1 replica".to_owned() } else { format!("{replicas} replicas") };
    let name = |store: Store| if store == Store::Other { "a store of its own" } else { store.name() };
    let stores: Vec<&str> = profile.store.iter().map(name).collect();
    let store = if stores.is_empty() { "without a store".to_owned() } else { format!("on {}", stores.join(" and ")) };
    format!("{replicas} {store}, {}", profile.rhythm())
}

fn time_and_size(file: &Path) -> Option<(SystemTime, u64)> {
    let metadata = fs::metadata(file).ok()?;
    Some((metadata.modified().ok()?, metadata.len()))
}

/// Reads the recorded run of a fault, unless the application had other settings then.
fn read_recorded(file: &Path, application: &Application, trial: Trial) -> Option<(History, RecordedResult)> {
    let stem = file.file_stem()?.to_str()?.to_owned();
    let json = fs::read(file).ok()?;
    let events = crate::upgrade::exported_run(&json).ok()?.events;
    let history = History::of(events.iter().map(|event| &**event))?;
    let Kind::Began { setup, wall_ms, .. } = &events.first()?.kind else { return None };
    let time = chrono::DateTime::from_timestamp_millis(*wall_ms)?.format("%F %R UTC").to_string();
    let has_same_settings = history.profile == application.profile && setup.replicas.len() == application.replicas;
    (has_same_settings && history.trial == trial).then_some((history, RecordedResult { stem, time }))
}

impl AppResultsTable {
    pub fn new(lab: Arc<Lab>, archive: RunArchive, application: Application) -> Arc<AppResultsTable> {
        let mut state = TableState::default();
        for trial in Trial::every() {
            if let Some(verdict) = application.not_applicable(trial) {
                state.verdicts.insert(trial, verdict);
            }
        }
        Arc::new(AppResultsTable {
            lab,
            archive,
            application,
            state: Mutex::new(state),
            file_versions: Mutex::default(),
            closing: CancellationToken::new(),
            tasks: TaskTracker::new(),
        })
    }

    /// Starts the runs of these faults, which are then stored for `learner`.
    pub fn start(self: &Arc<Self>, trials: &[Trial], learner: String) -> Result<(), Busy> {
        let applicable = trials.iter().copied().filter(|trial| self.application.not_applicable(*trial).is_none());
        let mut trials: BTreeSet<Trial> = applicable.collect();
        let mut state = self.state.lock();
        if !state.running.is_empty() {
            return Err(Busy);
        }
        if !trials.is_empty() {
            // The run without a fault goes on beside any other, and no result can be trusted without it.
            trials.insert(Trial::Healthy);
            state.running.clone_from(&trials);
            state.problem = None;
            state.latest_test_began_at = Some(SystemTime::now());
            self.tasks.spawn(self.clone().run(trials, learner));
        }
        Ok(())
    }

    /// Runs `setup` anew each time, because the user may have rebuilt the application.
    async fn run(self: Arc<Self>, trials: BTreeSet<Trial>, learner: String) {
        match self.closing.run_until_cancelled(self.application.clone().prepare(self.lab.clone())).await {
            Some(Ok(prepared)) => {
                _ = join_all(trials.iter().map(|trial| self.measure(&prepared, *trial, &learner))).await
            }
            Some(Err(error)) => {
                let mut state = self.state.lock();
                state.problem = Some(error.to_string());
                state.running.clear();
            }
            None => {}
        }
    }

    async fn measure(&self, prepared: &PreparedApplication, trial: Trial, learner: &str) {
        let measured = prepared.measure(trial, &self.closing).await;
        let saved = match measured.events.is_empty() {
            true => None,
            false => Some(self.archive.save(Some(learner), &measured.events).await),
        };

        let mut state = self.state.lock();
        state.forget(trial);
        state.ended_at.insert(trial, SystemTime::now());
        match saved {
            Some(Ok(run)) => _ = state.run_ids.insert(trial, run),
            Some(Err(error)) => {
                state.problem = Some(format!("The run of {} could not be stored: {error}", trial.name()))
            }
            None => {}
        }
        state.add(trial, measured.verdict, measured.history.as_deref());
        state.running.remove(&trial);
    }

    /// Takes over what `aegis app test` has recorded since the last call.
    fn read_new_results(&self) {
        let mut file_versions = self.file_versions.lock();
        let files = RunFiles::list(&default_folder(&self.lab), &self.application);
        for trial in Trial::every().filter(|trial| self.application.not_applicable(*trial).is_none()) {
            let file = files.latest_run(trial);
            let version = file.and_then(time_and_size);
            if file_versions.insert(trial, version) == Some(version) {
                continue;
            }
            let run = file.and_then(|file| read_recorded(file, &self.application, trial));
            let result = run.map(|(history, recorded)| (AppVerdict::of(&history), history, recorded));

            let mut state = self.state.lock();
            if state.recorded.contains_key(&trial) {
                state.forget(trial);
            }
            if let (Some((modified_at, _)), Some((verdict, history, recorded))) = (version, result)
                && state.ended_at.get(&trial).is_none_or(|known_end| *known_end < modified_at)
            {
                state.forget(trial);
                state.add(trial, verdict, Some(&history));
                state.recorded.insert(trial, recorded);
                state.ended_at.insert(trial, modified_at);
            }
        }
        let began = files.latest_start_marker().and_then(time_and_size).map(|(time, _)| time);
        let mut state = self.state.lock();
        state.latest_test_began_at = state.latest_test_began_at.max(began);
    }

    /// Blocks while it reads and judges new recorded runs.
    pub fn page(&self) -> ApplicationPage {
        self.read_new_results();
        let state = self.state.lock();
        let Application { profile, replicas, .. } = &self.application;
        let requirement = Requirement::new(profile.promise, &[]);
        let row = |trial: Trial| FaultRow {
            trial,
            section: requirement.section(trial, state.verdicts.get(&trial)),
            applies: self.application.not_applicable(trial).is_none(),
            is_running: state.running.contains(&trial),
            shown: state.verdicts.get(&trial).map(AppResult::of),
            run: state.run_ids.get(&trial).cloned(),
            recorded: state.recorded.get(&trial).cloned(),
        };
        // The faults of `--thorough` appear once the command has tried them.
        let is_shown = |trial: &Trial| {
            Trial::ALL.contains(trial)
                || state.running.contains(trial)
                || state.run_ids.contains_key(trial)
                || state.recorded.contains_key(trial)
        };
        let mut advice = AppAdvice::of(&state.verdicts, profile, *replicas, requirement, "");
        if state.running.is_empty() && state.verdicts.values().any(AppVerdict::is_measured) {
            let conclusion = state.outside_lock.apply_to(requirement.conclusion(&state.verdicts));
            advice.opening.insert(0, conclusion.text);
        }
        let outdated_notice = state.outdated_notice();
        ApplicationPage {
            name: self.application.name.clone(),
            settings: describe(&self.application),
            rows: Trial::every().filter(is_shown).map(row).collect(),
            answer: outdated_notice.iter().chain(&advice.opening).cloned().collect(),
            advice: outdated_notice.into_iter().chain(advice.sentences()).collect(),
            problem: state.problem.clone(),
        }
    }

    /// Ends the runs that are under way, and stores them.
    pub async fn close(&self) {
        self.closing.cancel();
        self.tasks.close();
        self.tasks.wait().await;
    }
}
