//! The state of an exercise's page in the browser. Submits the answer, and follows the grading.

use domain::strategy::your_lock::Script;
use leptos::prelude::*;
use leptos::task::{spawn_local, tick};

use super::data::{ExerciseData, ExerciseResults, ExerciseSpec, Grading};
use super::draft::Draft;
use crate::run::test_case::StepLine;
use crate::ui::client::http::Notice;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::client::{self, is_narrow, reveal, sleep};
use crate::ui::memo;

const POLL_MS: i32 = 200;
const RETRY_MS: i32 = 2000;

#[derive(Clone, Copy)]
pub(super) struct ExerciseSession {
    pub task: StoredValue<ExerciseSpec>,
    pub draft: Draft,
    /// The name of the answer that the page shows in place of the draft.
    pub earlier_name: StoredValue<Option<String>>,
    pub grading_error: RwSignal<Option<String>>,
    pub grading: RwSignal<Option<Grading>>,
    pub is_grading: Memo<bool>,
    /// Whether the latest grading has ended without a result.
    pub is_interrupted: RwSignal<bool>,
    pub results: RwSignal<ExerciseResults>,
    /// Whether the displayed result is for a different text than the one in the editor.
    pub is_outdated: Memo<bool>,
}

impl ExerciseSession {
    pub fn new(data: ExerciseData) -> ExerciseSession {
        let draft = Draft::new(&data);
        let (text, results, grading) = (draft.text, RwSignal::new(data.results), RwSignal::new(data.grading));
        ExerciseSession {
            task: StoredValue::new(data.task),
            draft,
            earlier_name: StoredValue::new(data.earlier.map(|earlier| earlier.name)),
            grading_error: RwSignal::new(None),
            grading,
            is_grading: memo(move || grading.read().is_some()),
            is_interrupted: RwSignal::new(false),
            results,
            is_outdated: memo(move || results.read().shown.as_ref().is_some_and(|shown| shown.text != *text.read())),
        }
    }

    /// Starts what the page does by itself in the browser.
    pub fn connect(self) {
        Effect::new(move |_| {
            spawn_local(self.draft.start());
            if self.is_grading.get_untracked() {
                spawn_local(self.resume_grading());
            }
            // Only another tab changes the storage. Another browser, or a page in the history, gets no such event.
            for event in ["storage", "focus", "pageshow"] {
                let listener = window_event_listener_untyped(event, move |_| self.draft.refresh());
                on_cleanup(move || listener.remove());
            }

            let listener = window_event_listener_untyped("pagehide", move |_| self.draft.save_on_leaving());
            on_cleanup(move || listener.remove());
        });

        // What kept an answer from being graded may be over after an edit, or once the server is back.
        let is_offline = memo(move || self.draft.is_offline.get());
        Effect::new(move |_| {
            self.draft.text.track();
            if !is_offline.get() {
                self.grading_error.set(None);
            }
        });

        Effect::new(move |_| {
            let known_count = self.results.read_untracked().attempts.first().map_or(0, |attempt| attempt.number);
            if self.draft.submissions.get() > known_count && !self.draft.is_read_only {
                spawn_local(self.show_result_of_other_tab());
            }
        });
    }

    async fn show_result_of_other_tab(self) {
        if let Ok(results) = self.fetch_results().await
            && !self.is_grading.get_untracked()
        {
            self.results.set(results);
            self.is_interrupted.set(false);
        }
    }

    /// Whether the present answer has failed the check with this index.
    pub fn has_failed(self, check: usize) -> bool {
        let results = self.results.read();
        let failed_case = results.shown.as_ref().and_then(|shown| shown.counterexample.as_ref());
        failed_case.is_some_and(|failed_case| failed_case.has_failed(check))
            && !self.is_outdated.get()
            && !self.is_grading.get()
    }

    pub fn path(self) -> String {
        format!("/homework/{}", self.task.read_value().slug)
    }

    fn api_path(self, name: &str) -> String {
        format!("/api{}/{name}", self.path())
    }

    /// The server refuses a huge text before it knows the exercise, and would name another limit.
    async fn start_grading(self) -> Result<(), Notice> {
        let (text, max) = (self.draft.text.get_untracked(), self.task.read_value().max_bytes);
        if text.len() > max {
            let detail = format!("It has {} bytes, and this exercise allows {max}.", text.len());
            return Err(Notice { title: "The text is too long".to_owned(), detail });
        }
        http::send("POST", &self.api_path("grading"), RequestBody::Text(&text)).await.map(drop)
    }

    /// Makes the moves of a run on the stage the answer to one part.
    pub async fn take_moves(self, part: String, run: String) {
        match http::json("GET", &self.api_path(&format!("played/{part}/{run}")), RequestBody::Empty).await {
            Ok(played) => self.draft.fill(|form_answer| form_answer.replace_parts(played)),
            Err(notice) => self.grading_error.set(Some(error_message("Your moves were not saved", &notice))),
        }
    }

    pub fn submit(self) {
        if self.is_grading.get_untracked() {
            return;
        }
        if self.draft.text.read_untracked().trim().is_empty() {
            self.grading_error.set(Some("Your answer is empty, so there is nothing to grade yet.".to_owned()));
            return;
        }
        self.grading.set(Some(Grading::default()));
        self.grading_error.set(None);
        self.is_interrupted.set(false);
        spawn_local(async move {
            match self.start_grading().await {
                Ok(()) => {
                    reveal("#h-result");
                    self.follow_grading(true).await;
                }
                Err(notice) => {
                    self.grading.set(None);
                    self.grading_error.set(Some(error_message("Not graded", &notice)));
                    // This finds out when the server is back.
                    self.draft.refresh();
                }
            }
        });
    }

    pub async fn play_case(self, name: &str, answer: &str) -> Result<Vec<StepLine>, String> {
        let steps = http::json("POST", &self.api_path(&format!("cases/{name}")), RequestBody::Text(answer)).await;
        steps.map_err(|notice| error_message("The test case did not run", &notice))
    }

    /// Follows a grading that was under way when the server made the page.
    pub async fn resume_grading(self) {
        // If it ended at that very moment, the page has its result already.
        let is_over = matches!(self.fetch_grading_progress().await, Ok(None));
        self.follow_grading(!is_over).await;
    }

    /// Shows the progress until the grading ends, and then the result.
    async fn follow_grading(self, expects_new_attempt: bool) {
        let submitted = self.draft.text.get_untracked();
        let mut results = loop {
            match self.wait_for_results().await {
                Ok(results) => break results,
                Err(notice) => self.grading_error.set(Some(error_message("No result yet", &notice))),
            }
            sleep(RETRY_MS).await;
        };
        let is_lost = results.attempts.is_empty()
            || (expects_new_attempt && results.attempts == self.results.read_untracked().attempts);
        if is_lost {
            // The result of the attempt before would pass for that of this one.
            results.shown = None;
        }
        self.is_interrupted.set(is_lost);
        self.grading_error.set(None);
        let story = results.story_to_show(&self.results.read_untracked());
        self.results.set(results);
        self.grading.set(None);
        Draft::notify_other_tabs();
        // Do not take the focus from a learner who has continued typing.
        if submitted == *self.draft.text.read_untracked() {
            tick().await;
            focus_result(self.results.read_untracked().shown.as_ref().and_then(|shown| shown.error_script));
            if let Some(index) = story {
                reveal(&format!("#h-story-{index}"));
            }
        }
    }

    async fn fetch_grading_progress(self) -> Result<Option<Grading>, Notice> {
        http::json("GET", &self.api_path("grading"), RequestBody::Empty).await
    }

    async fn wait_for_results(self) -> Result<ExerciseResults, Notice> {
        while let Some(grading) = self.fetch_grading_progress().await? {
            self.grading.set(Some(grading));
            self.grading_error.set(None);
            sleep(POLL_MS).await;
        }
        self.fetch_results().await
    }

    async fn fetch_results(self) -> Result<ExerciseResults, Notice> {
        http::json("GET", &self.api_path("results"), RequestBody::Empty).await
    }
}

/// `script` is the one to blame, if the answer has several.
fn focus_result(script: Option<Script>) {
    if let Some(result) = client::element("#h-result") {
        client::focus_without_scrolling(&result);
        // Each of these is more important than the one before, and scrolls only as far as it needs to.
        let failed_night = "#h-report:not(:has(.res-b)) + .lock-nights .selected";
        for part in ["#h-result", "#h-report", "#h-interrupted", failed_night, ".seventh [role=radiogroup]"] {
            reveal(part);
        }
        // In one column, the editor would push the result out of view.
        if !is_narrow() {
            if let Some(script) = script {
                reveal(&format!("#h-{}", script.name()));
            }
            reveal(".editor .mark");
        }
    }
}

pub(super) fn error_message(consequence: &str, notice: &Notice) -> String {
    format!("{consequence}. {}. {}", notice.title, notice.detail)
}
