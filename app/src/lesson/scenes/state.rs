//! The client state of a lesson step. The server owns the learner's progress and decides what is visible. The client
//! adds only the playback position.

use leptos::prelude::*;

use super::data::{LearnerState, SceneData, ScenePage, SceneRunData, ShortRouteLink};
use crate::stage::player::{AnimationPlayer, PlayMode};
use crate::stage::remote::{Poll, Remote};
use crate::stage::run_status::RunStatus;
use crate::ui::client::http::Fields;

/// The current phase of a scene, which determines what the learner does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum ScenePhase {
    /// The run has not started. The learner predicts its outcome.
    Predict,
    /// The run is playing back frame by frame.
    Watch,
    /// Playback is paused just before the outcome, until the learner answers a question about the run.
    Stopped,
    /// The result has been saved.
    Done,
    /// The run cannot be used to complete the lesson task, so the learner must repeat it.
    Retry,
    /// The learner works with a puzzle, the editor, the quiz or the matrix.
    Activity,
}

impl ScenePhase {
    /// The value of `data-moment`, by which the style sheet tells the phases apart.
    pub(crate) fn css_name(self) -> &'static str {
        match self {
            ScenePhase::Predict => "predict",
            ScenePhase::Watch => "watch",
            ScenePhase::Stopped => "stop",
            ScenePhase::Done => "keep",
            ScenePhase::Retry => "retry",
            ScenePhase::Activity => "activity",
        }
    }
}

#[derive(Clone, Copy)]
pub(crate) struct SceneState {
    page: StoredValue<ScenePage>,
    pub learner: RwSignal<LearnerState>,
    pub player: AnimationPlayer,
    pub remote: Remote<LearnerState>,
    /// Of several runs, the one that the learner has put on the stage.
    pub track_on_stage: RwSignal<Option<usize>>,
}

impl SceneState {
    pub(crate) fn new(mut page: ScenePage) -> SceneState {
        let mut learner = std::mem::take(&mut page.learner);
        SceneState {
            remote: Remote::new(&format!("/lesson/{}", page.step), &format!("/api/lesson/steps/{}", page.step)),
            page: StoredValue::new(page),
            player: AnimationPlayer::new(std::mem::take(&mut learner.animation), PlayMode::Reading),
            learner: RwSignal::new(learner),
            track_on_stage: RwSignal::new(None),
        }
    }

    pub(crate) fn page<R>(self, read: impl FnOnce(&ScenePage) -> R) -> R {
        self.page.with_value(read)
    }

    /// The address to which the page's forms are sent.
    pub(crate) fn address(self) -> String {
        self.remote.form_path()
    }

    /// Calls `read` with the selected scene.
    pub(crate) fn scene<R>(self, read: impl FnOnce(&SceneData) -> R) -> R {
        let id = self.learner.read().scene.clone();
        self.page(|page| read(page.scenes.iter().find(|scene| scene.id == id).unwrap_or(&SceneData::default())))
    }

    /// Where the short route leads from here, if the learner is on it.
    pub(crate) fn shortcut(self) -> Option<ShortRouteLink> {
        self.page(|page| page.shortcuts.iter().find(|shortcut| shortcut.from == self.learner.read().scene).cloned())
    }

    pub(crate) fn run_id(self) -> Option<String> {
        self.learner.read().run.as_ref().map(|run| run.id.clone())
    }

    pub(crate) fn status(self) -> Option<RunStatus> {
        self.learner.read().run.as_ref().map(|run| run.status.clone())
    }

    /// Whether the results of the runs on screen have been saved.
    pub(crate) fn is_saved(self) -> bool {
        let learner = self.learner.read();
        learner.run.as_ref().is_some_and(|run| learner.result_of(&run.id).is_some())
    }

    /// Whether the learner has finished this step.
    pub(crate) fn is_complete(self) -> bool {
        self.page(|page| self.learner.read().steps.iter().any(|step| step.number == page.step && step.is_done))
    }

    /// The run that the learner watches by itself, if the scene has several.
    pub(crate) fn single_run(self) -> Option<SceneRunData> {
        let open_run = self.learner.read().run.clone()?;
        self.scene(|scene| {
            scene
                .runs
                .iter()
                .find(|run| run.script == open_run.script && open_run.runs.len() < scene.runs.len())
                .cloned()
        })
    }

    pub(crate) fn phase(self) -> ScenePhase {
        let Some(status) = self.status() else {
            return self.scene(|scene| match scene.activity {
                None => ScenePhase::Predict,
                Some(_) if scene.table().is_some() && self.learner.read().guess_count(scene) == scene.guesses.len() => {
                    ScenePhase::Done
                }
                Some(_) if self.learner.read().is_complete(scene) => ScenePhase::Done,
                Some(_) => ScenePhase::Activity,
            });
        };
        let has_reached_end = self.player.has_reached_end();
        match status {
            RunStatus::Failed(_) if has_reached_end => ScenePhase::Retry,
            RunStatus::Stopped if has_reached_end => ScenePhase::Stopped,
            RunStatus::Ended if has_reached_end && self.is_saved() => ScenePhase::Done,
            _ => ScenePhase::Watch,
        }
    }

    /// What to ask the server next, or `None` if nothing can change until the learner acts. A run that the learner has
    /// watched to its end is reported, so that the server saves its result.
    pub(super) fn poll(self) -> Option<Poll> {
        let fetch = |after_ms| Poll { after_ms, form: None };
        let is_unsaved = self.player.has_reached_end() && !self.is_saved() && self.remote.error.read().is_none();
        match self.status()? {
            RunStatus::Ended if is_unsaved => {
                Some(Poll { after_ms: 0.0, form: Some(vec![("seen".to_owned(), self.run_id()?)]) })
            }
            status => status.poll_ms().map(fetch),
        }
    }

    /// Shows the server's answer to a form, and plays on if the form asks for that.
    pub(super) fn show_answer(self, learner: LearnerState, form: &Fields) {
        self.show(learner);
        let has_field = |field: &str| form.iter().any(|(name, _)| name == field);
        if has_field("watch") {
            self.player.rewind(PlayMode::Reading);
        } else if has_field("go_on") || has_field("skip") {
            self.player.play_mode.set(PlayMode::Reading);
        }
    }

    pub(super) fn show(self, mut learner: LearnerState) {
        let run_ids = |learner: &LearnerState| learner.run.as_ref().map(|run| run.runs.clone());
        let is_other_run = run_ids(&learner) != run_ids(&self.learner.read_untracked());
        self.player.update(std::mem::take(&mut learner.animation));
        if *self.learner.read_untracked() != learner {
            self.learner.set(learner);
        }
        if is_other_run {
            self.player.rewind(PlayMode::Reading);
            // A run that the learner has seen before opens at its result.
            if untrack(|| self.is_saved()) {
                self.player.seek(usize::MAX);
            }
        }
    }
}
