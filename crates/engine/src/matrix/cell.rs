//! One cell of the failure matrix: a fault with one strategy and one guard, its scenarios, and its measured result.

use std::sync::Arc;

use locks::event::RunKind;
use locks::guard::Guard;
use locks::matrix::{Coverage, Figures, Limit};
use locks::setup::StrategyName;
use locks::strategy;
use scenario::{Problem, Scenario};
use tokio_util::sync::CancellationToken;

use super::expected::{self, Expected};
use super::faults::{self, Fault};
use super::own;
use super::timing::Timing;
use super::trial::{CellError, Run, Trial, TrialResult};
use crate::lab::Lab;
use crate::own::OwnLock;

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
        RunKind::Matrix.tag(format!("{}/{}/{guard}", self.fault.name, self.strategy))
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
        let scripts = self.fault.scripts(info, self.strategy.variant.as_deref());
        let mut scenarios = scripts.into_iter().map(|read| of_cell(read, self.timing));
        let Some(scenario) = scenarios.next().transpose()? else { return Ok(None) };
        // A built-in strategy may keep B out because it remembers the slot. An own lock is not told the slot.
        let expects_takeover = self.own.is_some() && !self.timing.may_end_within_lease(name);
        let premises = self.fault.premises.iter().filter(|premise| expects_takeover || !premise.needs_takeover());
        Ok(Some(Trial {
            script: name.to_owned(),
            scenario,
            further: scenarios.collect::<Result<_, _>>()?,
            premises: premises.copied().collect(),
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
