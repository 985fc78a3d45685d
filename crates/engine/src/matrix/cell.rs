//! Runs and measures one cell of the failure matrix: a fault with one strategy and one guard. Strategy comparisons
//! (races) use the same code.

use std::sync::Arc;

use locks::event::Event;
use locks::guard::Guard;
use locks::judge;
use locks::matrix::{Coverage, Figures, Limit};
use locks::setup::StrategyName;
use locks::strategy;
use scenario::{Problem, Scenario};
use tokio_util::sync::CancellationToken;

use super::expected::{self, Expected};
use super::faults::{self, Fault};
use super::timing::Timing;
use super::{advice, limit, machine, own};
use crate::lab::Lab;
use crate::own::OwnLock;
use crate::run::adapters;
use crate::run::runner::{Outcome, run_cancellable, script_hash};

#[derive(Clone, Debug)]
pub struct Cell {
    pub fault: &'static Fault,
    /// The strategy to measure. It may be a deliberately broken variant, which has no expected results.
    pub strategy: StrategyName,
    pub guard: Option<Guard>,
    /// The user-supplied lock to measure. `None` for a built-in strategy.
    pub own: Option<Arc<OwnLock>>,
    pub timing: Timing,
}

/// The measured result of one cell of the failure matrix.
#[derive(Clone, Debug)]
pub struct Measured {
    pub cell: Cell,
    pub coverage: Coverage,
    /// Why the result is inconclusive or not applicable.
    pub why: Option<String>,
    /// The run's measurements. `None` if the fault does not apply to the strategy, so nothing was run.
    pub figures: Option<Figures>,
    pub run: Option<Run>,
    /// A second run with a longer fault. It measures the timeout of a lock that has no lease.
    pub longer_run: Option<Run>,
    /// Whether the fault's script has changed since the cell was measured.
    pub outdated: bool,
}

/// A scenario with the complete event log of its run.
pub type Run = (Scenario, Vec<Arc<Event>>);

/// Why a cell could not be measured. The cause is the lab or a script, never a strategy.
#[derive(Debug, thiserror::Error)]
pub enum CellError {
    #[error("the scenario {script} cannot run with the strategy {strategy}: {why}")]
    Script {
        /// Names the scenario that failed: a fault's name, or the id of the earlier run that was being repeated.
        script: String,
        strategy: StrategyName,
        why: String,
    },
    #[error("cancelled")]
    Interrupted,
    #[error("the lab failed while running {script} with {strategy}: {why}")]
    Lab { script: String, strategy: StrategyName, why: String },
}

/// A scenario to be measured.
#[derive(Clone, Debug)]
pub struct Trial {
    /// Where the scenario comes from: a fault's name, or the id of the earlier run that is being repeated.
    pub script: String,
    pub scenario: Scenario,
    /// Stored with the run, to identify the matrix cell or strategy comparison that it belongs to.
    pub tag: String,
    /// The replica that the scenario deliberately cuts off from the sink. Its effects are expected to time out.
    pub disconnected: Option<&'static str>,
    /// Whether the lock has no lease and relies on some other timeout, such as that of an idle transaction. If such a
    /// lock survives the fault, the trial also measures that timeout.
    pub has_own_limit: bool,
    /// A variant of the scenario with a longer fault, used to measure the lock's timeout.
    pub longer: Option<Scenario>,
    pub own: Option<Arc<OwnLock>>,
}

#[derive(Clone, Debug)]
pub struct TrialResult {
    pub coverage: Coverage,
    /// Why the result is inconclusive or not applicable. In a strategy comparison, a conclusive result uses this field
    /// to say which replicas the faults hit.
    pub why: Option<String>,
    pub figures: Figures,
    pub scenario: Scenario,
    /// The complete event log.
    pub events: Vec<Arc<Event>>,
    /// A second run in which the fault lasts longer, to measure the lock's timeout. Set only if the lock did not
    /// withstand the longer fault.
    pub longer_run: Option<Run>,
}

impl Trial {
    /// Hashes the inputs that determine the result: the scenarios, the version of the code that judges runs, and the
    /// program of a user-supplied lock. A stored result with a different hash is outdated.
    pub fn hash(&self) -> String {
        let longer = self.longer.as_ref().map(|longer| format!("+{}", script_hash(longer)));
        let program =
            self.own.as_ref().map(|lock| format!("@{:x}", crate::own::version(&lock.program))).unwrap_or_default();
        format!("{}:{}{}{program}", judge::VERSION, script_hash(&self.scenario), longer.unwrap_or_default())
    }

    /// Runs the scenario. If the lock survives the fault and relies on a timeout instead of a lease, also measures that
    /// timeout.
    pub async fn run(&self, lab: &Lab, cancel: &CancellationToken) -> Result<TrialResult, CellError> {
        if let Some(why) = self.own.as_ref().and_then(|lock| own::obstacle(&self.scenario, &lock.profile)) {
            return Ok(TrialResult {
                coverage: Coverage::NotApplicable,
                why: Some(why.to_owned()),
                figures: Figures::default(),
                scenario: self.scenario.clone(),
                events: Vec::new(),
                longer_run: None,
            });
        }
        let mut result = self.run_with_retry(&self.scenario, lab, cancel).await?;
        if result.coverage != Coverage::Covered || !self.has_own_limit {
            return Ok(result);
        }
        let Some(longer) = &self.longer else {
            result.figures.limit = limit::taken_over_after(&result.figures, result.scenario.setup.lease_ms);
            return Ok(result);
        };
        let longer = self.run_with_retry(longer, lab, cancel).await?;
        match longer.coverage {
            Coverage::NotCovered => {
                let leases = limit::held_for(&longer.events, longer.scenario.setup.lease_ms);
                result.figures.limit = leases.map(Limit::UpToLeases);
                result.longer_run = Some((longer.scenario, longer.events));
            }
            Coverage::Covered | Coverage::NotApplicable => {}
            Coverage::Inconclusive => {
                let why = longer
                    .why
                    .unwrap_or_else(|| "the event log does not show which of two events came first".to_owned());
                result.coverage = Coverage::Inconclusive;
                result.why = Some(format!("could not measure how long the lock survives this fault: {why}"));
            }
        }
        Ok(result)
    }

    /// Run a scenario, and repeat it once if the result is inconclusive, for example because the machine was too busy.
    async fn run_with_retry(
        &self,
        scenario: &Scenario,
        lab: &Lab,
        cancel: &CancellationToken,
    ) -> Result<TrialResult, CellError> {
        let first = self.run_once(scenario, lab, cancel).await?;
        if first.coverage != Coverage::Inconclusive {
            return Ok(first);
        }
        tracing::info!(script = %self.script, why = first.why, "the run is inconclusive; repeating it once");
        self.run_once(scenario, lab, cancel).await
    }

    async fn run_once(
        &self,
        scenario: &Scenario,
        lab: &Lab,
        cancel: &CancellationToken,
    ) -> Result<TrialResult, CellError> {
        let finished = run_cancellable(lab, scenario, Some(self.tag.clone()), cancel).await;
        let (script, strategy) = (self.script.clone(), self.scenario.setup.strategy.clone());
        let mut figures =
            Figures { adapter_failures: adapters::failures(&finished.events), ..Figures::of(&finished.verdict) };
        let (coverage, why) = match finished.outcome {
            Outcome::Held if own::was_only_slow(&finished.events) => {
                let why =
                    "the adapter answered too late, although no fault was active; if the machine is busy, use --jobs 1";
                (Coverage::Inconclusive, Some(why.to_owned()))
            }
            Outcome::Held if own::failed_without_fault(&finished.events) => (Coverage::NotCovered, None),
            Outcome::Held | Outcome::Failed => match machine::too_busy(&finished.events, &figures, self.disconnected) {
                Some(why) => (Coverage::Inconclusive, Some(why)),
                None => (figures.coverage(!self.scenario.setup.guard.is_empty()), None),
            },
            Outcome::Inconclusive(why) => (Coverage::Inconclusive, Some(why)),
            Outcome::NotApplicable(why) => (Coverage::NotApplicable, Some(why)),
            Outcome::BadScenario(why) => return Err(CellError::Script { script, strategy, why }),
            Outcome::Interrupted => return Err(CellError::Interrupted),
            Outcome::LabFailed(why) => return Err(CellError::Lab { script, strategy, why }),
        };
        if let (Some(lock), Some(fault), Coverage::NotCovered) = (&self.own, faults::find(&script), coverage) {
            figures.advice = Some(advice::explain(fault.name, &figures, &lock.profile, &finished.events));
        }
        Ok(TrialResult {
            coverage,
            why,
            figures,
            scenario: finished.scenario,
            events: finished.events,
            longer_run: None,
        })
    }
}

impl Cell {
    pub fn new(fault: &'static Fault, strategy: StrategyName, guard: Option<Guard>) -> Cell {
        Cell { fault, strategy, guard, own: None, timing: Timing::default() }
    }

    /// The name of the file with the cell's run, without its extension.
    pub fn file_stem(&self) -> String {
        format!(
            "{}--{}--{}",
            self.fault.name,
            self.strategy.to_string().replace('/', "."),
            locks::guard::guard_name(self.guard)
        )
    }
    /// The tag that is stored with a run to identify its matrix cell: `matrix/<fault>/<strategy>/<guard>`.
    pub fn tag(&self) -> String {
        let guard = self.guard.map_or("none".to_owned(), |guard| guard.to_string());
        format!("matrix/{}/{}/{guard}", self.fault.name, self.strategy)
    }

    /// The expected result. `None` for deliberately broken variants, user-supplied locks, non-default timings, and
    /// faults that do not apply to the strategy.
    pub fn expected(&self) -> Option<&'static Expected> {
        if self.strategy.variant.is_some() || !self.timing.is_default() {
            None
        } else {
            expected::of(self.fault.name, &self.strategy.strategy)
        }
    }

    /// The scenario that measures this cell. `None`: the fault cannot happen to the strategy.
    pub fn trial(&self) -> Result<Option<Trial>, CellError> {
        let name = self.fault.name;
        let script = |why| CellError::Script { script: name.to_owned(), strategy: self.strategy.clone(), why };
        let (info, _) = strategy::find(&self.strategy).map_err(|error| script(error.to_string()))?;
        let info = &self.own.as_ref().map_or(*info, |lock| lock.profile.info());
        let lease_only = Timing { lease_ms: self.timing.lease_ms, ..Timing::default() };
        let of_cell = |read: Result<Scenario, Vec<Problem>>, timing: Timing| -> Result<Scenario, CellError> {
            let mut scenario = read.map_err(|problems| script(Problem::render_all(&problems, name)))?;
            scenario.setup.strategy = self.strategy.clone();
            scenario.setup.guard = self.guard.into_iter().collect();
            timing.apply(name, &mut scenario);
            if self.own.is_some() {
                own::adapt(&mut scenario);
            }
            Ok(scenario)
        };
        let Some(scenario) = self.fault.script(info).map(|read| of_cell(read, self.timing)).transpose()? else {
            return Ok(None);
        };
        Ok(Some(Trial {
            script: name.to_owned(),
            scenario,
            tag: self.tag(),
            disconnected: self.fault.disconnected,
            has_own_limit: faults::has_own_limit(info),
            longer: self.fault.longer_script(info).map(|read| of_cell(read, lease_only)).transpose()?,
            own: self.own.clone(),
        }))
    }

    pub async fn measure(self, lab: &Lab, cancel: &CancellationToken) -> Result<Measured, CellError> {
        let Some(trial) = self.trial()? else {
            return Ok(Measured {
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
        Ok(Measured { cell: self, coverage, why, figures: Some(figures), run, longer_run, outdated: false })
    }
}

impl Measured {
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
        let Some(expected) = self.cell.expected() else { return false };
        let wanted = (expected.with_guard(self.cell.guard), expected.limit(self.cell.guard));
        self.coverage != Coverage::Inconclusive && !self.outdated && wanted != (self.coverage, self.limit())
    }
}
