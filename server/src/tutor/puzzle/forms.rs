//! Plays a puzzle's solution for a browser without scripts, which cannot ask again as a board does.

use app::run::puzzle::PuzzleCommand;
use course::lesson::puzzle::Puzzle;
use engine::run::ActionError;

use super::KnownEvents;
use crate::live::OpenError;
use crate::tutor::service::{Tutor, TutorError};

/// How often a form asks for its session. Each try waits for a moment.
const MAX_TRIES: usize = 12;

impl Tutor {
    /// Plays the solution, even if the client disconnects, and returns the id of its run.
    pub async fn play_solution(&self, learner: &str, puzzle: &'static Puzzle) -> Result<String, TutorError> {
        let tutor = self.clone();
        let learner = learner.to_owned();
        let playing = tokio::spawn(async move {
            let mut command = PuzzleCommand::ShowMe;
            for _ in 0..MAX_TRIES {
                let state = tutor.play_puzzle(&learner, puzzle, command, &KnownEvents::default()).await?;
                if let Some(run) = state.run {
                    return Ok(run);
                }
                command = PuzzleCommand::Open;
            }
            Err(OpenError::Full("The lab is busy with other runs. Try again in a minute".to_owned()).into())
        });
        playing.await.map_err(ActionError::lab)?
    }
}
