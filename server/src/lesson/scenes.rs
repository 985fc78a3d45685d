//! Which scene and run the page of a step shows. A run's result is kept, and its tasks count, when the log proves them,
//! the learner has answered the key question, and the page has shown the end of the run.

use app::scenes::data::{Learned, OpenRun, RunStatus, StoredResult};
use locks::ids::Gate;
use locks::lesson::Step;
use serde::{Deserialize, Serialize};

use super::playback::Playback;
use super::progress::{self, Results};
use super::sessions::REPORT_DELAY;
use super::tutor::{LESSON, Tutor, TutorError, bad, text};
use super::{stages, tasks};
use crate::clock;
use crate::error::LabError;
use crate::run::store::RunStoreError;

/// What the page of a step shows. It is stored, so that a reload changes nothing.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Selection {
    scene: String,
    /// The run that was opened last. It is shown while its scene is selected.
    run: Option<SelectedRun>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SelectedRun {
    pub(super) id: String,
    pub(super) stage: String,
    /// Whether the picture must stop for the scene's key question.
    pub(super) must_stop: bool,
}

impl Tutor {
    /// The learner's table of a step, with the selected scene and its run or activity.
    pub async fn learned(&self, learner: &str, step: &'static Step) -> Result<Learned, TutorError> {
        let (text, mut learned) = (text(step)?, self.table(learner, step).await?);
        let selection = self.selection(learner, step).await?;
        let scenes = &text.page.scenes;
        let scene = text.scene(&selection.scene).or_else(|| scenes.iter().find(|scene| !learned.is_complete(scene)));
        let scene = scene.or(scenes.last()).ok_or(TutorError::NoStep)?;
        learned.scene.clone_from(&scene.id);
        if let Some(activity) = &scene.activity {
            return self.with_activity(learner, step, activity, learned).await;
        }
        if let Some(run) = selection.run.filter(|run| scene.runs.iter().any(|cell| cell.stage == run.stage)) {
            let (frames, status) = match self.playback(learner, step, &run).await? {
                Some(playback) => {
                    let goal = playback.evaluations.first().filter(|_| scene.is_by_hand);
                    learned.hints = goal.and_then(|(task, evaluation)| tasks::hints(text, task, evaluation));
                    let (frames, status) = playback.visible(run.must_stop);
                    (frames.to_vec(), status)
                }
                None => (Vec::new(), RunStatus::Failed("This run is not stored on this server.".to_owned())),
            };
            learned.run = Some(OpenRun { id: run.id, stage: run.stage, frames, status });
        }
        Ok(learned)
    }

    /// Selects a row of the table. An unfinished run of another row is shown again when the learner returns to it.
    pub async fn select(&self, learner: &str, step: &Step, scene: &str) -> Result<(), TutorError> {
        text(step)?.scene(scene).ok_or_else(|| bad("This step has no such scene. Choose a row of its table."))?;
        let selection = Selection { scene: scene.to_owned(), ..self.selection(learner, step).await? };
        Ok(self.store(learner, &selection_key(step), &selection).await?)
    }

    pub(super) async fn select_run(&self, learner: &str, step: &Step, run: SelectedRun) -> Result<(), TutorError> {
        let scene = text(step)?.scene_of(&run.stage).ok_or(TutorError::NoRun)?.id.clone();
        Ok(self.store(learner, &selection_key(step), &Selection { scene, run: Some(run) }).await?)
    }

    /// Shows the run behind a result of the table again.
    pub async fn watch_again(&self, learner: &str, step: &Step, stage: &str) -> Result<(), TutorError> {
        let kept = self.table(learner, step).await?.results.remove(stage);
        let id = kept.ok_or_else(|| bad("This cell has no result yet. Run it first."))?.run;
        self.select_run(learner, step, SelectedRun { id, stage: stage.to_owned(), must_stop: false }).await
    }

    /// Lets the picture go on after the right answer to the key question. In a run by hand, this also makes the step
    /// that the question was about: the next replica takes the lock.
    pub async fn go_on(&self, learner: &str, step: &'static Step, run: &str) -> Result<(), TutorError> {
        let run = self.selected_run(learner, step, run).await?;
        if self.has_open_question(learner, step, &run.stage).await? {
            return Err(TutorError::OpenQuestion);
        }
        self.select_run(learner, step, SelectedRun { must_stop: false, ..run }).await?;
        if let Some(OpenRun { status: RunStatus::Waiting { turns, .. }, .. }) = self.learned(learner, step).await?.run
            && let Some(turn) = turns.iter().find(|turn| turn.until == Some(Gate::Effect))
        {
            self.step_replica(learner, step, &turn.replica).await?;
        }
        Ok(())
    }

    /// Whether the stage is the first of its scene, and the scene's key question lacks the right answer.
    pub(super) async fn has_open_question(&self, learner: &str, step: &Step, stage: &str) -> Result<bool, TutorError> {
        let scene =
            text(step)?.scene_of(stage).filter(|scene| scene.runs.first().is_some_and(|run| run.stage == stage));
        let table = self.table(learner, step).await?;
        Ok(scene.and_then(|scene| scene.key.as_ref()).is_some_and(|key| !table.is_right(key)))
    }

    /// Keeps the result of a run whose end the learner has seen, and counts the tasks that the run proves.
    pub async fn seen(&self, learner: &str, step: &'static Step, run: &str) -> Result<(), TutorError> {
        let run = self.selected_run(learner, step, run).await?;
        if run.must_stop {
            return Err(TutorError::OpenQuestion);
        }
        let playback = self.playback(learner, step, &run).await?.ok_or(TutorError::NoRun)?;
        match playback.visible(false).1 {
            RunStatus::Ended => {}
            RunStatus::Failed(why) => return Err(TutorError::Bad(format!("{why} Run it again."))),
            _ => return Err(bad("This run has not ended yet. Wait for its end.")),
        }
        for (task, evaluation) in &playback.evaluations {
            self.store_proofs(learner, step, task, evaluation, &run.id).await?;
        }
        let _guard = self.0.updating_runs.lock().await;
        let key = progress::results_key(step.number);
        let mut results: Results = self.stored(learner, &key).await?;
        results.insert(run.stage, StoredResult { run: run.id, result: playback.result() });
        Ok(self.store(learner, &key, &results).await?)
    }

    async fn selection(&self, learner: &str, step: &Step) -> Result<Selection, LabError> {
        self.stored(learner, &selection_key(step)).await
    }

    /// The selected run. Fails if it has another id, for example because a second tab has opened a new run.
    async fn selected_run(&self, learner: &str, step: &Step, id: &str) -> Result<SelectedRun, TutorError> {
        let run = self.selection(learner, step).await?.run.filter(|run| run.id == id);
        run.ok_or_else(|| bad("Another run was opened since, perhaps in another tab. Continue with that run."))
    }

    /// `None` if the run was deleted, or its result was imported from another server.
    async fn playback(
        &self,
        learner: &str,
        step: &'static Step,
        run: &SelectedRun,
    ) -> Result<Option<Playback>, TutorError> {
        let log = match self.0.sessions.get(&run.id).filter(|live| live.owner() == learner) {
            Some(live) => {
                // Restart the timer that closes sessions without a page.
                drop(live.watch());
                live.log()
            }
            None => match self.0.run_store.log(&run.id).await {
                Ok(log) => log,
                Err(RunStoreError::NotFound) => return Ok(None),
                Err(error) => return Err(error.into()),
            },
        };
        let scene = text(step)?.scene_of(&run.stage).and_then(|scene| step.scene(&scene.id));
        let (scene, scenario) = scene.zip(stages::find(&run.stage)).ok_or(TutorError::NoRun)?;
        // Leave out the newest events of a live run, because reports of earlier events may still be on their way.
        let until_us = if log.is_ended() { u64::MAX } else { clock::now_us() - REPORT_DELAY.as_micros() as u64 };
        let events = log.after(0);
        let events = events.iter().map(|event| &**event).filter(|event| event.at_us <= until_us);
        Ok(Some(Playback::new(step, scene, scenario.steps.len() as u32, events)))
    }
}

fn selection_key(step: &Step) -> String {
    format!("{LESSON}/{}/selection", step.number)
}
