//! The state of an exercise's page in the browser. Saves the draft, submits it, and follows the grading.

use domain::strategy::your_lock::Script;
use leptos::prelude::*;
use leptos::task::{spawn_local, tick};
use wasm_bindgen::{JsCast, JsValue};

use super::data::{AnswerKind, ExerciseData, ExerciseResults, ExerciseSpec, Grading};
use super::form_answer::FormAnswer;
use crate::run::test_case::StepLine;
use crate::ui::client::http::Notice;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::client::{is_narrow, reveal, sleep};
use crate::ui::memo;

const SAVE_DELAY_MS: i32 = 500;
const POLL_MS: i32 = 200;
const RETRY_MS: i32 = 2000;

#[derive(Clone, Copy)]
pub(super) struct ExerciseSession {
    pub task: StoredValue<ExerciseSpec>,
    /// A copy of the editor's text. It is never written back to the editor, because that would clear the browser's undo
    /// history.
    pub text: RwSignal<String>,
    /// The same answer as `text`, for an exercise with a form.
    pub form_answer: RwSignal<FormAnswer>,
    /// When the draft was saved, in milliseconds since the Unix epoch. `None` while it has unsaved changes.
    pub saved_ms: RwSignal<Option<i64>>,
    /// Whether the answer is an earlier submission or the starter code, and has not replaced the draft yet.
    pub hides_draft: RwSignal<bool>,
    pub save_error: RwSignal<Option<String>>,
    pub grading_error: RwSignal<Option<String>>,
    pub grading: RwSignal<Option<Grading>>,
    pub is_grading: Memo<bool>,
    /// Whether the latest grading has ended without a result.
    pub is_interrupted: RwSignal<bool>,
    pub results: RwSignal<ExerciseResults>,
    /// Whether the displayed result is for a different text than the one in the editor.
    pub is_outdated: Memo<bool>,
    is_saving: StoredValue<bool>,
}

impl ExerciseSession {
    pub fn new(data: ExerciseData) -> ExerciseSession {
        let (text, results, grading) =
            (RwSignal::new(data.text), RwSignal::new(data.results), RwSignal::new(data.grading));
        ExerciseSession {
            task: StoredValue::new(data.task),
            text,
            form_answer: RwSignal::new(data.form_answer),
            saved_ms: RwSignal::new(data.saved_ms),
            hides_draft: RwSignal::new(data.hides_draft),
            save_error: RwSignal::new(None),
            grading_error: RwSignal::new(None),
            grading,
            is_grading: memo(move || grading.read().is_some()),
            is_interrupted: RwSignal::new(false),
            results,
            is_outdated: memo(move || results.read().shown.as_ref().is_some_and(|shown| shown.text != *text.read())),
            is_saving: StoredValue::new(false),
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
    async fn send(self, method: &'static str, route: &str, text: &str) -> Result<(), Notice> {
        let max = self.task.read_value().max_bytes;
        if text.len() > max {
            let detail = format!("It has {} bytes, and this exercise allows {max}.", text.len());
            return Err(Notice { title: "The text is too long".to_owned(), detail });
        }
        http::send(method, &self.api_path(route), RequestBody::Text(text)).await.map(drop)
    }

    fn storage_key(self) -> String {
        format!("draft/{}", self.task.read_value().slug)
    }

    /// Holds the time at which the server confirmed the browser's copy, by the browser's clock.
    fn saved_time_key(self) -> String {
        format!("{}/saved", self.storage_key())
    }

    fn stored_saved_ms(self) -> Option<i64> {
        storage()?.get_item(&self.saved_time_key()).ok()??.parse().ok()
    }

    /// The text that the learner typed last, in any tab, unless the server had it when this page was requested. In a
    /// reload, the old page can still save its draft after the server has made the new one.
    pub fn unsaved_draft(self) -> Option<String> {
        // Ignore the unsaved draft if the URL has a query string, which selects the starter code or an earlier
        // submission.
        window().location().search().ok().filter(String::is_empty)?;
        let requested_ms = window().performance()?.time_origin() as i64;
        if self.stored_saved_ms().is_some_and(|saved_ms| saved_ms < requested_ms) {
            return None;
        }
        storage()?.get_item(&self.storage_key()).ok()?
    }

    fn keep_copy(self, text: &str) {
        if let Some(storage) = storage()
            && storage.set_item(&self.storage_key(), text).is_ok()
        {
            _ = storage.remove_item(&self.saved_time_key());
        }
    }

    fn mark_saved(self) {
        let now_ms = js_sys::Date::now() as i64;
        _ = storage().map(|storage| storage.set_item(&self.saved_time_key(), &now_ms.to_string()));
        self.saved_ms.set(Some(now_ms));
    }

    /// Records an edit. The browser keeps a copy, in case the server does not get the text in time.
    pub fn edit(self, text: String) {
        self.keep_copy(&text);
        self.text.set(text);
        self.saved_ms.set(None);
        self.clear_query();
        if !self.is_saving.get_value() {
            self.is_saving.set_value(true);
            spawn_local(self.save());
        }
    }

    /// Records a change in the form.
    pub fn fill(self, change: impl FnOnce(&mut FormAnswer)) {
        self.form_answer.update(change);
        self.edit(self.form_answer.with_untracked(FormAnswer::text));
    }

    /// Fills in the form from a draft that never reached the server, unless the learner is quicker.
    pub async fn restore_form(self) {
        let Some(draft) = self.unsaved_draft() else { return };
        if let Some(restored) = self.form_of(&draft).await {
            self.fill(|form_answer| *form_answer = restored);
        }
    }

    /// Shows what the learner has typed in another tab, so that an edit here does not overwrite it. The other tab saves
    /// it.
    pub async fn follow_other_tab(self) {
        let Some(draft) = self.unsaved_draft() else { return };
        if draft != *self.text.read_untracked() {
            if self.has_form() {
                let Some(form_answer) = self.form_of(&draft).await else { return };
                self.form_answer.set(form_answer);
            }
            self.text.set(draft);
        }
        self.saved_ms.set(self.stored_saved_ms());
    }

    pub fn has_form(self) -> bool {
        !matches!(self.task.read_value().answer_kind, AnswerKind::Code)
    }

    /// Has the server read a draft. Returns `None` if it cannot, or if there is a newer draft by then.
    async fn form_of(self, draft: &str) -> Option<FormAnswer> {
        let form_answer = http::json("POST", &self.api_path("sheet"), RequestBody::Text(draft)).await.ok()?;
        (self.unsaved_draft()? == draft).then_some(form_answer)
    }

    /// Makes the moves of a run on the stage the answer to one part.
    pub async fn take_moves(self, part: String, run: String) {
        match http::json("GET", &self.api_path(&format!("played/{part}/{run}")), RequestBody::Empty).await {
            Ok(played) => self.fill(|form_answer| form_answer.replace_parts(played)),
            Err(notice) => self.save_error.set(Some(error_message("Your moves were not saved", &notice))),
        }
    }

    /// Removes the URL's query string, so that a reload shows the draft instead of the starter code or an earlier
    /// submission.
    fn clear_query(self) {
        self.hides_draft.set(false);
        if window().location().search().is_ok_and(|query| !query.is_empty()) {
            _ = window()
                .history()
                .and_then(|history| history.replace_state_with_url(&JsValue::NULL, "", Some(&self.path())));
        }
    }

    /// Saves the draft. Sends one request at a time, so that an older text cannot overwrite a newer one.
    async fn save(self) {
        let response = loop {
            sleep(SAVE_DELAY_MS).await;
            let text = self.text.get_untracked();
            let response = self.send("PUT", "draft", &text).await;
            if text == *self.text.read_untracked() {
                break response;
            }
        };
        if response.is_ok() {
            self.mark_saved();
        }
        self.save_error.set(response.err().map(|notice| error_message("Not saved", &notice)));
        self.is_saving.set_value(false);
    }

    pub fn submit(self) {
        if self.is_grading.get_untracked() {
            return;
        }
        if self.text.read_untracked().trim().is_empty() {
            self.grading_error.set(Some("Your answer is empty, so there is nothing to grade yet.".to_owned()));
            return;
        }
        self.grading.set(Some(Grading::default()));
        self.grading_error.set(None);
        self.is_interrupted.set(false);
        spawn_local(async move {
            let text = self.text.get_untracked();
            match self.send("POST", "grading", &text).await {
                Ok(_) => {
                    // The server has made the text the draft, even if it was never edited here.
                    if text == *self.text.read_untracked() {
                        self.keep_copy(&text);
                        self.mark_saved();
                    }
                    self.clear_query();
                    self.save_error.set(None);
                    reveal("#h-result");
                    self.follow_grading(true).await;
                }
                Err(notice) => {
                    self.grading.set(None);
                    self.grading_error.set(Some(error_message("Not graded", &notice)));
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
        let submitted = self.text.get_untracked();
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
        // Do not take the focus from a learner who has continued typing.
        if submitted == *self.text.read_untracked() {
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
        http::json("GET", &self.api_path("results"), RequestBody::Empty).await
    }
}

/// `script` is the one to blame, if the answer has several.
fn focus_result(script: Option<Script>) {
    if let Some(result) = document().get_element_by_id("h-result") {
        let options = web_sys::FocusOptions::new();
        options.set_prevent_scroll(true);
        _ = result.unchecked_into::<web_sys::HtmlElement>().focus_with_options(&options);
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

/// Returns the browser's local storage, or `None` if it is disabled.
fn storage() -> Option<web_sys::Storage> {
    window().local_storage().ok()?
}

fn error_message(consequence: &str, notice: &Notice) -> String {
    format!("{consequence}. {}. {}", notice.title, notice.detail)
}
