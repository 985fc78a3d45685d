//! Plays a puzzle for a form, which cannot ask again as a board does. A browser without scripts asks for the solution
//! this way.

use std::sync::Arc;

use app::run::puzzle::PuzzleCommand;
use app::run::state::RunProjection;
use course::lesson::RunRecord;
use course::lesson::puzzle::{Move, Puzzle, PuzzleStatus};
use engine::run::ActionError;

use super::{KnownEvents, SavedGame, game_key};
use crate::live::OpenError;
use crate::tutor::service::{Tutor, TutorError};

/// How often a form asks for its session. Each try waits for a moment.
const MAX_TRIES: usize = 12;

impl Tutor {
    /// Carries out a command, even if the client disconnects, and returns the id of the run.
    pub async fn play_for_form(
        &self,
        learner: &str,
        puzzle: &'static Puzzle,
        mut command: PuzzleCommand,
    ) -> Result<String, TutorError> {
        let tutor = self.clone();
        let learner = learner.to_owned();
        let playing = tokio::spawn(async move {
            for _ in 0..MAX_TRIES {
                if let Some(run) =
                    tutor.play_puzzle(&learner, puzzle, command.clone(), &KnownEvents::default()).await?.run
                {
                    return Ok(run);
                }
                if !matches!(command, PuzzleCommand::Move(_) | PuzzleCommand::Undo) {
                    command = PuzzleCommand::Open;
                }
            }
            Err(OpenError::Full("The lab is busy with other runs. Try again in a minute".to_owned()).into())
        });
        playing.await.map_err(ActionError::lab)?
    }

    /// The forms of earlier releases stop where the race is won, and expect their task to be done by then.
    pub(crate) async fn count_halfway(&self, learner: &str, puzzle: &Puzzle, run: &str) -> Result<(), TutorError> {
        let Some(live) = self.0.sessions.get(run) else { return Ok(()) };
        let record = RunRecord::of(live.log().after(0).iter().map(Arc::as_ref));
        if matches!(puzzle.status(&record), PuzzleStatus::Halfway(_)) {
            self.prove_puzzle(learner, puzzle, &record).await?;
        }
        Ok(())
    }

    /// The state of a puzzle's run, while its session is open.
    pub(crate) fn run_state(&self, run: &str) -> Option<RunProjection> {
        Some(RunProjection::of(self.0.sessions.get(run)?.log().after(0).iter().map(Arc::as_ref)))
    }

    pub(crate) async fn moves_in(&self, learner: &str, puzzle: &Puzzle) -> Result<Vec<Move>, TutorError> {
        Ok(self.stored::<SavedGame>(learner, &game_key(puzzle.id)).await?.moves)
    }
}
