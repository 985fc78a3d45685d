//! Loads a learner's predictions, results and pending jobs for the matrix page. Predictions and results are stored in
//! the control plane. This module also builds jobs, but leaves queueing them to the caller.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};

use app::matrix::{
    CellName, Columns, Expected, MatrixPage, MatrixQuery, Measured, OpenedCell, PendingRun, Prediction, Race, Row,
    Score, ShownCell,
};
use app::run::picture::timeline::FinishedRun;
use app::ui::words;
use engine::error::LabError;
use engine::lab::Lab;
use engine::matrix::faults::{self, Fault};
use engine::matrix::{cell, expected};
use engine::own;
use engine::run::script;
use locks::guard::{Guard, guard_name};
use locks::setup::StrategyName;
use locks::strategy::{self, Info};
use scenario::Scenario;
use serde_json::{Value, json};

use super::job::{Job, Script, refusal};
use super::outdated;
use super::queue::{Key, MatrixQueue, coverage};
use super::report::Matrix;
use crate::control::Control;
use crate::control::archive::{RunArchive, RunArchiveError};
use crate::control::matrix::MeasuredRow;
use crate::live::Sessions;

/// The fault on which the matrix page compares the strategies by default.
const DEFAULT_RACE: &str = "pause-past-lease";
/// The maximum number of runs that are cached, ready for display, to speed up page reloads.
const MAX_CACHED: usize = 48;

#[derive(Debug, thiserror::Error)]
pub enum BoardError {
    #[error("There is no fault {name:?}. Choose from {}.", fault_names())]
    NoFault { name: String },
    #[error("The fault {fault} cannot happen to {strategy}, so there is nothing to run.")]
    NotApplicable { fault: &'static str, strategy: String },
    #[error("You have already seen the result of this cell, so you cannot predict it any more.")]
    AlreadyShown,
    /// The run's scenario cannot be repeated with other strategies. Contains the reason.
    #[error("{0}")]
    NoRace(String),
    #[error(transparent)]
    RunArchive(#[from] RunArchiveError),
    #[error(transparent)]
    Lab(#[from] LabError),
}

fn fault_names() -> String {
    faults::ALL.iter().map(|fault| fault.name).collect::<Vec<_>>().join(", ")
}

pub struct Board {
    lab: Arc<Lab>,
    archive: RunArchive,
    sessions: Arc<Sessions>,
    queue: Arc<MatrixQueue>,
    /// Recently shown runs by id.
    cache: Mutex<VecDeque<(String, Arc<FinishedRun>)>>,
    /// Snapshots of the scenarios in recent strategy comparisons, keyed by run id. See [`Board::pin_race_scenario`].
    race_scenarios: Mutex<VecDeque<(String, Arc<Scenario>)>>,
}

/// Everything that the page shows about one learner.
struct LearnerData {
    predictions: BTreeMap<(String, String, String), Prediction>,
    measured: BTreeMap<(String, String, String), Measured>,
    pending_run: BTreeMap<Key, PendingRun>,
    learner: String,
    columns: Vec<(String, Info)>,
}

impl LearnerData {
    fn cell(&self, script: &str, strategy: &str, guard: Option<Guard>, applies: bool) -> ShownCell {
        let key = (script.to_owned(), strategy.to_owned(), guard_name(guard));
        let job =
            Key { learner: self.learner.clone(), script: script.to_owned(), strategy: strategy.to_owned(), guard };
        ShownCell {
            strategy: strategy.to_owned(),
            applies,
            prediction: self.predictions.get(&key).copied(),
            measured: self.measured.get(&key).cloned(),
            pending_run: self.pending_run.get(&job).copied(),
        }
    }

    fn rows(&self, guard: Option<Guard>) -> Vec<Row> {
        let cells = |fault: &Fault| {
            self.columns.iter().map(|(name, info)| self.cell(fault.name, name, guard, fault.concerns(info))).collect()
        };
        let row = |fault: &Fault| Row {
            fault: fault.name.to_owned(),
            title: fault.title.to_owned(),
            group: fault.group.to_owned(),
            cells: cells(fault),
        };
        faults::ALL.iter().map(row).collect()
    }

    fn score(&self) -> Score {
        let mut score = Score::default();
        for (key, prediction) in &self.predictions {
            let measured = self.measured.get(key).filter(|measured| !measured.outdated);
            score.count(prediction.covered, measured.map(|measured| measured.coverage));
        }
        score
    }
}

impl Board {
    pub fn new(lab: Arc<Lab>, archive: RunArchive, sessions: Arc<Sessions>, queue: Arc<MatrixQueue>) -> Board {
        Board { lab, archive, sessions, queue, cache: Mutex::default(), race_scenarios: Mutex::default() }
    }

    pub fn fault(name: &str) -> Result<&'static Fault, BoardError> {
        faults::find(name).ok_or_else(|| BoardError::NoFault { name: name.to_owned() })
    }

    /// The name and description of the strategy in each matrix column. User-supplied locks come first, so that they are
    /// visible without scrolling.
    pub fn columns(&self) -> Vec<(String, Info)> {
        let own = own::all(&self.lab).into_iter().map(|lock| (lock.strategy().to_string(), lock.profile.info()));
        own.chain(strategy::ALL.iter().map(|info| (info.name.to_owned(), **info))).collect()
    }

    /// Builds the queue job that measures the matrix cell `name`.
    pub fn job(&self, name: &CellName, guard: Option<Guard>) -> Result<Job, BoardError> {
        let fault = Board::fault(&name.fault)?;
        let applies = self.columns().iter().any(|(column, info)| *column == name.strategy && fault.concerns(info));
        if !applies {
            return Err(BoardError::NotApplicable { fault: fault.title, strategy: name.strategy.clone() });
        }
        Ok(Job { script: Script::Fault(fault), strategy: name.strategy.as_str().into(), guard })
    }

    pub async fn predict(
        &self,
        learner: &str,
        name: &CellName,
        guard: Option<Guard>,
        covered: bool,
    ) -> Result<(), BoardError> {
        self.job(name, guard)?;
        let control = Control::of(&self.lab).await?;
        let stored = control.predict(learner, &name.fault, &name.strategy, &guard_name(guard), covered).await?;
        stored.then_some(()).ok_or(BoardError::AlreadyShown)
    }

    /// Returns a job for each cell that matches `filter` and has no up-to-date result.
    pub async fn unmeasured(
        &self,
        learner: &str,
        guard: Option<Guard>,
        filter: impl Fn(&CellName) -> bool,
    ) -> Result<Vec<Job>, BoardError> {
        let rows = self.learner_data(learner).await?.rows(guard);
        let unmeasured = rows.iter().flat_map(|row| {
            row.cells.iter().filter(|cell| cell.needs_run()).map(|cell| CellName::new(&cell.strategy, &row.fault))
        });
        unmeasured.filter(|name| filter(name)).map(|name| self.job(&name, guard)).collect()
    }

    /// Returns the jobs for a strategy comparison (race), one per strategy that has no result yet. If every strategy
    /// has a result, all are rerun.
    pub async fn race_jobs(&self, learner: &str, name: &str, guard: Option<Guard>) -> Result<Vec<Job>, BoardError> {
        let mut script = self.script(learner, name).await?;
        let data = self.learner_data(learner).await?;
        let all = self.race_lines(&data, &script, guard);
        let applicable: Vec<&ShownCell> = all.iter().filter(|cell| cell.applies).collect();
        let mut jobs: Vec<&ShownCell> = applicable.iter().copied().filter(|cell| cell.needs_run()).collect();
        if jobs.is_empty() {
            jobs.clone_from(&applicable);
        }
        if let Script::Run { id, scenario } = &mut script {
            self.pin_race_scenario(id, scenario, jobs.len() == applicable.len());
        }
        let job = |cell: &ShownCell| Job { script: script.clone(), strategy: cell.strategy.as_str().into(), guard };
        Ok(jobs.into_iter().map(job).collect())
    }

    /// Saves a snapshot of the scenario for a strategy comparison. All strategies then run the same steps, even if the
    /// live session continues. `restart` takes a new snapshot.
    fn pin_race_scenario(&self, id: &str, scenario: &mut Arc<Scenario>, restart: bool) {
        // Ignore mutex poisoning: a panic cannot leave an entry half written.
        let mut race_scenarios = self.race_scenarios.lock().unwrap_or_else(PoisonError::into_inner);
        match race_scenarios.iter().position(|(run, _)| run == id) {
            Some(at) if !restart => return scenario.clone_from(&race_scenarios[at].1),
            Some(at) => drop(race_scenarios.remove(at)),
            None if race_scenarios.len() >= MAX_CACHED => drop(race_scenarios.pop_front()),
            None => {}
        }
        race_scenarios.push_back((id.to_owned(), scenario.clone()));
    }

    /// Looks up the script for a strategy comparison. `name` comes from the URL, and is a fault name or a run id.
    async fn script(&self, learner: &str, name: &str) -> Result<Script, BoardError> {
        if let Some(fault) = faults::find(name) {
            return Ok(Script::Fault(fault));
        }
        if name.len() != 32 {
            return Err(BoardError::NoFault { name: name.to_owned() });
        }
        let scenario = match self.sessions.get(name) {
            Some(live) if live.owner() == learner => live.scenario(),
            Some(_) => return Err(RunArchiveError::NotFound.into()),
            None => script::of_log(&self.archive.log(name).await?.after(0)),
        };
        match refusal(&scenario) {
            Some(why) => Err(BoardError::NoRace(why)),
            None => Ok(Script::Run { id: name.to_owned(), scenario: Arc::new(scenario) }),
        }
    }

    /// Returns the rows of a strategy comparison: each strategy's result for `script`.
    fn race_lines(&self, data: &LearnerData, script: &Script, guard: Option<Guard>) -> Vec<ShownCell> {
        let applies = |info| match script {
            Script::Fault(fault) => fault.concerns(info),
            Script::Run { .. } => true,
        };
        data.columns.iter().map(|(name, info)| data.cell(script.name(), name, guard, applies(info))).collect()
    }

    async fn learner_data(&self, learner: &str) -> Result<LearnerData, LabError> {
        let control = Control::of(&self.lab).await?;
        // Read the jobs before the results: a job that ends in between is then shown as running, not as missing.
        let pending_run = self.queue.pending_run(learner);
        let predictions = control.predictions(learner).await?.into_iter().map(|row| {
            let prediction = Prediction { covered: row.covered, at_ms: row.said_at.timestamp_millis() };
            ((row.fault, row.strategy, row.guard), prediction)
        });
        let mut measured = BTreeMap::new();
        for row in control.measured(learner).await? {
            let (key, row) = read_row(&self.lab, row)?;
            measured.insert(key, row);
        }
        Ok(LearnerData {
            predictions: predictions.collect(),
            measured,
            pending_run,
            learner: learner.to_owned(),
            columns: self.columns(),
        })
    }

    /// Loads the matrix page for the guard, matrix cell and strategy comparison that `place` selects.
    pub async fn page(&self, learner: &str, place: MatrixQuery) -> Result<MatrixPage, BoardError> {
        let mut data = self.learner_data(learner).await?;
        let score = data.score();
        data.columns.retain(|(name, _)| is_shown(place.columns, name));
        let rows = data.rows(place.guard);
        let opened = match &place.cell {
            Some(name) => Some(self.opened(&rows, name, place.guard).await?),
            None => None,
        };
        let race = self.race(&data, &place).await?;
        let strategies = data.columns.iter().map(|(name, _)| name.clone()).collect();
        Ok(MatrixPage { score, place, strategies, rows, opened, race })
    }

    async fn opened(&self, rows: &[Row], name: &CellName, guard: Option<Guard>) -> Result<OpenedCell, BoardError> {
        let row = rows.iter().find(|row| row.fault == name.fault);
        let row = row.ok_or_else(|| BoardError::NoFault { name: name.fault.clone() })?;
        let cell = row.cells.iter().find(|cell| cell.strategy == name.strategy && cell.applies).ok_or_else(|| {
            let fault = faults::find(&name.fault).map_or("This", |fault| fault.title);
            BoardError::NotApplicable { fault, strategy: name.strategy.clone() }
        })?;
        let expected = expected::of(&name.fault, &name.strategy).map(|expected| Expected {
            coverage: expected.with_guard(guard),
            limit: expected.limit(guard),
            why: expected.why.clone(),
        });
        Ok(OpenedCell::new(row, cell, expected, self.stored_run(cell).await.as_deref()))
    }

    async fn race(&self, data: &LearnerData, place: &MatrixQuery) -> Result<Race, BoardError> {
        let name = place.race.as_deref().unwrap_or(DEFAULT_RACE);
        let script = self.script(&data.learner, name).await?;
        let mut lines = Vec::new();
        for cell in self.race_lines(data, &script, place.guard) {
            let run = self.stored_run(&cell).await;
            lines.push((cell, run));
        }
        let (title, scenario) = match &script {
            Script::Fault(fault) => (fault.title.to_owned(), any_scenario(fault)),
            Script::Run { id, scenario } => {
                (format!("run {}", id.get(..4).unwrap_or(id)), Some(Scenario::clone(scenario)))
            }
        };
        let setup = scenario.map_or_else(String::new, |scenario| {
            let setup = scenario.setup;
            format!(
                "lease {lease} ms, work {work} ms, at the bank: {guard}; all runs share one time axis",
                lease = words::grouped(setup.lease_ms),
                work = words::grouped(setup.work_ms),
                guard = film::guard_title(place.guard).to_lowercase()
            )
        });
        Ok(Race::new(name.to_owned(), title, setup, &lines))
    }

    /// Loads the run that produced the cell's result, ready for display. Returns `None` if the run is missing or
    /// unreadable.
    async fn stored_run(&self, cell: &ShownCell) -> Option<Arc<FinishedRun>> {
        let run = cell.measured.as_ref()?.run.as_ref()?;
        if let Some((_, finished)) = self.cache().iter().find(|(id, _)| id == run) {
            return Some(finished.clone());
        }
        match self.archive.log(run).await {
            Ok(log) => {
                let events = log.after(0);
                let finished = Arc::new(FinishedRun::of(events.iter().map(Arc::as_ref)));
                let mut cache = self.cache();
                if cache.len() >= MAX_CACHED {
                    cache.pop_front();
                }
                cache.push_back((run.clone(), finished.clone()));
                Some(finished)
            }
            Err(error) => {
                tracing::warn!(%error, run, "cannot show the run of a matrix cell");
                None
            }
        }
    }

    /// Locks the run cache. Ignores mutex poisoning, because a panic cannot leave an entry half written.
    fn cache(&self) -> std::sync::MutexGuard<'_, VecDeque<(String, Arc<FinishedRun>)>> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Stores a run that `aegis matrix` has recorded in the data folder, and returns its id.
    pub async fn store_recorded(&self, learner: &str, stem: &str) -> Result<String, BoardError> {
        if !stem.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)) {
            return Err(RunArchiveError::NotFound.into());
        }
        let file = super::report::default_folder(&self.lab).join(format!("{stem}.json"));
        let json = tokio::fs::read(file).await.map_err(|_| RunArchiveError::NotFound)?;
        let export =
            engine::run::export::Export::read(&json).map_err(|error| RunArchiveError::Broken(error.to_string()))?;
        Ok(self.archive.save(Some(learner), &export.events).await?)
    }

    /// Returns the learner's matrix for `guard` as JSON, for `/api/matrix`.
    pub async fn json(&self, learner: &str, guard: Option<Guard>) -> Result<Value, BoardError> {
        let data = self.learner_data(learner).await?;
        let rows = data.rows(guard);
        let cells = rows.iter().flat_map(|row| {
            row.cells.iter().filter(|cell| cell.applies).map(|cell| {
                let measured = cell.measured.as_ref();
                json!({
                    "cell": CellName::new(&cell.strategy, &row.fault).to_string(),
                    "predicted": cell.prediction.map(|prediction| prediction.covered),
                    "under_way": cell.pending_run.map(|each| match each {
                        PendingRun::Waits => "waits",
                        PendingRun::Runs => "runs",
                    }),
                    "measured": measured.map(|measured| measured.coverage),
                    "limit": measured.and_then(Measured::limit),
                    "outdated": measured.is_some_and(|measured| measured.outdated),
                    "inconclusive_because": measured.and_then(|measured| measured.why.clone()),
                    "figures": measured.and_then(|measured| measured.figures.clone()),
                    "run": measured.and_then(|measured| measured.run.clone()),
                })
            })
        });
        Ok(json!({ "guard": guard_name(guard), "cells": cells.collect::<Vec<_>>() }))
    }

    /// Returns the learner's results for `guard` as the report that `aegis matrix` prints.
    pub async fn export(&self, learner: &str, guard: Option<Guard>) -> Result<Matrix, BoardError> {
        let rows = self.learner_data(learner).await?.rows(guard);
        let mut cells = Vec::new();
        for (fault, row) in faults::ALL.iter().zip(rows) {
            for cell in row.cells {
                let Some(measured) = cell.measured else { continue };
                cells.push(cell::Measured {
                    cell: cell::Cell::new(fault, cell.strategy.as_str().into(), guard),
                    coverage: measured.coverage,
                    why: measured.why,
                    figures: measured.figures,
                    run: None,
                    longer_run: None,
                    outdated: measured.outdated,
                });
            }
        }
        let strategies: Vec<StrategyName> = self.columns().into_iter().map(|(name, _)| name.into()).collect();
        Ok(Matrix { strategies, guards: vec![guard], cells, ..Matrix::default() })
    }
}

fn read_row(lab: &Lab, row: MeasuredRow) -> Result<((String, String, String), Measured), LabError> {
    let broken = |error: serde_json::Error| LabError::Lab(error.to_string());
    let figures = row.figures.map(serde_json::from_value).transpose().map_err(broken)?;
    let outdated = match own::find(lab, &row.strategy.as_str().into()) {
        Some(lock) => !outdated::is_current_for_own_lock(&row.script, lock, &row.guard, row.script_hash.as_deref()),
        None => !outdated::is_current(&row.script, &row.strategy, &row.guard, row.script_hash.as_deref()),
    };
    let measured = Measured { coverage: coverage(&row.coverage)?, why: row.why, figures, run: row.run, outdated };
    Ok(((row.script, row.strategy, row.guard), measured))
}

/// Returns the fault's scenario for the first strategy that the fault applies to. Any strategy will do: callers only
/// need the lease and work durations, which are the same for all.
fn any_scenario(fault: &Fault) -> Option<Scenario> {
    strategy::ALL.iter().find_map(|info| fault.scripts(info, None).pop()?.ok())
}

/// Whether a strategy has a column on the page.
pub fn is_shown(columns: Columns, strategy: &str) -> bool {
    let is_in_lesson = course::lab::STRATEGIES.iter().any(|(name, _)| *name == strategy);
    columns == Columns::All || is_in_lesson || strategy::ALL.iter().all(|info| info.name != strategy)
}
