//! One cell of the failure matrix: a fault with one strategy and one guard, its scenarios, and its measured result.

use std::sync::Arc;

use domain::event::RunKind;
use domain::guard::Guard;
use domain::matrix::{Coverage, Figures, Limit};
use domain::outcome::Summary;
use domain::setup::{Setup, StrategyName};
use domain::strategy;
use engine::lab::Lab;
use engine::own::OwnLock;
use scenario::{FileProblem, Scenario};
use tokio_util::sync::CancellationToken;

use super::expected::{self, ExpectedCoverage};
use super::faults::{self, MatrixFault};
use super::timing::{SCRIPT_LEASE_MS, TimingOptions};
use super::trial::{CellError, MatrixTrial, RunWithLog, TrialResult};
use super::{incidents, own};

#[derive(Clone, Debug)]
pub struct Cell {
    pub fault: &'static MatrixFault,
    /// The strategy to measure. It may be a deliberately broken variant, which has no expected results.
    pub strategy: StrategyName,
    pub guard: Option<Guard>,
    /// Whether the replicas retry. Only an incident has this setting.
    pub retry: bool,
    /// The user-supplied lock to measure. `None` for a built-in strategy.
    pub own: Option<Arc<OwnLock>>,
    pub timing: TimingOptions,
}

/// The measured result of one cell of the failure matrix.
#[derive(Clone, Debug)]
pub struct MeasuredCell {
    pub cell: Cell,
    pub coverage: Coverage,
    /// Why the result is inconclusive or not applicable.
    pub why: Option<String>,
    /// The run's measurements. `None` if the fault does not apply to the strategy, so nothing was run.
    pub figures: Option<Figures>,
    pub run: Option<RunWithLog>,
    /// A second run with a longer fault. It measures the timeout of a lock that has no lease.
    pub longer_run: Option<RunWithLog>,
    /// Whether the fault's script has changed since the cell was measured.
    pub outdated: bool,
}

/// What the lab expects of a cell: the outcome of an incident, or whether another fault is covered.
#[derive(Clone, Copy, Debug)]
pub enum Expectation {
    Outcome(&'static incidents::ExpectedOutcome),
    Coverage(&'static ExpectedCoverage),
}

impl Expectation {
    /// What the lock does, whatever the bank checks.
    pub fn why(self) -> &'static str {
        match self {
            Expectation::Outcome(expected) => &expected.why,
            Expectation::Coverage(expected) => &expected.why,
        }
    }
}

impl Cell {
    pub fn new(fault: &'static MatrixFault, strategy: StrategyName, guard: Option<Guard>) -> Cell {
        Cell { fault, strategy, guard, retry: false, own: None, timing: TimingOptions::default() }
    }

    /// Changes nothing if the fault's script decides what B does.
    pub fn with_retry(self, retry: bool) -> Cell {
        Cell { retry: retry && self.fault.incident.is_some(), ..self }
    }

    /// The name of the file with the cell's run, without its extension.
    pub fn file_stem(&self) -> String {
        let retry = if self.retry { "--retry" } else { "" };
        format!(
            "{}--{}--{}{retry}",
            self.fault.name,
            self.strategy.to_string().replace('/', "."),
            domain::guard::guard_name(self.guard)
        )
    }

    /// The tag that is stored with a run to identify its matrix cell: `matrix/<fault>/<strategy>/<guard>[/retry]`.
    pub fn tag(&self) -> String {
        let guard = self.guard.map_or("none".to_owned(), |guard| guard.to_string());
        let retry = if self.retry { "/retry" } else { "" };
        RunKind::Matrix.tag(format!("{}/{}/{guard}{retry}", self.fault.name, self.strategy))
    }

    /// The expected result. `None` for deliberately broken variants, user-supplied locks, non-default timings, and
    /// faults that do not apply to the strategy.
    pub fn expected(&self) -> Option<Expectation> {
        let strategy = &self.strategy.strategy;
        match self.fault.incident {
            _ if self.strategy.variant.is_some() || !self.timing.is_default() => None,
            Some(incident) => incidents::expected(incident, strategy, self.retry).map(Expectation::Outcome),
            None => expected::of(self.fault.name, strategy).map(Expectation::Coverage),
        }
    }

    /// The scenario that measures this cell. `None`: the fault cannot happen to the strategy.
    pub fn trial(&self) -> Result<Option<MatrixTrial>, CellError> {
        let name = self.fault.name;
        let script_error = |why| CellError::Script { script: name.to_owned(), strategy: self.strategy.clone(), why };
        let (info, _) = strategy::find(&self.strategy).map_err(|error| script_error(error.to_string()))?;
        let info = &self.own.as_ref().map_or(*info, |lock| lock.profile.info());
        let lease_only = TimingOptions { lease_ms: self.timing.lease_ms, ..TimingOptions::default() };
        let adapt_to_cell =
            |parsed: Result<Scenario, Vec<FileProblem>>, timing: TimingOptions| -> Result<Scenario, CellError> {
                let mut scenario = parsed.map_err(|problems| script_error(FileProblem::render_all(&problems, name)))?;
                scenario.setup.strategy = self.strategy.clone();
                scenario.setup.guard = self.guard.into_iter().collect();
                timing.apply(self.fault.timing_kind, &mut scenario);
                if self.own.is_some() {
                    own::adapt(&mut scenario);
                }
                Ok(scenario)
            };
        let scripts = match self.fault.incident {
            Some(incident) => {
                scenario::incident::script(incident, &self.incident_setup()).map(Ok).into_iter().collect()
            }
            None => self.fault.scripts(info, self.strategy.variant.as_deref()),
        };
        let mut scenarios = scripts.into_iter().map(|parsed| adapt_to_cell(parsed, self.timing));
        let Some(scenario) = scenarios.next().transpose()? else { return Ok(None) };
        // A built-in strategy may keep B out because it remembers the slot. An own lock is not told the slot.
        let asks_again = self.retry || self.fault.incident.is_none();
        let expects_takeover =
            self.own.is_some() && asks_again && !self.timing.may_end_within_lease(self.fault.timing_kind);
        let preconditions =
            self.fault.preconditions.iter().filter(|precondition| expects_takeover || !precondition.needs_takeover());
        Ok(Some(MatrixTrial {
            script: name.to_owned(),
            scenario,
            further: scenarios.collect::<Result<_, _>>()?,
            preconditions: preconditions.copied().collect(),
            tag: self.tag(),
            disconnected: self.fault.disconnected,
            has_own_limit: faults::has_own_limit(info),
            longer: self.fault.longer_script(info).map(|parsed| adapt_to_cell(parsed, lease_only)).transpose()?,
            own: self.own.clone(),
        }))
    }

    fn incident_setup(&self) -> Setup {
        let guard = self.guard.into_iter().collect();
        let mut setup = Setup { strategy: self.strategy.clone(), guard, retry: self.retry, ..Setup::by_hand() };
        if let Some(lock) = &self.own {
            setup.own_locks.insert(lock.name.clone(), lock.profile.clone());
            // The lab cannot skip the time of an own lock.
            setup.lease_ms = SCRIPT_LEASE_MS;
        }
        setup
    }

    pub async fn measure(self, lab: &Lab, cancel: &CancellationToken) -> Result<MeasuredCell, CellError> {
        let Some(trial) = self.trial()? else {
            return Ok(MeasuredCell {
                cell: self,
                coverage: Coverage::NotApplicable,
                why: None,
                figures: None,
                run: None,
                longer_run: None,
                outdated: false,
            });
        };
        let TrialResult { coverage, why, figures, scenario, events, longer_run } = trial.run(lab, cancel).await?;
        let run = (!events.is_empty()).then_some((scenario, events));
        Ok(MeasuredCell { cell: self, coverage, why, figures: Some(figures), run, longer_run, outdated: false })
    }
}

impl MeasuredCell {
    /// How the ticks were paid. `None` if the run proves nothing.
    pub fn summary(&self) -> Option<&Summary> {
        self.figures.as_ref()?.summary.as_ref().filter(|_| self.coverage.is_conclusive())
    }

    /// The measured timeout of a lock that has no lease. `None` if the cell's result does not depend on such a timeout.
    pub fn limit(&self) -> Option<Limit> {
        self.figures.as_ref().and_then(|figures| figures.limit)
    }

    /// Whether the measured result contradicts the expected one. Always false if the result is inconclusive or
    /// outdated, or if the fault could not be injected.
    pub fn differs(&self) -> bool {
        if self.coverage == Coverage::NotApplicable && self.why.is_some() {
            return false;
        }
        let guard = self.cell.guard;
        match self.cell.expected().filter(|_| self.coverage != Coverage::Inconclusive && !self.outdated) {
            Some(Expectation::Outcome(expected)) => {
                self.summary().map(|summary| summary.outcome) != Some(expected.outcome(guard))
            }
            Some(Expectation::Coverage(expected)) => {
                (expected.with_guard(guard), expected.limit(guard)) != (self.coverage, self.limit())
            }
            None => false,
        }
    }
}
