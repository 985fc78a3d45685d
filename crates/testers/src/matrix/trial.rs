//! Plays the scenarios of a matrix cell or of a strategy comparison (race), and decides what they prove.

use std::sync::Arc;

use domain::event::Event;
use domain::matrix::{Coverage, Figures, Limit};
use domain::setup::StrategyName;
use engine::lab::Lab;
use engine::own::OwnLock;
use engine::run::adapters;
use engine::run::runner::{Finished, RunOutcome, run_cancellable, script_hash};
use scenario::Scenario;
use tokio_util::sync::CancellationToken;

use super::precondition::{Expiry, Precondition, PreconditionFacts};
use super::{advice, faults, limit, machine, own, requests};

/// Raise this when the same log can get another [`Coverage`]. All stored results are then outdated.
const COVERAGE_VERSION: u32 = 3;

/// A scenario with the complete event log of its run.
pub type RunWithLog = (Scenario, Vec<Arc<Event>>);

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
pub struct MatrixTrial {
    /// Where the scenario comes from: a fault's name, or the id of the earlier run that is being repeated.
    pub script: String,
    pub scenario: Scenario,
    /// Other forms of the same fault. The lock must withstand these too.
    pub further: Vec<Scenario>,
    /// What must hold in a run for its result to count.
    pub preconditions: Vec<Precondition>,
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
    pub longer_run: Option<RunWithLog>,
}

impl TrialResult {
    /// A result for which nothing was run.
    fn without_run(scenario: &Scenario, coverage: Coverage, why: String) -> TrialResult {
        let figures = Figures::default();
        TrialResult {
            coverage,
            why: Some(why),
            figures,
            scenario: scenario.clone(),
            events: Vec::new(),
            longer_run: None,
        }
    }

    /// Of two results for one cell, returns the one that the lock's author needs to see, or else the later one.
    fn or_worse(self, later: TrialResult) -> TrialResult {
        std::cmp::max_by_key(self, later, |result| {
            let rank = match result.coverage {
                Coverage::NotApplicable => 0,
                Coverage::Covered => 1,
                Coverage::Inconclusive => 2,
                Coverage::NotCovered => 3,
            };
            (rank, !result.figures.adapter_failures.is_empty())
        })
    }
}

impl MatrixTrial {
    /// A trial of one scenario that is not a fault's script.
    pub fn of_scenario(script: String, scenario: Scenario, tag: String, own: Option<Arc<OwnLock>>) -> MatrixTrial {
        MatrixTrial {
            script,
            scenario,
            further: Vec::new(),
            preconditions: Vec::new(),
            tag,
            disconnected: None,
            has_own_limit: false,
            longer: None,
            own,
        }
    }

    /// Hashes the inputs that determine the result: the scenarios, the version of the code that judges runs, and the
    /// program of a user-supplied lock. A stored result with a different hash is outdated.
    pub fn hash(&self) -> String {
        let others: String =
            self.further.iter().chain(&self.longer).map(|other| format!("+{}", script_hash(other))).collect();
        let program =
            self.own.as_ref().map(|lock| format!("@{:x}", engine::own::version(&lock.program))).unwrap_or_default();
        format!("{COVERAGE_VERSION}:{}{others}{program}", script_hash(&self.scenario))
    }

    /// Runs the scenarios until the lock fails one. If the lock survives the fault and relies on a timeout instead of a lease, also measures that
    /// timeout.
    pub async fn run(&self, lab: &Lab, cancel: &CancellationToken) -> Result<TrialResult, CellError> {
        if let Some(why) = self.own.as_ref().and_then(|lock| own::obstacle(&self.scenario, &lock.profile)) {
            return Ok(TrialResult::without_run(&self.scenario, Coverage::NotApplicable, why.to_owned()));
        }
        let mut result = self.run_script(&self.scenario, lab, cancel).await?;
        for scenario in &self.further {
            // A shorter script could end before the answer of a slow adapter, and would call that a hang.
            if result.coverage != Coverage::NotCovered && !own::was_only_slow(&result.events) {
                result = result.or_worse(self.run_script(scenario, lab, cancel).await?);
            }
        }
        if result.coverage != Coverage::Covered || !self.has_own_limit {
            return Ok(result);
        }
        let Some(longer_scenario) = &self.longer else {
            result.figures.limit = limit::taken_over_after(&result.figures, result.scenario.setup.lease_ms);
            return Ok(result);
        };
        let longer = self.run_with_retry(longer_scenario, &self.preconditions, lab, cancel).await?;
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

    /// Runs one script: once, or once for each store request at which it can strike.
    async fn run_script(
        &self,
        scenario: &Scenario,
        lab: &Lab,
        cancel: &CancellationToken,
    ) -> Result<TrialResult, CellError> {
        if !requests::strikes_at_each_request(scenario) {
            return self.run_with_retry(scenario, &self.preconditions, lab, cancel).await;
        }
        let baseline = self.run_with_retry(&requests::baseline_scenario(scenario), &[], lab, cancel).await?;
        if baseline.coverage != Coverage::Covered {
            return Ok(baseline);
        }
        let count = requests::count(&baseline.events);
        let mut result = if count > requests::MAX_STRUCK_REQUESTS {
            let why = format!(
                "one call sends {count} store requests, and the lab strikes at the first {} only",
                requests::MAX_STRUCK_REQUESTS
            );
            TrialResult { coverage: Coverage::Inconclusive, why: Some(why), ..baseline }
        } else {
            let why = "the adapter's call sends no request to the store, so the fault has nothing to strike";
            TrialResult::without_run(scenario, Coverage::NotApplicable, why.to_owned())
        };
        // In the middle of a call, it is open who holds the lock and who has to wait.
        let preconditions: Vec<Precondition> = self
            .preconditions
            .iter()
            .copied()
            .filter(|precondition| *precondition == Precondition::NoLeaseExpired)
            .collect();
        for number in 1..=count.min(requests::MAX_STRUCK_REQUESTS) {
            let struck_scenario = requests::with_fault_at_request(scenario, number);
            let struck = self.run_with_retry(&struck_scenario, &preconditions, lab, cancel).await?;
            if number > 1 && struck.coverage == Coverage::Inconclusive && requests::call_was_shorter(&struck.events) {
                break;
            }
            result = result.or_worse(struck);
            if result.coverage == Coverage::NotCovered {
                break;
            }
        }
        Ok(result)
    }

    /// Run a scenario, and repeat it once if the result is inconclusive, for example because the machine was too busy.
    async fn run_with_retry(
        &self,
        scenario: &Scenario,
        preconditions: &[Precondition],
        lab: &Lab,
        cancel: &CancellationToken,
    ) -> Result<TrialResult, CellError> {
        let first = self.run_once(scenario, preconditions, lab, cancel).await?;
        if first.coverage != Coverage::Inconclusive {
            return Ok(first);
        }
        tracing::info!(script = %self.script, why = first.why, "the run is inconclusive; repeating it once");
        self.run_once(scenario, preconditions, lab, cancel).await
    }

    async fn run_once(
        &self,
        scenario: &Scenario,
        preconditions: &[Precondition],
        lab: &Lab,
        cancel: &CancellationToken,
    ) -> Result<TrialResult, CellError> {
        // The fault's title is not part of the hash, so that rewording it outdates no result.
        let title = faults::find(&self.script).map_or(scenario.title.as_str(), |fault| fault.title).to_owned();
        let scenario = Scenario { title, ..scenario.clone() };
        let finished = run_cancellable(lab, &scenario, Some(self.tag.clone()), cancel).await;
        let (script, strategy) = (self.script.clone(), self.scenario.setup.strategy.clone());
        let mut figures =
            Figures { adapter_failures: adapters::failures(&finished.events), ..Figures::of(&finished.verdict) };
        let (coverage, why) = match finished.outcome {
            RunOutcome::Held if own::was_only_slow(&finished.events) => {
                let why =
                    "the adapter answered too late, although no fault was active; if the machine is busy, use --jobs 1";
                (Coverage::Inconclusive, Some(why.to_owned()))
            }
            RunOutcome::Held if own::failed_without_fault(&finished.events) => (Coverage::NotCovered, None),
            RunOutcome::Held | RunOutcome::Failed => self.judge_finished_run(&finished, &figures, preconditions),
            RunOutcome::Inconclusive(why) => (Coverage::Inconclusive, Some(why)),
            RunOutcome::NotApplicable(why) => (Coverage::NotApplicable, Some(why)),
            RunOutcome::BadScenario(why) => return Err(CellError::Script { script, strategy, why }),
            RunOutcome::Interrupted => return Err(CellError::Interrupted),
            RunOutcome::LabFailed(why) => return Err(CellError::Lab { script, strategy, why }),
        };
        if let (Some(lock), Some(fault), Coverage::NotCovered) = (&self.own, faults::find(&script), coverage) {
            figures.advice =
                Some(advice::explain(fault.name, &scenario.setup, &figures, &lock.profile, &finished.events));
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

    /// The result of a run that reached its end, or why it proves nothing.
    fn judge_finished_run(
        &self,
        finished: &Finished,
        figures: &Figures,
        preconditions: &[Precondition],
    ) -> (Coverage, Option<String>) {
        let setup = &finished.scenario.setup;
        let coverage = figures.coverage(!setup.guard.is_empty());
        let expiry = match &self.own {
            Some(lock) if lock.outlives_holder => Expiry::Never,
            _ if self.has_own_limit => Expiry::WithSession,
            _ => Expiry::AfterMs(setup.lease_ms),
        };
        let facts = PreconditionFacts::of(&finished.events, expiry);
        let unmet_precondition = || {
            preconditions.iter().find_map(|precondition| facts.why_unmet(*precondition, coverage == Coverage::Covered))
        };
        match machine::too_busy(&finished.events, figures, self.disconnected).or_else(unmet_precondition) {
            Some(why) => (Coverage::Inconclusive, Some(why)),
            None => (coverage, None),
        }
    }
}
