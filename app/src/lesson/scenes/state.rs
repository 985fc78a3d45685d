//! The client state of a lesson step. The server owns the learner's progress and decides what is visible. The client
//! adds only the playback position.

use film::Picture;
use leptos::prelude::*;

use super::data::{LearnerState, SceneData, ScenePage};
use crate::theatre::player::{Pace, Player};
use crate::theatre::screening::RunStatus;
use crate::ui::client::http::{self, Body, Fields, Notice};

/// The current phase of a scene, which determines what the learner does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Phase {
    /// The run has not started. The learner predicts its outcome.
    Predict,
    /// The run is playing back frame by frame.
    Watch,
    /// The learner advances the replicas by hand, one gate at a time.
    Step,
    /// Playback is paused just before the outcome, until the learner answers a question about the run.
    Stop,
    /// The result has been saved.
    Keep,
    /// The run cannot be used to complete the lesson task, so the learner must repeat it.
    Retry,
    /// The learner works with the editor, the quiz or the matrix.
    Activity,
}

#[derive(Clone, Copy)]
pub(crate) struct SceneState {
    page: StoredValue<ScenePage>,
    pub learned: RwSignal<LearnerState>,
    pub player: Player,
    /// Whether a form submission is in flight.
    pub is_busy: RwSignal<bool>,
    /// Whether the request in flight is an automatic save, as opposed to a form that the learner submitted.
    is_saving: StoredValue<bool>,
    /// A form that the learner submitted while a result was being saved.
    queued: StoredValue<Option<Fields>>,
    /// The error from the latest form submission.
    pub error: RwSignal<Option<String>>,
    /// Whether the latest refresh failed.
    pub is_offline: RwSignal<bool>,
    /// Counts form submissions. A refresh that began before the latest submission is stale, so its response is ignored.
    request: StoredValue<u64>,
    is_refreshing: StoredValue<bool>,
    /// Whether another refresh must follow the current request.
    is_stale: StoredValue<bool>,
}

impl SceneState {
    pub(crate) fn new(mut page: ScenePage) -> SceneState {
        let mut learned = std::mem::take(&mut page.learned);
        SceneState {
            page: StoredValue::new(page),
            player: Player::new(std::mem::take(&mut learned.show), Pace::Reading),
            learned: RwSignal::new(learned),
            is_busy: RwSignal::new(false),
            is_saving: StoredValue::new(false),
            queued: StoredValue::new(None),
            error: RwSignal::new(None),
            is_offline: RwSignal::new(false),
            request: StoredValue::new(0),
            is_refreshing: StoredValue::new(false),
            is_stale: StoredValue::new(false),
        }
    }

    pub(crate) fn page<R>(self, read: impl FnOnce(&ScenePage) -> R) -> R {
        self.page.with_value(read)
    }

    /// The address to which the page's forms are sent.
    pub(crate) fn address(self) -> String {
        format!("/lesson/{}", self.page(|page| page.step))
    }

    /// Calls `read` with the selected scene.
    pub(crate) fn scene<R>(self, read: impl FnOnce(&SceneData) -> R) -> R {
        let id = self.learned.read().scene.clone();
        self.page(|page| read(page.scenes.iter().find(|scene| scene.id == id).unwrap_or(&SceneData::default())))
    }

    pub(crate) fn run_id(self) -> Option<String> {
        self.learned.read().run.as_ref().map(|run| run.id.clone())
    }

    pub(crate) fn status(self) -> Option<RunStatus> {
        self.learned.read().run.as_ref().map(|run| run.status.clone())
    }

    pub(crate) fn is_by_hand(self) -> bool {
        self.scene(|scene| scene.picture == Picture::ByHand)
    }

    /// Whether the results of the runs on screen have been saved.
    pub(crate) fn is_kept(self) -> bool {
        let learned = self.learned.read();
        learned.run.as_ref().is_some_and(|run| learned.result_of(&run.id).is_some())
    }

    /// Whether the learner has completed this step, extras aside.
    pub(crate) fn is_complete(self) -> bool {
        self.page(|page| page.scenes.iter().all(|scene| scene.is_extra || self.learned.read().is_complete(scene)))
    }

    pub(crate) fn phase(self) -> Phase {
        let Some(status) = self.status() else {
            return self.scene(|scene| match scene.activity {
                None => Phase::Predict,
                Some(_) if self.learned.read().is_complete(scene) => Phase::Keep,
                Some(_) => Phase::Activity,
            });
        };
        let has_reached_end = self.player.has_reached_end();
        match status {
            RunStatus::Failed(_) if has_reached_end => Phase::Retry,
            RunStatus::Stopped if has_reached_end => Phase::Stop,
            RunStatus::Ended if has_reached_end && self.is_kept() => Phase::Keep,
            _ if status.has_begun() && self.is_by_hand() && !self.is_kept() => Phase::Step,
            _ => Phase::Watch,
        }
    }

    /// The speed at which the selected scene plays.
    fn pace(self) -> Pace {
        untrack(|| if self.is_by_hand() && !self.is_kept() { Pace::Quick } else { Pace::Reading })
    }

    /// Asks the server to save the result of a run that the learner has watched to its end.
    pub(crate) fn save_result(self, run: String) {
        if !self.is_busy.get_untracked() {
            self.send(vec![("seen".to_owned(), run)]);
            self.is_saving.set_value(true);
        }
    }

    /// Posts a form and displays the returned state. If a result is being saved, this form is queued until the save
    /// completes. If any other form is in flight, this call is ignored as a double click.
    pub(crate) fn send(self, fields: Fields) {
        if self.is_busy.get_untracked() {
            if self.is_saving.get_value() {
                self.queued.set_value(Some(fields));
            }
            return;
        }
        self.is_busy.set(true);
        self.request.update_value(|number| *number += 1);
        leptos::task::spawn_local(async move {
            let answer = http::json("POST", &self.address(), Body::Form(&fields)).await;
            let has = |field: &str| fields.iter().any(|(name, _)| name == field);
            let error = answer.map(|learned| self.show(learned)).err();
            if error.is_some() {
                // The learner may have changed this lesson step's state in another tab, so fetch it again.
                self.is_stale.set_value(true);
            } else if has("watch") {
                self.player.rewind(Pace::Reading);
            } else if has("go_on") || has("skip") || has("step") || has("back") {
                self.player.pace.set(self.pace());
            }
            self.error.set(error.map(|Notice { title, detail }| if detail.is_empty() { title } else { detail }));
            self.is_busy.set(false);
            self.is_saving.set_value(false);
            if let Some(fields) = self.queued.try_update_value(Option::take).flatten() {
                self.send(fields);
            }
            self.refresh_if_stale();
        });
    }

    /// Fetches the current state from the server. If a request is in flight, the fetch is deferred until that request
    /// completes.
    pub(crate) fn refresh(self) {
        let must_wait = self.is_busy.get_untracked() || self.is_refreshing.get_value();
        self.is_stale.set_value(must_wait);
        if must_wait {
            return;
        }
        self.is_refreshing.set_value(true);
        let request = self.request.get_value();
        leptos::task::spawn_local(async move {
            let path = format!("/api/lesson/steps/{}", self.page(|page| page.step));
            let answer = http::json("GET", &path, Body::Empty).await;
            if answer.is_ok() && self.is_offline.get_untracked() {
                self.error.set(None);
            }
            self.is_offline.set(answer.is_err());
            if let (Ok(learned), true) = (answer, request == self.request.get_value()) {
                self.show(learned);
            }
            self.is_refreshing.set_value(false);
            self.refresh_if_stale();
        });
    }

    fn refresh_if_stale(self) {
        if self.is_stale.get_value() {
            self.refresh();
        }
    }

    pub(super) fn show(self, mut learned: LearnerState) {
        let runs = |learned: &LearnerState| learned.run.as_ref().map(|run| run.runs.clone());
        let is_other_run = runs(&learned) != runs(&self.learned.read_untracked());
        self.player.update(std::mem::take(&mut learned.show));
        if *self.learned.read_untracked() != learned {
            self.learned.set(learned);
        }
        if is_other_run {
            self.player.rewind(self.pace());
            // A run that the learner has seen before opens at its result.
            if untrack(|| self.is_kept()) {
                self.player.seek(usize::MAX);
            }
        }
    }
}
