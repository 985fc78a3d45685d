//! Runs scenarios that a learner wrote on a lesson page, in the same way as `aegis run`. Only a few run at a time,
//! because each needs its own stores.

use std::sync::Arc;
use std::time::Duration;

use app::lesson::scenes::data::{EditorRun, EditorRunState};
use course::lesson::{RunRecord, ScenarioRun};
use domain::action::Action;
use domain::event::{Event, Kind, RunKind};
use domain::matrix::Figures;
use domain::setup::StrategyName;
use engine::error::LabError;
use engine::run::export::judged;
use engine::run::runner::{RunOutcome, script_hash};
use grader::run_scenario;
use scenario::{FileProblem, Scenario};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::service::{Tutor, TutorError};
use crate::control::Control;
use crate::matrix::job;

/// The maximum number of learner-written scenarios that run concurrently on the server.
pub(super) const MAX_RUNNING: usize = 2;
/// The time limit of a run. Time spent in the queue does not count.
const RUN_TIMEOUT: Duration = Duration::from_secs(180);
/// The storage key of the scenario that the learner last submitted.
const OWN_SCENARIO_KEY: &str = "lesson/own";
/// The storage key of the results of the learner's scenarios.
const FINISHED_RUNS_KEY: &str = "lesson/tried";
/// The maximum number of stored results of a learner. Older results are dropped.
const MAX_FINISHED_RUNS: usize = 60;
/// The file name that parse errors show for a scenario from the editor.
const EDITOR_FILE_NAME: &str = "own.toml";

impl Tutor {
    /// Runs the scenario in `script` with `strategy` in the background. An empty `script` stops the current run
    /// instead, or resets the editor to the lesson's example if nothing is running.
    pub(super) fn start_editor_run(&self, learner: &str, script: &str, strategy: &str) -> Result<(), TutorError> {
        let (script, strategy) = (script.replace("\r\n", "\n"), strategy.to_owned());
        if script.contains('\0') || strategy.contains('\0') {
            return Err(TutorError::Bad("A scenario must not contain a NUL character.".to_owned()));
        }
        if script.trim().is_empty() && self.stop_editor_run(learner) {
            return Ok(());
        }
        let (run, scenario) = match script.trim().is_empty() {
            true => (None, None),
            false => {
                let (state, scenario) = match parse_scenario(&script, &strategy) {
                    Ok(scenario) => (EditorRunState::Running, Some(scenario)),
                    Err(why) => (EditorRunState::Refused(why), None),
                };
                (Some(EditorRun { script, strategy, state }), scenario)
            }
        };
        self.replace_editor_run(learner, run.clone())?;
        let (tutor, learner) = (self.clone(), learner.to_owned());
        self.0.tasks.spawn(async move {
            if let Err(error) = tutor.store_editor_run(&learner, run.as_ref()).await {
                tracing::error!(%error, "cannot store a learner's scenario");
            }
            if let Some((run, scenario)) = run.zip(scenario) {
                tutor.run_to_end(&learner, run, scenario).await;
            }
        });
        Ok(())
    }

    /// Stops the learner's current run. Returns whether there was one.
    fn stop_editor_run(&self, learner: &str) -> bool {
        let stop = self.0.editor_cancel_tokens.lock().get(learner).cloned();
        stop.inspect(CancellationToken::cancel).is_some()
    }

    /// Replaces the learner's scenario. Fails if the previous scenario is still running.
    fn replace_editor_run(&self, learner: &str, run: Option<EditorRun>) -> Result<(), TutorError> {
        let mut editor_runs = self.0.editor_runs.lock();
        if editor_runs.get(learner).is_some_and(|previous| previous.state == EditorRunState::Running) {
            let text = "Your last scenario is still running. Wait for it to finish, or press “Stop the run”.";
            return Err(TutorError::Bad(text.to_owned()));
        }
        if run.as_ref().is_some_and(|run| run.state == EditorRunState::Running) {
            self.0.editor_cancel_tokens.lock().insert(learner.to_owned(), self.0.shutdown.child_token());
        }
        match run {
            Some(run) => drop(editor_runs.insert(learner.to_owned(), run)),
            None => drop(editor_runs.remove(learner)),
        }
        drop(editor_runs);
        self.0.changed();
        Ok(())
    }

    async fn store_editor_run(&self, learner: &str, run: Option<&EditorRun>) -> Result<(), LabError> {
        let stored = run.map_or(Value::Null, |run| json!({ "script": run.script, "strategy": run.strategy }));
        Control::of(&self.0.lab).await?.set_progress(learner, OWN_SCENARIO_KEY, &stored).await
    }

    async fn run_to_end(&self, learner: &str, run: EditorRun, scenario: Scenario) {
        let cancel =
            self.0.editor_cancel_tokens.lock().get(learner).cloned().unwrap_or_else(|| self.0.shutdown.child_token());
        // Acquiring cannot fail, because the semaphore is never closed. If the run is stopped while it waits for a
        // permit, `run_scenario` below returns immediately.
        let _permit = cancel.run_until_cancelled(self.0.editor_permits.acquire()).await;
        let tag = RunKind::Lesson.tag("7/own");
        let started_at = Instant::now();
        let running = run_scenario(&self.0.lab, &scenario, Some(tag), &cancel);
        let cancel_on_timeout = async {
            sleep(RUN_TIMEOUT).await;
            cancel.cancel();
            std::future::pending().await
        };
        let finished = tokio::select! { finished = running => finished, finished = cancel_on_timeout => finished };
        self.0.editor_cancel_tokens.lock().remove(learner);
        let (exit, mut outcome) = self::exit_status_and_text(&finished.outcome);
        if matches!(finished.outcome, RunOutcome::Interrupted) && !self.0.shutdown.is_cancelled() {
            outcome = match started_at.elapsed() >= RUN_TIMEOUT {
                true => format!("the run was stopped at this page's time limit of {RUN_TIMEOUT:?}"),
                false => "stopped by you".to_owned(),
            };
        }
        let mut stored_run_id = None;
        if !finished.events.is_empty() {
            match self.0.archive.save(Some(learner), &finished.events).await {
                Ok(id) => stored_run_id = Some(id),
                Err(error) => outcome = format!("{outcome}; the run could not be stored: {error}"),
            }
        }
        if let Some(id) = &stored_run_id {
            let result = scenario_run(&scenario, exit, false, id, &finished.events);
            if let Err(error) = self.add_finished(learner, result).await {
                tracing::error!(%error, "cannot store the result of a learner's scenario");
            }
        }
        let checks = finished
            .checks
            .into_iter()
            .map(|check| (check.title().to_owned(), check.expected, check.observed, check.holds));
        let state = EditorRunState::Finished { exit, outcome, checks: checks.collect(), run: stored_run_id };
        self.0.update_editor_run(learner, EditorRun { state, ..run });
    }

    /// Records a run that the learner imported from a file. One lesson task needs this to compare a run exported by
    /// `aegis run` with a run of the same scenario on the lesson page.
    pub async fn imported(
        &self,
        learner: &str,
        scenario: &Scenario,
        run: &str,
        events: &[Arc<Event>],
    ) -> Result<(), TutorError> {
        if scenario.timed {
            return Ok(());
        }
        self.add_finished(learner, scenario_run(scenario, 0, true, run, events)).await?;
        self.0.changed();
        Ok(())
    }

    /// The results of the scenarios that the learner ran.
    pub(super) async fn finished_runs(&self, learner: &str) -> Result<Vec<ScenarioRun>, LabError> {
        self.stored(learner, FINISHED_RUNS_KEY).await
    }

    async fn add_finished(&self, learner: &str, run: ScenarioRun) -> Result<(), LabError> {
        let _guard = self.0.results_update_lock.lock().await;
        let mut runs = self.finished_runs(learner).await?;
        runs.push(run);
        let first_kept = runs.len().saturating_sub(MAX_FINISHED_RUNS);
        Control::of(&self.0.lab).await?.set_progress(learner, FINISHED_RUNS_KEY, &json!(runs[first_kept..])).await
    }

    /// The scenario that the learner ran last.
    pub(super) async fn last_editor_run(&self, learner: &str) -> Result<Option<EditorRun>, LabError> {
        if let Some(own) = self.0.editor_runs.lock().get(learner) {
            return Ok(Some(own.clone()));
        }
        let stored: Value = self.stored(learner, OWN_SCENARIO_KEY).await?;
        let text = |key: &str| stored[key].as_str().map(str::to_owned);
        Ok(text("script").zip(text("strategy")).map(|(script, strategy)| EditorRun {
            script,
            strategy,
            state: EditorRunState::NotRun,
        }))
    }
}

/// Parses a scenario and sets its strategy. The error tells the learner why the scenario cannot run.
fn parse_scenario(text: &str, strategy: &str) -> Result<Scenario, String> {
    let mut scenario =
        Scenario::parse(text).map_err(|problems| FileProblem::render_all(&problems, EDITOR_FILE_NAME))?;
    let name: StrategyName = strategy.into();
    domain::strategy::find(&name).map_err(|error| error.to_string())?;
    scenario.setup.strategy = name;
    match job::refusal(&scenario) {
        Some(why) => Err(why),
        None if !scenario.expects_something() => {
            Err("This scenario has no expectations, so no run of it can fail. Add `[expect]`.".to_owned())
        }
        None => Ok(scenario),
    }
}

/// Hashes the scenario without its strategy, so that its runs under different strategies get the same id.
fn script_id(scenario: &Scenario) -> String {
    let mut scenario = scenario.clone();
    scenario.setup.strategy = "none".into();
    script_hash(&scenario)
}

/// Summarizes a run. The summary is stored with the learner's progress.
fn scenario_run(scenario: &Scenario, exit: u8, is_imported: bool, run: &str, events: &[Arc<Event>]) -> ScenarioRun {
    let record = RunRecord::of(events.iter().map(|event| &**event));
    let has_chaos = scenario.steps.iter().any(|step| matches!(step.action, Action::Chaos { .. }));
    ScenarioRun {
        script: script_id(scenario),
        strategy: scenario.setup.strategy.to_string(),
        exit,
        replicas: scenario.setup.replicas.len(),
        is_holder_hit: record.has_fault_hit_holder(),
        has_chaos,
        is_chaos_idle: has_chaos && !has_chaos_hit(&record, events),
        figures: figures_text(events),
        is_imported,
        run: run.to_owned(),
        event: record.seq,
    }
}

/// Whether a fault of a `chaos` step came while somebody held the lock.
fn has_chaos_hit(record: &RunRecord, events: &[Arc<Event>]) -> bool {
    let mut current_chaos = None;
    for event in events {
        match (&event.kind, current_chaos) {
            (Kind::StepBegan { step, action: Action::Chaos { .. } }, _) => current_chaos = Some((*step, event.seq)),
            (Kind::StepEnded { step, .. }, Some((chaos_step, began_seq)))
                if *step == chaos_step && record.has_fault_hit_holder_within(began_seq..event.seq) =>
            {
                return true;
            }
            _ => {}
        }
    }
    false
}

/// Formats a run's counts of overlaps and other violations, for comparison with another run. Durations are omitted,
/// because they differ from run to run.
fn figures_text(events: &[Arc<Event>]) -> String {
    let Figures { overlaps, effects_per_slot, stale_effects, missed_slots, .. } = Figures::of(&judged(events));
    format!(
        "overlaps {overlaps}, payments per tick {effects_per_slot}, by a former holder {stale_effects}, unpaid ticks {missed_slots}"
    )
}

/// Maps an outcome to the exit status of `aegis run` and a short description.
fn exit_status_and_text(outcome: &RunOutcome) -> (u8, String) {
    match outcome {
        RunOutcome::Held => (0, "all expectations held".to_owned()),
        RunOutcome::Failed => (1, "an expectation failed".to_owned()),
        RunOutcome::BadScenario(why) => (2, why.clone()),
        RunOutcome::Inconclusive(why) | RunOutcome::NotApplicable(why) => (3, format!("inconclusive: {why}")),
        RunOutcome::LabFailed(why) => (3, format!("the lab failed: {why}")),
        RunOutcome::Interrupted => (3, "interrupted".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "name = \"x\"\ntitle = \"x\"\n[setup]\nreplicas = [\"A\"]\n[[step]]\nfire = { schedule = \"settle-invoices\" }\n";

    #[test]
    fn a_scenario_without_expectations_is_refused() {
        assert!(parse_scenario(TEXT, "pg-lease").unwrap_err().contains("no run of it can fail"));
        assert!(parse_scenario("name = 3", "pg-lease").unwrap_err().contains(EDITOR_FILE_NAME));
        let text = format!("{TEXT}[expect]\noverlaps = 0\n");
        assert!(parse_scenario(&text, "pg-leese").is_err());
        let (one, other) = (parse_scenario(&text, "pg-lease").unwrap(), parse_scenario(&text, "none").unwrap());
        assert_eq!(script_id(&one), script_id(&other), "the strategy does not change the script");
    }
}
