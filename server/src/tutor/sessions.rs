//! Manages the live run behind a lesson scene. Each learner has at most one such run. It is closed and saved when its
//! scenario ends, or when the learner has stepped every replica to completion.

use std::sync::Arc;
use std::time::Duration;

use app::lesson::scenes::data::RunStatus;
use course::lesson::LessonStep;
use engine::run::ActError;
use film::turns::{self, Turn};
use tokio::time::sleep;

use super::scenes::SelectedRun;
use super::service::{LESSON, Tutor, TutorError, bad, text};
use super::stages;
use crate::live::{LiveSession, SessionLabel};

/// How long an event from a replica, a store or the simulated bank may take to reach the event log.
pub(super) const REPORT_DELAY: Duration = Duration::from_millis(150);

impl Tutor {
    /// Starts a new run of the lesson scenario named `stage`, and selects that run for display.
    pub async fn open(&self, learner: &str, step: &'static LessonStep, stage: &str) -> Result<(), TutorError> {
        let found = text(step)?.scene_of(stage).zip(stages::find(stage));
        let (scene, scenario) = found.ok_or_else(|| bad("This lesson step has no such scenario. Reload the page."))?;
        let must_stop = self.has_open_question(learner, step, stage).await?;
        let (tutor, learner, stage) = (self.clone(), learner.to_owned(), stage.to_owned());
        detached(async move {
            let tag = format!("{LESSON}/{}/{stage}", step.number);
            let label = SessionLabel { tag, title: format!("Lesson {}: {}", step.number, scenario.title) };
            let live = tutor.0.sessions.open_labelled(&learner, label, scenario.setup).await?;
            tutor.select_run(&learner, step, SelectedRun { id: live.id(), stage, must_stop }).await?;
            let script = tokio::spawn(async move {
                let _keep_open = live.watch();
                live.play(scenario.steps.into_iter().map(|step| step.action)).await;
                close_if_over(&live, scene.is_by_hand).await;
            });
            if scene.is_by_hand {
                script.await.map_err(ActError::lab)?;
            }
            Ok(())
        })
        .await
    }

    /// Lets a replica send its next command in a manually stepped run.
    pub async fn step_replica(
        &self,
        learner: &str,
        step: &'static LessonStep,
        replica: &str,
    ) -> Result<(), TutorError> {
        let (live, turns, _) = self.waiting_run(learner, step).await?;
        let action = turns.iter().find(|turn| turn.replica == replica).and_then(Turn::action);
        let action = action.ok_or_else(|| bad("This replica has no steps left. Choose another replica."))?;
        detached(async move {
            let result = live.act(action).await;
            close_if_over(&live, true).await;
            Ok(result.map(drop)?)
        })
        .await
    }

    /// Undoes the learner's last move in a manually stepped run.
    pub async fn step_back(&self, learner: &str, step: &'static LessonStep) -> Result<(), TutorError> {
        let (live, _, true) = self.waiting_run(learner, step).await? else {
            return Err(ActError::NothingToTakeBack.into());
        };
        detached(async move {
            live.undo().await?;
            sleep(REPORT_DELAY).await;
            Ok(())
        })
        .await
    }

    /// Returns the live session, each replica's next move, and whether undo is possible. Fails unless the run is
    /// waiting for the learner to step a replica.
    async fn waiting_run(
        &self,
        learner: &str,
        step: &'static LessonStep,
    ) -> Result<(Arc<LiveSession>, Vec<Turn>, bool), TutorError> {
        let run = self.learned(learner, step).await?.run.ok_or(TutorError::NoRun)?;
        match (run.status, self.0.sessions.get(&run.id)) {
            (RunStatus::Waiting { turns, can_undo }, Some(live)) => Ok((live, turns, can_undo)),
            (RunStatus::Stopped, _) => Err(TutorError::OpenQuestion),
            _ => Err(TutorError::NoRun),
        }
    }
}

/// Waits for late events to reach the log, then ends the live run. A manually stepped run stays open while any replica
/// has a command left to send.
async fn close_if_over(live: &LiveSession, is_by_hand: bool) {
    sleep(REPORT_DELAY).await;
    let events = live.log().after(0);
    let turns = turns::turns(turns::since_reset(events.iter().map(|event| &**event)));
    if !is_by_hand || turns.iter().all(|turn| turn.until.is_none()) {
        live.close().await;
    }
}

/// Runs the work in its own task, so that it is completed even if the client disconnects.
async fn detached(work: impl Future<Output = Result<(), TutorError>> + Send + 'static) -> Result<(), TutorError> {
    tokio::spawn(work).await.map_err(ActError::lab)?
}
