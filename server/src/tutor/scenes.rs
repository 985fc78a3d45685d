//! Tracks which scene and run a lesson page shows, and saves the results of runs. A task is completed once the event
//! log shows that its goal was reached, the learner has answered the scene's main question, and playback has ended.

use app::lesson::scenes::data::{LearnerState, OpenRun, RunStatus, StoredResult};
use course::lesson::LessonStep;
use engine::clock;
use engine::error::LabError;
use locks::ids::Gate;
use serde::{Deserialize, Serialize};

use super::playback::Playback;
use super::progress::{self, Results};
use super::service::{LESSON, Tutor, TutorError, bad, text};
use super::sessions::REPORT_DELAY;
use super::{stages, tasks};
use crate::control::archive::RunArchiveError;

/// The scene and run that the learner has selected in a lesson step. Persisted, so that it survives a page reload.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Selection {
    scene: String,
    /// The run that the learner opened last. The page shows it only if it belongs to the selected `scene`.
    run: Option<SelectedRun>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SelectedRun {
    pub(super) id: String,
    pub(super) stage: String,
    /// Whether playback must pause until the learner has answered the scene's main question.
    pub(super) must_stop: bool,
}

impl Tutor {
    /// Loads the learner's state in a lesson step: the results, the selected scene, and that scene's run or activity.
    pub async fn learned(&self, learner: &str, step: &'static LessonStep) -> Result<LearnerState, TutorError> {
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

    /// Selects the scene that the lesson page shows. The last opened run is remembered, and reappears if the learner
    /// returns to its scene.
    pub async fn select(&self, learner: &str, step: &LessonStep, scene: &str) -> Result<(), TutorError> {
        text(step)?
            .scene(scene)
            .ok_or_else(|| bad("This lesson step has no such scene. Choose one from the table."))?;
        let selection = Selection { scene: scene.to_owned(), ..self.selection(learner, step).await? };
        Ok(self.store(learner, &selection_key(step), &selection).await?)
    }

    pub(super) async fn select_run(
        &self,
        learner: &str,
        step: &LessonStep,
        run: SelectedRun,
    ) -> Result<(), TutorError> {
        let scene = text(step)?.scene_of(&run.stage).ok_or(TutorError::NoRun)?.id.clone();
        Ok(self.store(learner, &selection_key(step), &Selection { scene, run: Some(run) }).await?)
    }

    /// Replays the run that produced one of the learner's saved results.
    pub async fn watch_again(&self, learner: &str, step: &LessonStep, stage: &str) -> Result<(), TutorError> {
        let kept = self.table(learner, step).await?.results.remove(stage);
        let id = kept.ok_or_else(|| bad("This scenario has no result to replay yet. Run it first."))?.run;
        self.select_run(learner, step, SelectedRun { id, stage: stage.to_owned(), must_stop: false }).await
    }

    /// Resumes a playback that paused to ask a question. Fails unless the learner has answered correctly. In a manually
    /// stepped run, also lets the next replica take the lock, because the question is about that move.
    pub async fn resume(&self, learner: &str, step: &'static LessonStep, run: &str) -> Result<(), TutorError> {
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

    /// Whether playback of the lesson scenario `stage` must pause to ask the learner a question. Only the first
    /// scenario of a scene pauses, and only until the learner has answered correctly.
    pub(super) async fn has_open_question(
        &self,
        learner: &str,
        step: &LessonStep,
        stage: &str,
    ) -> Result<bool, TutorError> {
        let scene =
            text(step)?.scene_of(stage).filter(|scene| scene.runs.first().is_some_and(|run| run.stage == stage));
        let table = self.table(learner, step).await?;
        Ok(scene.and_then(|scene| scene.key.as_ref()).is_some_and(|key| !table.is_right(key)))
    }

    /// Called when the learner has watched a run to its end. Saves the result and completes the tasks that the run
    /// proves.
    pub async fn finish_watching(&self, learner: &str, step: &'static LessonStep, run: &str) -> Result<(), TutorError> {
        let run = self.selected_run(learner, step, run).await?;
        if run.must_stop {
            return Err(TutorError::OpenQuestion);
        }
        let playback = self.playback(learner, step, &run).await?.ok_or(TutorError::NoRun)?;
        match playback.visible(false).1 {
            RunStatus::Ended => {}
            RunStatus::Failed(why) => return Err(TutorError::Bad(format!("{why} Run it again."))),
            _ => return Err(bad("This run has not ended yet. Wait for it to finish.")),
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

    async fn selection(&self, learner: &str, step: &LessonStep) -> Result<Selection, LabError> {
        self.stored(learner, &selection_key(step)).await
    }

    /// Returns the selected run. Fails if its id is not `id`, for example because another tab has started a new run.
    async fn selected_run(&self, learner: &str, step: &LessonStep, id: &str) -> Result<SelectedRun, TutorError> {
        let run = self.selection(learner, step).await?.run.filter(|run| run.id == id);
        run.ok_or_else(|| bad("You have opened a newer run, perhaps in another tab. Continue with that run."))
    }

    /// Builds the playback from the run's log. Returns `None` if the run was deleted or took place on another server.
    async fn playback(
        &self,
        learner: &str,
        step: &'static LessonStep,
        run: &SelectedRun,
    ) -> Result<Option<Playback>, TutorError> {
        let log = match self.0.sessions.get(&run.id).filter(|live| live.owner() == learner) {
            Some(live) => {
                // Reset the session's idle timeout.
                drop(live.watch());
                live.log()
            }
            None => match self.0.archive.log(&run.id).await {
                Ok(log) => log,
                Err(RunArchiveError::NotFound) => return Ok(None),
                Err(error) => return Err(error.into()),
            },
        };
        let scene = text(step)?.scene_of(&run.stage).and_then(|scene| step.scene(&scene.id));
        let (scene, scenario) = scene.zip(stages::find(&run.stage)).ok_or(TutorError::NoRun)?;
        // Skip the newest events of a live run, because events with earlier timestamps may still arrive.
        let until_us = if log.is_ended() { u64::MAX } else { clock::now_us() - REPORT_DELAY.as_micros() as u64 };
        let events = log.after(0);
        let events = events.iter().map(|event| &**event).filter(|event| event.at_us <= until_us);
        Ok(Some(Playback::new(step, scene, scenario.steps.len() as u32, events)))
    }
}

fn selection_key(step: &LessonStep) -> String {
    format!("{LESSON}/{}/selection", step.number)
}
