//! Builds the matrix page, its JSON and its export from a learner's results. Also builds the jobs that its buttons ask
//! for, but leaves queueing them to the caller.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use app::matrix::{
    CellName, CellResult, Guess, MatrixPage, MatrixQuery, MatrixRow, Race, Retry, RowHeading, RowKind, ShownCell,
    Subset, WhyImpossible,
};
use domain::capability::{MissingCapabilities, MissingCapability};
use domain::event::Event;
use domain::guard::guard_name;
use domain::setup::Setup;
use domain::strategy::{self, LockAt, StrategyInfo};
use engine::error::LabError;
use engine::lab::Lab;
use engine::own;
use engine::run::script;
use parking_lot::Mutex;
use scenario::Scenario;
use serde_json::{Value, json};
use testers::matrix::cell::{self, Cell};
use testers::matrix::faults::{self, MatrixFault};
use testers::matrix::report::{Matrix, notes_of};

use super::explanation::explain;
use super::job::{JobScript, MatrixJob, refusal};
use super::queue::MatrixQueue;
use super::race::{self, RaceLane};
use super::results::LearnerResults;
use crate::control::Control;
use crate::control::archive::{RunArchive, RunArchiveError};
use crate::live::Sessions;

/// The maximum number of raced runs whose scenarios are kept.
const MAX_RACE_SCENARIOS: usize = 48;

#[derive(Debug, thiserror::Error)]
pub enum BoardError {
    #[error("There is no fault {name:?}. Choose from {}.", fault_names())]
    NoFault { name: String },
    #[error("The fault {fault} cannot happen to {strategy}, so there is nothing to run.")]
    NotApplicable { fault: &'static str, strategy: String },
    #[error("You have already seen the result of this cell, so you cannot guess it any more.")]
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

pub struct MatrixBoard {
    lab: Arc<Lab>,
    archive: RunArchive,
    sessions: Arc<Sessions>,
    queue: Arc<MatrixQueue>,
    /// Snapshots of the scenarios in recent strategy comparisons, keyed by run id. See
    /// [`MatrixBoard::pin_race_scenario`].
    race_scenarios: Mutex<VecDeque<(String, Arc<Scenario>)>>,
    /// What shared stores lack for each fault and strategy. Finding that out means parsing a script.
    missing_on_shared_stores: Mutex<BTreeMap<(&'static str, String), Option<MissingCapability>>>,
}

impl MatrixBoard {
    pub fn new(lab: Arc<Lab>, archive: RunArchive, sessions: Arc<Sessions>, queue: Arc<MatrixQueue>) -> MatrixBoard {
        MatrixBoard {
            lab,
            archive,
            sessions,
            queue,
            race_scenarios: Mutex::default(),
            missing_on_shared_stores: Mutex::default(),
        }
    }

    pub fn fault(name: &str) -> Result<&'static MatrixFault, BoardError> {
        faults::find(name).ok_or_else(|| BoardError::NoFault { name: name.to_owned() })
    }

    /// The name and description of the strategy in each column. Own locks come first, so that they are visible without
    /// scrolling, and the lesson's locks keep their places when more are shown.
    fn columns(&self, subset: Subset) -> Vec<(String, StrategyInfo)> {
        let own_locks = own::all(&self.lab).into_iter().map(|lock| (lock.strategy().to_string(), lock.profile.info()));
        let all = own_locks.chain(strategy::ALL.iter().map(|info| (info.name.to_owned(), **info)));
        let (mut columns, extra_columns): (Vec<_>, Vec<_>) = all.partition(|(name, _)| is_main(name));
        columns.extend(extra_columns.into_iter().filter(|_| subset == Subset::All));
        columns
    }

    async fn results(&self, learner: &str) -> Result<LearnerResults, LabError> {
        LearnerResults::load(&self.lab, &self.archive, &self.queue, learner).await
    }

    fn row(&self, results: &LearnerResults, script: &JobScript, query: &MatrixQuery) -> MatrixRow {
        let cell = |(strategy, info): (String, StrategyInfo)| {
            let job = MatrixJob::new(script, &strategy, query);
            let key = job.key();
            ShownCell {
                name: CellName::new(&strategy, script.name()),
                obstacle: why_impossible(script, &info),
                lack: self.missing_capability(&results.missing_capabilities, &job),
                guess: results.guesses.get(&key).copied(),
                measured: results.measured.get(&key).cloned(),
                pending_run: results.pending.get(&key).copied(),
            }
        };
        MatrixRow { heading: heading(script), cells: self.columns(query.columns).into_iter().map(cell).collect() }
    }

    fn missing_capability(&self, missing: &MissingCapabilities, job: &MatrixJob) -> Option<MissingCapability> {
        if self.lab.has_private_stores() {
            return missing.needed_by_setup(&Setup { strategy: job.strategy.clone(), ..Setup::default() });
        }
        let needed_by_script = || {
            let scenario = job.trial(None).ok()??.scenario;
            missing.needed_by_run(&scenario.setup, scenario.steps.iter().map(|step| &step.action))
        };
        let JobScript::Fault(fault) = job.script else { return needed_by_script() };
        let mut cache = self.missing_on_shared_stores.lock();
        *cache.entry((fault.name, job.strategy.to_string())).or_insert_with(needed_by_script)
    }

    /// The rows that `query` shows. A fault that can happen to none of its locks has no row.
    fn rows(&self, results: &LearnerResults, query: &MatrixQuery) -> Vec<MatrixRow> {
        let shown = faults::ALL.iter().filter(|fault| query.rows == Subset::All || fault.incident.is_some());
        let rows = shown.map(|fault| self.row(results, &JobScript::Fault(fault), query));
        rows.filter(|row| row.cells.iter().any(|cell| cell.obstacle.is_none())).collect()
    }

    /// The cells of those rows that can be run.
    async fn cells(&self, learner: &str, query: &MatrixQuery) -> Result<Vec<ShownCell>, LabError> {
        let rows = self.rows(&self.results(learner).await?, query);
        Ok(rows.into_iter().flat_map(|row| row.cells).filter(|cell| cell.obstacle.is_none()).collect())
    }

    /// Builds the queue job that measures the matrix cell `name`.
    pub fn job(&self, name: &CellName, query: &MatrixQuery) -> Result<MatrixJob, BoardError> {
        let fault = MatrixBoard::fault(&name.fault)?;
        if !self.columns(Subset::All).iter().any(|(column, info)| *column == name.strategy && fault.concerns(info)) {
            return Err(BoardError::NotApplicable { fault: fault.name, strategy: name.strategy.clone() });
        }
        Ok(MatrixJob::new(&JobScript::Fault(fault), &name.strategy, query))
    }

    pub async fn guess(&self, learner: &str, job: &MatrixJob, guess: Guess) -> Result<(), BoardError> {
        let key = job.key();
        let is_shown = self.results(learner).await?.measured.get(&key).and_then(CellResult::summary).is_some();
        if is_shown || !Control::of(&self.lab).await?.save_guess(learner, &key, guess).await? {
            return Err(BoardError::AlreadyShown);
        }
        Ok(())
    }

    /// Returns a job for each cell of `query` that matches `filter` and has no up-to-date result.
    pub async fn unmeasured(
        &self,
        learner: &str,
        query: &MatrixQuery,
        filter: impl Fn(&CellName) -> bool,
    ) -> Result<Vec<MatrixJob>, BoardError> {
        let cells = self.cells(learner, query).await?;
        cells
            .iter()
            .filter(|cell| cell.needs_run() && filter(&cell.name))
            .map(|cell| self.job(&cell.name, query))
            .collect()
    }

    /// Returns the jobs of a race, one per strategy that has no result yet. If every strategy has one, all are rerun.
    pub async fn race_jobs(
        &self,
        learner: &str,
        name: &str,
        query: &MatrixQuery,
    ) -> Result<Vec<MatrixJob>, BoardError> {
        let mut script = self.script(learner, name).await?;
        let mut cells = self.row(&self.results(learner).await?, &script, query).cells;
        cells.retain(|cell| cell.obstacle.is_none() && cell.lack.is_none());
        let lane_count = cells.len();
        if cells.iter().any(ShownCell::lane_needs_run) {
            cells.retain(ShownCell::lane_needs_run);
        }
        if let JobScript::Run { id, scenario } = &mut script {
            self.pin_race_scenario(id, scenario, cells.len() == lane_count);
        }
        Ok(cells.iter().map(|cell| MatrixJob::new(&script, &cell.name.strategy, query)).collect())
    }

    /// Saves a snapshot of the scenario for a strategy comparison. All strategies then run the same steps, even if the
    /// live session continues. `restart` takes a new snapshot.
    fn pin_race_scenario(&self, id: &str, scenario: &mut Arc<Scenario>, restart: bool) {
        let mut race_scenarios = self.race_scenarios.lock();
        match race_scenarios.iter().position(|(run, _)| run == id) {
            Some(index) if !restart => return scenario.clone_from(&race_scenarios[index].1),
            Some(index) => drop(race_scenarios.remove(index)),
            None if race_scenarios.len() >= MAX_RACE_SCENARIOS => drop(race_scenarios.pop_front()),
            None => {}
        }
        race_scenarios.push_back((id.to_owned(), scenario.clone()));
    }

    /// Looks up the script for a strategy comparison. `name` comes from the URL, and is a fault name or a run id.
    async fn script(&self, learner: &str, name: &str) -> Result<JobScript, BoardError> {
        if let Some(fault) = faults::find(name) {
            return Ok(JobScript::Fault(fault));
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
            None => Ok(JobScript::Run { id: name.to_owned(), scenario: Arc::new(scenario) }),
        }
    }

    pub async fn page(&self, learner: &str, query: MatrixQuery) -> Result<MatrixPage, BoardError> {
        let selected = query.cell.as_ref().map(|name| self.job(name, &query)).transpose()?;
        let results = self.results(learner).await?;
        let (rows, race) = match &query.race {
            Some(name) => {
                let script = self.script(learner, name).await?;
                let mut row = self.row(&results, &script, &query);
                row.cells.retain(|cell| cell.obstacle.is_none());
                let race = self.race(&script, &row, &query).await?;
                (vec![row], Some(race))
            }
            None => (self.rows(&results, &query), None),
        };
        let begun_extra_cells = results.guesses.keys().chain(results.measured.keys()).filter(|key| {
            key.guard == query.guard && faults::find(&key.script).is_some_and(|fault| fault.incident.is_none())
        });
        let mut page = MatrixPage {
            strategies: rows.iter().take(1).flat_map(|row| &row.cells).map(|cell| cell.name.strategy.clone()).collect(),
            score: results.score(),
            unfinished: results.pending.len(),
            tried_extra_cells: begun_extra_cells.collect::<BTreeSet<_>>().len(),
            explanation: String::new(),
            timeline: None,
            position: selected.and_then(|job| self.queue.position(learner, job.key())),
            query,
            rows,
            race,
        };
        if let Some(cell) = page.selected()
            && let Some(measured) = as_reported(cell, &page.query)
        {
            let events = self.events(cell).await;
            page.explanation = explain(&measured, &events);
            page.timeline = if events.is_empty() { None } else { Some(crate::timeline::of_run(events).await?) };
        }
        Ok(page)
    }

    async fn race(&self, script: &JobScript, row: &MatrixRow, query: &MatrixQuery) -> Result<Race, LabError> {
        // The lanes start together, so none plays while a run is unfinished.
        let is_running = row.cells.iter().any(|cell| cell.pending_run.is_some());
        let mut lanes = Vec::new();
        for cell in &row.cells {
            let job = MatrixJob::new(script, &cell.name.strategy, query);
            let trial = job.trial(own::find(&self.lab, &job.strategy)).ok().flatten();
            let events = if is_running { Vec::new() } else { self.events(cell).await };
            lanes.push(RaceLane { setup: trial.map(|trial| trial.scenario.setup).unwrap_or_default(), events });
        }
        let animation = tokio::task::spawn_blocking(move || race::animation(&lanes)).await;
        let animation = animation.map_err(|error| LabError::Lab(error.to_string()))?;
        Ok(Race { animation, others: faults::ALL.iter().map(|fault| heading(&JobScript::Fault(fault))).collect() })
    }

    /// The log behind the cell's result. Empty if the run is missing or unreadable.
    pub async fn events(&self, cell: &ShownCell) -> Vec<Arc<Event>> {
        let Some(run) = cell.shown_result().and_then(|result| result.run.as_ref()) else { return Vec::new() };
        let log = self.archive.log(run).await;
        let log = log.inspect_err(|error| tracing::warn!(%error, run, "cannot show the run of a matrix cell"));
        log.map(|log| log.after(0)).unwrap_or_default()
    }

    /// Stores a run that `aegis matrix` has recorded in the data folder, and returns its id.
    pub async fn store_recorded(&self, learner: &str, stem: &str) -> Result<String, BoardError> {
        if !stem.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)) {
            return Err(RunArchiveError::NotFound.into());
        }
        let file = testers::matrix::report::default_folder(&self.lab).join(format!("{stem}.json"));
        let json = tokio::fs::read(file).await.map_err(|_| RunArchiveError::NotFound)?;
        let export = crate::upgrade::exported_run(&json).map_err(|error| RunArchiveError::Broken(error.to_string()))?;
        Ok(self.archive.save(Some(learner), &export.events).await?)
    }

    /// Returns the learner's cells as JSON, for `/api/matrix`.
    pub async fn json(&self, learner: &str, query: &MatrixQuery) -> Result<Value, BoardError> {
        let cells = self.cells(learner, query).await?.into_iter().map(|cell| {
            let measured = cell.measured.as_ref();
            let summary = measured.and_then(CellResult::summary);
            json!({
                "cell": cell.name.to_string(),
                "predicted": cell.guess.map(Guess::expects_one_payment),
                "guess": cell.guess.and_then(Guess::outcome),
                "lack": cell.lack,
                "under_way": cell.pending_run,
                "outcome": summary.map(|summary| summary.outcome),
                "notes": notes_of(summary),
                "measured": measured.map(|measured| measured.coverage),
                "limit": measured.and_then(CellResult::limit),
                "outdated": measured.is_some_and(|measured| measured.outdated),
                "inconclusive_because": measured.and_then(|measured| measured.why.clone()),
                "figures": measured.and_then(|measured| measured.figures.clone()),
                "run": measured.and_then(|measured| measured.run.clone()),
            })
        });
        Ok(json!({ "guard": guard_name(query.guard), "retry": query.retry, "cells": cells.collect::<Vec<_>>() }))
    }

    /// Returns the learner's results as the report that `aegis matrix` prints.
    pub async fn export(&self, learner: &str, query: &MatrixQuery) -> Result<Matrix, BoardError> {
        let cells = self.cells(learner, query).await?.iter().filter_map(|cell| as_reported(cell, query)).collect();
        let strategies = self.columns(query.columns).into_iter().map(|(name, _)| name.into()).collect();
        Ok(Matrix { strategies, guards: vec![query.guard], cells, ..Matrix::default() })
    }
}

/// A cell's result in the form that `aegis matrix` reports.
fn as_reported(shown: &ShownCell, query: &MatrixQuery) -> Option<cell::MeasuredCell> {
    let CellResult { coverage, why, figures, outdated, .. } = shown.measured.clone()?;
    let cell = Cell::new(faults::find(&shown.name.fault)?, shown.name.strategy.as_str().into(), query.guard);
    let cell = cell.with_retry(query.retry == Retry::On);
    Some(cell::MeasuredCell { cell, coverage, why, figures, run: None, longer_run: None, outdated })
}

fn heading(script: &JobScript) -> RowHeading {
    let (title, detail, kind) = match script {
        JobScript::Fault(fault) if fault.incident.is_some() => (fault.title, fault.detail, RowKind::Incident),
        JobScript::Fault(fault) => (fault.title, fault.detail, RowKind::Scripted),
        JobScript::Run { scenario, .. } if scenario.setup.retry => {
            ("your run", "The same moves, with Retry on", RowKind::Run)
        }
        JobScript::Run { .. } => ("your run", "The same moves, with Retry off", RowKind::Run),
    };
    RowHeading { fault: script.name().to_owned(), title: title.to_owned(), detail: detail.to_owned(), kind }
}

fn why_impossible(script: &JobScript, info: &StrategyInfo) -> Option<WhyImpossible> {
    let JobScript::Fault(fault) = script else { return None };
    (!fault.concerns(info)).then_some(match (info.lock_at, fault.incident) {
        (LockAt::Nowhere, Some(_)) => WhyImpossible::NeedsStore,
        (LockAt::Nowhere, None) => WhyImpossible::NeedsLock,
        _ => WhyImpossible::OtherKindOfLock,
    })
}

/// Whether a strategy has a column without "More locks".
pub fn is_main(strategy: &str) -> bool {
    strategy::SHOWN_BY_DEFAULT.contains(&strategy) || strategy::ALL.iter().all(|info| info.name != strategy)
}
