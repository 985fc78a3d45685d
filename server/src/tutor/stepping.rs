//! Steps the replicas of a run by hand. The run is closed and saved when no replica has a command left to send.

use std::sync::Arc;

use app::theatre::screening::RunStatus;
use course::lesson::LessonStep;
use engine::run::ActError;
use film::turns::{self, Turn};

use super::service::{Tutor, TutorError, bad};
use crate::live::LiveSession;

impl Tutor {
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
            live.settle().await;
            if !has_moves(&live) {
                live.close().await;
            }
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
            live.settle().await;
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

/// Whether any replica has a command left to send.
pub(super) fn has_moves(live: &LiveSession) -> bool {
    let events = live.log().after(0);
    turns::turns(turns::since_reset(events.iter().map(|event| &**event))).iter().any(|turn| turn.until.is_some())
}

/// Runs the work in its own task, so that it is completed even if the client disconnects.
async fn detached(work: impl Future<Output = Result<(), TutorError>> + Send + 'static) -> Result<(), TutorError> {
    tokio::spawn(work).await.map_err(ActError::lab)?
}
