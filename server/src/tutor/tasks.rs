//! Checks the lesson tasks that the learner solves in the failure matrix, the scenario editor or a quiz. Also stores
//! the proofs of all tasks. A proof points to the log event at which the learner reached a subgoal. Proofs are stored
//! only when the learner saves a result, never in the background.

use app::lesson::pages::StepText;
use app::lesson::scenes::data::{Activity, Hints, LearnerState, SceneData};
use chrono::Utc;
use course::lesson::{Check, Evaluation, LessonStep};
use engine::error::LabError;

use super::service::{Tutor, TutorError, bad_request, text};
use crate::control::Control;
use crate::control::lesson::ProofRow;
use crate::matrix::outdated::is_current;

impl Tutor {
    /// Adds to `learner_state` what the page needs for `activity`: hints, and the strategy costs or the learner's
    /// scenario.
    pub(super) async fn with_activity(
        &self,
        learner: &str,
        step: &LessonStep,
        activity: &Activity,
        mut learner_state: LearnerState,
    ) -> Result<LearnerState, TutorError> {
        match activity {
            Activity::Matrix => learner_state.costs = self.costs(learner).await?,
            Activity::Editor { .. } => learner_state.own = self.last_editor_run(learner).await?,
            Activity::Quiz(_) => {}
            Activity::Puzzle(id) => {
                learner_state.shows_solution = self.shows_solution(learner, id).await?;
                return Ok(learner_state);
            }
            Activity::Tradeoffs(_) | Activity::AppTests(_) => return Ok(learner_state),
        }
        learner_state.hints =
            hints(text(step)?, &learner_state.scene, &self.evaluate(learner, step, &learner_state.scene).await?);
        Ok(learner_state)
    }

    /// Marks a matrix, editor or quiz task as completed. Fails if the task's check does not pass yet.
    pub async fn finish(&self, learner: &str, step: &LessonStep, task: &str) -> Result<(), TutorError> {
        let evaluation = self.evaluate(learner, step, task).await?;
        if evaluation.hint.is_some() {
            return Err(bad_request("This task is not done yet. Its hints say what is missing."));
        }
        self.store_proofs(learner, step, task, &evaluation).await?;
        self.select(learner, step, task).await
    }

    async fn evaluate(&self, learner: &str, step: &LessonStep, task: &str) -> Result<Evaluation, TutorError> {
        Ok(match step.task(task).map(|task| task.check) {
            Some(Check::Matrix(check)) => {
                check(&Control::of(&self.0.lab).await?.lesson_cells(learner, is_current).await?)
            }
            Some(Check::OwnRuns(check)) => check(&self.finished_runs(learner).await?),
            Some(Check::Quiz(check)) => {
                let state = self.step_progress(learner, step).await?;
                let questions = text(step)?.scene(task).map_or(&[][..], SceneData::quiz);
                check(questions.iter().filter(|question| state.is_right(question)).count())
            }
            Some(Check::Scenes | Check::LearnerTest(_) | Check::Puzzle(_)) | None => {
                return Err(bad_request("This step has no such activity. Reload the page."));
            }
        })
    }

    /// Stores a proof for each subgoal of `task` that the learner has reached.
    pub(super) async fn store_proofs(
        &self,
        learner: &str,
        step: &LessonStep,
        task: &str,
        evaluation: &Evaluation,
    ) -> Result<(), LabError> {
        for proof in &evaluation.proved {
            let row = ProofRow {
                mark: format!("{}/{task}/{}", step.number, proof.mark),
                run: proof.run.clone().unwrap_or_default(),
                event: i64::try_from(proof.event).unwrap_or(i64::MAX),
                proved_at: Utc::now(),
            };
            Control::of(&self.0.lab).await?.save_proof(learner, &row).await?;
        }
        Ok(())
    }
}

/// Returns the hints for an incomplete task, or `None` if the learner has nothing left to do.
pub(super) fn hints(text: &StepText, task: &str, evaluation: &Evaluation) -> Option<Hints> {
    let key = evaluation.hint?;
    let texts = text.task(task).and_then(|task| task.hints(key)).cloned().unwrap_or_default();
    Some(Hints { texts })
}
