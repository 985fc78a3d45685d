//! The pages of earlier releases stepped some scenes with forms. Those scenes are puzzles now.
//!
//! A *stop* is a point at which such a form paused a replica. One click on its Step button makes all moves up to the
//! next stop.

use app::run::puzzle::{PuzzleCommand, PuzzleMove};
use course::lesson::LessonStep;
use course::lesson::puzzle::{self, Puzzle};
use domain::action::NextMove;
use domain::event::CommandName;
use engine::run::ActionError;
use serde_json::json;

use crate::tutor::service::{Tutor, TutorError, bad_request, text};

/// Pages from the first release send `do=<task>/<button number>`. Returns the button that took its place.
pub fn of_first_release(step: &LessonStep, name: &str, value: &str) -> Option<(&'static str, &'static str)> {
    Some(match value {
        _ if name != "do" || step.number != 3 => return None,
        "a/0" | "b/1" | "c/1" => ("step", "A"),
        "b/2" | "c/2" => ("step", "B"),
        "a/1" => ("open", "look-alone"),
        "b/0" => ("open", "look-then-take"),
        "c/0" => ("open", "look-then-take@redis-set-nx"),
        _ => return None,
    })
}

impl Tutor {
    /// Handles the button `name=value` of a scene that has become a puzzle. Returns `false` for any other button.
    pub async fn handle_stepped_scene_form(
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
        let stepped_scene = scene.and_then(|scene| step.task_of_tab(&scene.id)?.stepped_scene());
        let Some((scene, puzzle)) = stepped_scene.and_then(|scene| Some((scene.id, puzzle::find(scene.puzzle)?)))
        else {
            return match name {
                "solve" => Err(bad_request("This scene has no solution to show. Reload the page.")),
                "step" | "back" => Err(TutorError::NoRun),
                _ => Ok(false),
            };
        };
        match name {
            "open" => _ = self.play_for_form(learner, puzzle, PuzzleCommand::StartAgain).await?,
            "solve" => _ = self.play_for_form(learner, puzzle, PuzzleCommand::ShowMe).await?,
            "step" => self.step_to_next_stop(learner, puzzle, value).await?,
            "back" => self.undo_to_last_stop(learner, puzzle).await?,
            // Another tab may still be playing a watched scene of this step.
            _ if self.selected_runs(learner, step, value).await.is_ok_and(|runs| runs.scene != scene) => {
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
            let click = PuzzleCommand::Move(PuzzleMove::Act(json!({ "step": replica })));
            let run = self.play_for_form(learner, puzzle, click).await?;
            if self.is_at_stop(&run, replica) {
                return self.count_halfway(learner, puzzle, &run).await;
            }
        }
    }

    async fn undo_to_last_stop(&self, learner: &str, puzzle: &'static Puzzle) -> Result<(), TutorError> {
        let mut moves = self.moves_in(learner, puzzle).await?;
        let replica = moves.pop().and_then(|last| last.replica).ok_or(ActionError::NothingToTakeBack)?;
        loop {
            let run = self.play_for_form(learner, puzzle, PuzzleCommand::Undo).await?;
            if self.is_at_stop(&run, &replica) || moves.pop().and_then(|last| last.replica).as_ref() != Some(&replica) {
                return Ok(());
            }
        }
    }

    /// A form's step is longer than a move. It ends only before the replica looks, acquires, pays or releases.
    fn is_at_stop(&self, run: &str, replica: &str) -> bool {
        let Some(state) = self.run_state(run) else { return true };
        let next = state.replicas.get(replica).and_then(|replica| replica.next_move());
        !matches!(next, Some(NextMove::Run | NextMove::Finish | NextMove::Send(CommandName::Key)))
    }
}
