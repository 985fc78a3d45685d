//! A job of the matrix queue: run a fault's script, or the scenario of an earlier run, with one strategy and one guard.

use std::sync::Arc;

use app::matrix::{MatrixQuery, Retry};
use domain::action::{Action, Assert, Wait};
use domain::event::RunKind;
use domain::guard::Guard;
use domain::setup::{SetupChange, StrategyName};
use engine::run::log::RunId;
use scenario::{Expect, Scenario};
use testers::matrix::cell::Cell;
use testers::matrix::faults::MatrixFault;
use testers::matrix::trial::{CellError, MatrixTrial};

use crate::control::matrix::CellKey;

/// The maximum total duration of a scenario's `wait` steps in a strategy comparison. Kept short, because the learner
/// watches the runs.
const MAX_RACE_WAIT_MS: u64 = 90_000;
const MAX_RACE_STEPS: usize = 2_000;
const MAX_RACE_REPLICAS: usize = 9;

#[derive(Clone, Debug)]
pub enum JobScript {
    Fault(&'static MatrixFault),
    /// The scenario of a live or stored run.
    Run {
        id: RunId,
        scenario: Arc<Scenario>,
    },
}

impl JobScript {
    /// The fault's name, or the run's id.
    pub fn name(&self) -> &str {
        match self {
            JobScript::Fault(fault) => fault.name,
            JobScript::Run { id, .. } => id,
        }
    }

    /// Whether the job must run alone, because it starts many processes.
    pub fn is_heavy(&self) -> bool {
        matches!(self, JobScript::Fault(fault) if fault.heavy)
    }
}

#[derive(Clone, Debug)]
pub struct MatrixJob {
    pub script: JobScript,
    pub strategy: StrategyName,
    pub guard: Option<Guard>,
    pub retry: bool,
}

impl MatrixJob {
    /// The job under the set-up that `query` selects.
    pub fn new(script: &JobScript, strategy: &str, query: &MatrixQuery) -> MatrixJob {
        let retry = query.retry == Retry::On && matches!(script, JobScript::Fault(fault) if fault.incident.is_some());
        MatrixJob { script: script.clone(), strategy: strategy.into(), guard: query.guard, retry }
    }

    pub fn key(&self) -> CellKey {
        let script = self.script.name().to_owned();
        CellKey { script, strategy: self.strategy.to_string(), guard: self.guard, retry: self.retry }
    }

    /// The scenario to run, or `None` if the fault does not apply to the strategy. `own` is the user-supplied lock, if
    /// the strategy is not built in.
    pub fn trial(&self, own: Option<Arc<engine::own::OwnLock>>) -> Result<Option<MatrixTrial>, CellError> {
        match &self.script {
            JobScript::Fault(fault) => {
                Cell { own, ..Cell::new(fault, self.strategy.clone(), self.guard) }.with_retry(self.retry).trial()
            }
            JobScript::Run { id, scenario } => {
                let tag = RunKind::Race.tag(format!("{id}/{}", self.strategy));
                let scenario = with_strategy(scenario, &self.strategy, self.guard);
                Ok(Some(MatrixTrial::of_scenario(id.clone(), scenario, tag, own)))
            }
        }
    }
}

/// Replaces a scenario's strategy and guard, and removes any steps that would change them. Also removes the
/// expectations, because they apply to the original strategy.
fn with_strategy(scenario: &Scenario, strategy: &StrategyName, guard: Option<Guard>) -> Scenario {
    let mut scenario = Scenario { expect: Expect::default(), ..scenario.clone() };
    scenario.setup.strategy = strategy.clone();
    scenario.setup.guard = guard.into_iter().collect();
    scenario.setup.replica.values_mut().for_each(|overrides| overrides.strategy = None);
    scenario.steps.retain_mut(|step| match &mut step.action {
        Action::Set(change) => {
            change.strategy = None;
            change.guard = None;
            // Drop a `set` step that changed only the strategy or the guard.
            *change != SetupChange::default()
        }
        _ => true,
    });
    scenario
}

/// Returns the reason why a scenario cannot be repeated with other strategies, or `None` if it can.
pub fn refusal(scenario: &Scenario) -> Option<String> {
    if scenario.homework.is_some() {
        return Some(
            "This run tests a homework answer, so it cannot be repeated with other lock strategies.".to_owned(),
        );
    }
    let actions = || scenario.steps.iter().map(|step| &step.action);
    let has_raw_statement = |action: &Action| {
        matches!(action, Action::Sql(_) | Action::Redis { .. })
            || matches!(action, Action::Assert(Assert::Sql { .. } | Assert::Redis { .. }))
    };
    if actions().any(has_raw_statement) {
        let why = "This run contains SQL or Redis statements, so this page cannot repeat it with other strategies. \
                   Save its scenario as a file and run it with `aegis run FILE --strategy NAME`.";
        return Some(why.to_owned());
    }
    let waits = actions().map(|action| match action {
        Action::Wait(Wait::Ms(ms)) => *ms,
        Action::Wait(Wait::Lease { replica, .. }) => scenario.setup.of_replica(replica).lease_ms,
        _ => 0,
    });
    let total_wait_ms: u64 = waits.sum();
    let steps = actions().filter(|action| !matches!(action, Action::PassTime { .. })).count();
    if steps > MAX_RACE_STEPS {
        let why = format!(
            "This run has {steps} steps, but a race allows at most {MAX_RACE_STEPS}. Start a new run and do \
             only what you want to compare."
        );
        return Some(why);
    }
    if total_wait_ms > MAX_RACE_WAIT_MS {
        let why = format!(
            "This run waits for {seconds} s in total, but a race allows at most {max_seconds} s. Start \
             a new run with only the steps that you want to compare.",
            seconds = total_wait_ms / 1000,
            max_seconds = MAX_RACE_WAIT_MS / 1000
        );
        return Some(why);
    }
    if scenario.setup.replicas.len() > MAX_RACE_REPLICAS {
        return Some(format!("A race allows at most {MAX_RACE_REPLICAS} replicas. Choose a run with fewer."));
    }
    (actions().next().is_none()).then(|| "This run has no steps yet, so there is nothing to compare.".to_owned())
}

#[cfg(test)]
mod tests {
    use scenario::Step;

    use super::*;

    fn scenario(text: &str) -> Scenario {
        let head = "name = \"x\"\ntitle = \"x\"\n[setup]\nreplicas = [\"A\"]\nstrategy = \"none\"\n";
        Scenario::parse(&format!("{head}{text}")).unwrap()
    }

    fn step(action: Action) -> Step {
        Step { span: 0..0, action }
    }

    #[test]
    fn race_replaces_every_change_of_strategy_and_guard() {
        let mut own = scenario("[[step]]\nfire = { schedule = \"settle-invoices\" }\n");
        let change = SetupChange { strategy: Some("redlock".into()), ..SetupChange::default() };
        own.steps.push(step(Action::Set(change.clone())));
        own.steps.push(step(Action::Set(SetupChange { lease_ms: Some(900), ..change })));
        let replayed = with_strategy(&own, &"pg-lease".into(), Some(Guard::MaxSeen));
        assert_eq!(
            (replayed.setup.strategy.to_string().as_str(), &replayed.setup.guard[..]),
            ("pg-lease", &[Guard::MaxSeen][..])
        );
        let kept: Vec<&Action> = replayed.steps.iter().map(|step| &step.action).collect();
        let lease = SetupChange { lease_ms: Some(900), ..SetupChange::default() };
        assert_eq!(kept[1..], [&Action::Set(lease)], "a step that changes nothing else is removed");
    }

    #[test]
    fn refusal_names_the_reason() {
        let own = scenario("[[step]]\nfire = { schedule = \"settle-invoices\" }\n");
        assert_eq!(refusal(&own), None);
        let mut long = own.clone();
        long.steps.push(step(Action::Wait(Wait::Ms(MAX_RACE_WAIT_MS + 1))));
        assert!(refusal(&long).unwrap().contains("90 s"));
        let busy = Scenario { steps: vec![own.steps[0].clone(); MAX_RACE_STEPS + 1], ..own.clone() };
        assert!(refusal(&busy).unwrap().contains(&format!("has {} steps", MAX_RACE_STEPS + 1)));
        let mut sql = own.clone();
        sql.steps.push(step(Action::Sql("select 1".to_owned())));
        assert!(refusal(&sql).unwrap().contains("statements"));
        let empty = Scenario { steps: Vec::new(), ..own };
        assert!(refusal(&empty).unwrap().contains("nothing to compare"));
    }
}
