//! The client state of a lesson step. The server owns the learner's progress and decides what is visible. The client
//! adds only the playback position.

use film::Frame;
use leptos::prelude::*;

use super::data::{LearnerState, RunData, RunStatus, SceneData, ScenePage};
use crate::run::components::view_state::Notice;
use crate::ui::client::http::{self, Body, Fields};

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
    /// The result has been saved to the step's results table.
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
    /// The index of the frame that is shown.
    pub at: RwSignal<usize>,
    pub is_paused: RwSignal<bool>,
    /// Whether playback is fast-forwarding to the next question or the end of the run.
    pub is_skipping: RwSignal<bool>,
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
        let learned = std::mem::take(&mut page.learned);
        SceneState {
            page: StoredValue::new(page),
            at: RwSignal::new(last_frame(&learned)),
            learned: RwSignal::new(learned),
            is_paused: RwSignal::new(false),
            is_skipping: RwSignal::new(false),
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

    /// Returns the description of the run that is on screen.
    pub(crate) fn cell(self) -> Option<RunData> {
        let stage = self.learned.read().run.as_ref()?.stage.clone();
        self.scene(|scene| scene.runs.iter().find(|cell| cell.stage == stage).cloned())
    }

    /// Returns the label that distinguishes the displayed run from the scene's other runs. `None` if the scene has only
    /// one run.
    pub(crate) fn run_label(self) -> Option<String> {
        self.cell().filter(|_| self.scene(|scene| scene.runs.len() > 1)).map(|cell| cell.label)
    }

    /// Calls `read` with the current playback frame, if any.
    pub(crate) fn frame<R>(self, read: impl FnOnce(&Frame) -> R) -> Option<R> {
        self.learned.read().run.as_ref()?.frames.get(self.at.get()).map(read)
    }

    pub(crate) fn last_frame(self) -> usize {
        last_frame(&self.learned.read())
    }

    /// Whether the learner has completed every scene and activity of this step.
    pub(crate) fn is_complete(self) -> bool {
        self.page(|page| page.scenes.iter().all(|scene| self.learned.read().is_complete(scene)))
    }

    pub(crate) fn phase(self) -> Phase {
        let learned = self.learned.read();
        let Some(run) = &learned.run else {
            return self.scene(|scene| match scene.activity {
                _ if learned.is_complete(scene) => Phase::Keep,
                Some(_) => Phase::Activity,
                None => Phase::Predict,
            });
        };
        let is_kept = learned.results.get(&run.stage).is_some_and(|stored| stored.run == run.id);
        let is_at_end = self.at.get() >= last_frame(&learned);
        match run.status {
            RunStatus::Failed(_) if is_at_end => Phase::Retry,
            RunStatus::Stopped if is_at_end => Phase::Stop,
            RunStatus::Ended if is_at_end && is_kept => Phase::Keep,
            _ if !is_kept && self.scene(|scene| scene.is_by_hand) => Phase::Step,
            _ => Phase::Watch,
        }
    }

    /// Shows the run from its first frame.
    pub(crate) fn rewind(self) {
        self.at.set(0);
        self.is_paused.set(false);
        self.is_skipping.set(false);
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
            let error = answer.map(|learned| self.show(learned)).err();
            if error.is_some() {
                // The learner may have changed this lesson step's state in another tab, so fetch it again.
                self.is_stale.set_value(true);
            } else if fields.iter().any(|(name, _)| name == "watch") {
                self.rewind();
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

    pub(super) fn show(self, learned: LearnerState) {
        if *self.learned.read_untracked() == learned {
            return;
        }
        if untrack(|| self.run_id()).as_ref() != learned.run.as_ref().map(|run| &run.id) {
            self.rewind();
        }
        // Clamp the playback position, because undoing a move removes frames.
        self.at.update(|at| *at = last_frame(&learned).min(*at));
        self.learned.set(learned);
    }
}

fn last_frame(learned: &LearnerState) -> usize {
    learned.run.as_ref().map_or(0, |run| run.frames.len().saturating_sub(1))
}
