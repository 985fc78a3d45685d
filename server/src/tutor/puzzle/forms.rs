//! Plays a puzzle for a form, which cannot ask again as a board does. A browser without scripts asks for the solution
//! this way, and the pages of earlier releases stepped their scenes with forms.

use std::sync::Arc;

use app::run::puzzle::{Click, Command};
use app::run::state::RunState;
use course::lesson::LessonStep;
use course::lesson::puzzle::{self, Puzzle};
use domain::action::NextMove;
use domain::event::CommandName;
use engine::run::ActError;
use serde_json::json;

use super::{Game, Known, game_key};
use crate::live::OpenError;
use crate::tutor::service::{Tutor, TutorError, bad, text};

/// How often a form asks for its session. Each try waits for a moment.
const MAX_TRIES: usize = 12;

impl Tutor {
    /// Carries out a command, even if the client disconnects, and returns the id of the run.
    pub async fn play_for_form(
        &self,
        learner: &str,
        puzzle: &'static Puzzle,
        mut command: Command,
    ) -> Result<String, TutorError> {
        let tutor = self.clone();
        let learner = learner.to_owned();
        let playing = tokio::spawn(async move {
            for _ in 0..MAX_TRIES {
                if let Some(run) = tutor.play_puzzle(&learner, puzzle, command.clone(), &Known::default()).await?.run {
                    return Ok(run);
                }
                if !matches!(command, Command::Move(_) | Command::Undo) {
                    command = Command::Open;
                }
            }
            Err(OpenError::Full("The lab is busy with other runs. Try again in a minute".to_owned()).into())
        });
        playing.await.map_err(ActError::lab)?
    }

    /// Handles the button `name=value` of a scene that has become a puzzle. Returns `false` for any other button.
    pub async fn press_stepped(
        &self,
        learner: &str,
        step: &'static LessonStep,
        name: &str,
        value: &str,
    ) -> Result<bool, TutorError> {
        let scene = match name {
            "open" | "solve" => text(step)?.scene_of(value),
            "step" | "back" | "go_on" | "skip" | "seen" => {
                text(step)?.scene(&self.selected_scene(learner, step).await?)
            }
            _ => None,
        };
        let stepped = scene.and_then(|scene| step.task_of_tab(&scene.id)?.stepped_scene());
        let Some((scene, puzzle)) = stepped.and_then(|scene| Some((scene.id, puzzle::find(scene.puzzle)?))) else {
            return match name {
                "solve" => Err(bad("This scene has no solution to show. Reload the page.")),
                "step" | "back" => Err(TutorError::NoRun),
                _ => Ok(false),
            };
        };
        match name {
            "open" => _ = self.play_for_form(learner, puzzle, Command::StartAgain).await?,
            "solve" => _ = self.play_for_form(learner, puzzle, Command::ShowMe).await?,
            "step" => self.step_to_next_stop(learner, puzzle, value).await?,
            "back" => self.undo_to_last_stop(learner, puzzle).await?,
            // Another tab may still be playing a watched scene of this step.
            _ if self.selected_take(learner, step, value).await.is_ok_and(|take| take.scene != scene) => {
                return Ok(false);
            }
            // A puzzle has no question, and counts as soon as it is won.
            _ => {}
        }
        self.select(learner, step, scene).await?;
        Ok(true)
    }

    async fn step_to_next_stop(&self, learner: &str, puzzle: &'static Puzzle, replica: &str) -> Result<(), TutorError> {
        loop {
            let click = Command::Move(Click::Act(json!({ "step": replica })));
            let run = self.play_for_form(learner, puzzle, click).await?;
            if self.is_at_stop(&run, replica) {
                return Ok(());
            }
        }
    }

    async fn undo_to_last_stop(&self, learner: &str, puzzle: &'static Puzzle) -> Result<(), TutorError> {
        let mut moves = self.stored::<Game>(learner, &game_key(puzzle.id)).await?.moves;
        let replica = moves.pop().and_then(|last| last.replica).ok_or(ActError::NothingToTakeBack)?;
        loop {
            let run = self.play_for_form(learner, puzzle, Command::Undo).await?;
            if self.is_at_stop(&run, &replica) || moves.pop().and_then(|last| last.replica).as_ref() != Some(&replica) {
                return Ok(());
            }
        }
    }

    /// A form's step is longer than a move. It ends only before the replica looks, acquires, pays or releases.
    fn is_at_stop(&self, run: &str, replica: &str) -> bool {
        let Some(live) = self.0.sessions.get(run) else { return true };
        let state = RunState::of(live.log().after(0).iter().map(Arc::as_ref));
        let next = state.replicas.get(replica).and_then(|replica| replica.next_move());
        !matches!(next, Some(NextMove::Run | NextMove::Finish | NextMove::Send(CommandName::Key)))
    }
}
