//! Keeps the answer on the page and the draft on the server the same.
//!
//! A save names the revision that the page last saw, so the server can keep a text that the page has missed. Until the
//! server has confirmed a text, the browser's storage has a copy: the body of the request that saves it. Each page has
//! its own key there, and sends the copies that earlier pages have left. `public/draft.js` makes such copies until this
//! code runs.

use leptos::prelude::*;
use leptos::task::spawn_local;

use super::data::{Answer, DraftState, ExerciseData, MAX_DRAFT_BYTES, ReplacedLine, SavedDraft};
use super::form_answer::FormAnswer;
use crate::ui::client::http::{self, Notice, RequestBody};
use crate::ui::client::{local_storage, sleep};

const SAVE_DELAY_MS: i32 = 500;
const RETRY_MS: i32 = 2000;
/// The attribute of the form in which `public/draft.js` names the key of its copy.
const COPY_ATTRIBUTE: &str = "data-copy";
/// The attribute of the document with which that file hides the answer while a copy may be newer.
const UNSENT_ATTRIBUTE: &str = "data-unsent";

#[derive(Clone, Copy)]
pub(super) struct Draft {
    /// A copy of the editor's text. It is not written back to the editor while the learner types, because that would
    /// clear the browser's undo history.
    pub text: RwSignal<String>,
    /// The same answer as `text`, for an exercise with a form.
    pub form_answer: RwSignal<FormAnswer>,
    /// Whether the page shows another text than the draft.
    pub is_read_only: bool,
    /// The revision on which `text` is based.
    pub revision: RwSignal<i64>,
    /// When the server saved `text`, in milliseconds since the Unix epoch. `None` if it has not.
    pub saved_ms: RwSignal<Option<i64>>,
    pub replaced: RwSignal<Vec<ReplacedLine>>,
    /// How many answers the learner has submitted, in any tab.
    pub submissions: RwSignal<u32>,
    /// Why the server lacks the text.
    pub problem: RwSignal<Option<Notice>>,
    /// Whether the latest request failed.
    pub is_offline: RwSignal<bool>,
    state: StoredValue<SyncState>,
}

#[derive(Default)]
struct SyncState {
    /// The address of the exercise's page.
    path: String,
    /// The key of this page's copy. Empty until the page is hydrated.
    key: String,
    /// The keys of the copies that earlier pages have left, oldest first.
    left_over: Vec<String>,
    is_unsaved: bool,
    /// Whether the server may know something that the page does not.
    is_stale: bool,
    is_running: bool,
}

impl Draft {
    pub fn new(data: &ExerciseData) -> Draft {
        let DraftState { answer, revision, saved_ms, replaced, submissions } = data.draft.clone();
        let answer = data.earlier.as_ref().map_or(answer, |earlier| earlier.answer.clone());
        Draft {
            text: RwSignal::new(answer.text),
            form_answer: RwSignal::new(answer.form),
            is_read_only: data.earlier.is_some(),
            revision: RwSignal::new(revision),
            saved_ms: RwSignal::new(saved_ms),
            replaced: RwSignal::new(replaced),
            submissions: RwSignal::new(submissions),
            problem: RwSignal::new(None),
            is_offline: RwSignal::new(false),
            state: StoredValue::new(SyncState {
                path: format!("/homework/{}", data.task.slug),
                ..SyncState::default()
            }),
        }
    }

    /// Call this once the page is hydrated.
    pub async fn start(self) {
        // The fields first hand over what the learner has typed so far.
        sleep(0).await;

        let form = document().get_element_by_id("h-form");
        let early_key = form.as_ref().and_then(|form| form.get_attribute(COPY_ATTRIBUTE));
        let prefix = format!("draft{}/", self.state.read_value().path);
        let key = early_key.unwrap_or_else(|| format!("{prefix}{}{}", js_sys::Date::now(), js_sys::Math::random()));
        let mut left_over = stored_keys();
        left_over.retain(|other| other.starts_with(&prefix) && *other != key);
        left_over.sort();

        if !left_over.is_empty() {
            self.saved_ms.set(None);
        }
        self.state.update_value(|state| (state.key, state.left_over) = (key, left_over));
        self.update_copy();
        _ = form.map(|form| form.remove_attribute(COPY_ATTRIBUTE));
        self.refresh();
    }

    pub fn edit(self, text: String) {
        if self.is_read_only {
            return;
        }

        self.text.set(text);
        self.saved_ms.set(None);
        self.state.write_value().is_unsaved = true;
        self.update_copy();
        self.refresh();
    }

    /// Records a change in the form.
    pub fn fill(self, change: impl FnOnce(&mut FormAnswer)) {
        self.form_answer.update(change);
        self.edit(self.form_answer.with_untracked(FormAnswer::text));
    }

    /// Sends what the server lacks, and fetches what other tabs have changed.
    pub fn refresh(self) {
        let mut state = self.state.write_value();
        state.is_stale = true;
        if !state.is_running && !state.key.is_empty() {
            state.is_running = true;
            spawn_local(self.run());
        }
    }

    /// Saves without the usual delay, because the page is being left. No answer can arrive, so the copy stays.
    pub fn save_on_leaving(self) {
        if self.state.read_value().is_unsaved && !self.is_too_long() {
            http::send_on_leaving("PUT", &self.api_path(), RequestBody::Text(&self.request_body()));
        }
    }

    /// Makes the browser's other tabs refresh.
    pub fn notify_other_tabs() {
        _ = local_storage().map(|storage| storage.set_item("homework-changed", &js_sys::Date::now().to_string()));
    }

    /// Sends one request at a time, so that an older text cannot overtake a newer one.
    async fn run(self) {
        loop {
            let has_left_over = !self.state.read_value().left_over.is_empty();
            let is_unsaved = self.state.read_value().is_unsaved;
            let is_stale = self.state.read_value().is_stale;
            let result = if has_left_over {
                self.send_left_over().await
            } else if is_unsaved && self.is_too_long() {
                let detail =
                    format!("It has {} bytes. Shorten it to {MAX_DRAFT_BYTES}.", self.text.read_untracked().len());
                self.problem.set(Some(Notice { title: "The text is too long".to_owned(), detail }));
                break;
            } else if is_unsaved {
                sleep(SAVE_DELAY_MS).await;
                self.send_text().await
            } else if is_stale {
                self.fetch().await
            } else {
                break;
            };

            self.is_offline.set(result.is_err());
            let has_work = self.state.with_value(|state| state.is_unsaved || !state.left_over.is_empty());
            self.problem.set(result.clone().err().filter(|_| has_work).map(with_remedy));
            if result.is_err() {
                show_answer();
                sleep(RETRY_MS).await;
            }
        }
        show_answer();
        self.state.write_value().is_running = false;
    }

    async fn send_left_over(self) -> Result<(), Notice> {
        let key = self.state.read_value().left_over[0].clone();
        if let Some(body) = stored(&key) {
            let is_handed_over = match long_answer(&body) {
                Some((answer, revision)) => self.take_over(answer, revision),
                None => http::deliver("PUT", &self.api_path(), RequestBody::Text(&body)).await.map(|()| true)?,
            };
            // Its page may still be open, and have a newer text by now.
            if is_handed_over && stored(&key) == Some(body) {
                _ = local_storage().map(|storage| storage.remove_item(&key));
            }
        }
        self.state.write_value().left_over.remove(0);
        Ok(())
    }

    /// Puts a text that the server would refuse back into the editor, unless that has other work in it.
    fn take_over(self, answer: Answer, revision: i64) -> bool {
        if self.is_read_only || self.state.read_value().is_unsaved {
            return false;
        }

        self.revision.set(revision);
        self.form_answer.set(answer.form);
        self.edit(answer.text);
        true
    }

    async fn send_text(self) -> Result<(), Notice> {
        if self.is_too_long() {
            return Ok(());
        }

        let text = self.text.get_untracked();
        let saved: SavedDraft = http::json("PUT", &self.api_path(), RequestBody::Text(&self.request_body())).await?;
        self.revision.set(saved.revision);
        if text == *self.text.read_untracked() {
            self.state.write_value().is_unsaved = false;
            self.saved_ms.set(Some(saved.saved_ms));
        }
        self.update_copy();
        Ok(())
    }

    async fn fetch(self) -> Result<(), Notice> {
        self.state.write_value().is_stale = false;
        let fetched: Result<DraftState, _> = http::json("GET", &self.api_path(), RequestBody::Empty).await;
        let DraftState { answer, revision, saved_ms, replaced, submissions } =
            fetched.inspect_err(|_| self.state.write_value().is_stale = true)?;

        if replaced != *self.replaced.read_untracked() {
            self.replaced.set(replaced);
        }
        self.submissions.set(submissions);
        if !self.is_read_only && !self.state.read_value().is_unsaved {
            self.show(answer);
            self.revision.set(revision);
            self.saved_ms.set(saved_ms);
        }
        Ok(())
    }

    fn show(self, answer: Answer) {
        if answer.text != *self.text.read_untracked() {
            self.text.set(answer.text);
            self.form_answer.set(answer.form);
        }
    }

    fn api_path(self) -> String {
        format!("/api{}/draft", self.state.read_value().path)
    }

    fn is_too_long(self) -> bool {
        self.text.read_untracked().len() > MAX_DRAFT_BYTES
    }

    fn request_body(self) -> String {
        let text = js_sys::encode_uri_component(&self.text.read_untracked());
        let body = format!("do=keep&revision={}&text={}", self.revision.get_untracked(), String::from(text));
        if !self.is_too_long() {
            return body;
        }

        // Only the server can fill in a form from its text, and it never gets this one.
        let form = serde_json::to_string(&*self.form_answer.read_untracked()).unwrap_or_default();
        format!("{body}&form={}", String::from(js_sys::encode_uri_component(&form)))
    }

    /// Makes the storage hold the text exactly while the server lacks it.
    fn update_copy(self) {
        let (key, is_unsaved) = self.state.with_value(|state| (state.key.clone(), state.is_unsaved));
        let Some(storage) = local_storage().filter(|_| !key.is_empty()) else { return };
        if !is_unsaved {
            _ = storage.remove_item(&key);
        } else {
            _ = storage.set_item(&key, &self.request_body());
        }
    }
}

fn show_answer() {
    _ = document().document_element().map(|root| root.remove_attribute(UNSENT_ATTRIBUTE));
}

/// The usual advice is to try again, which the page does by itself.
fn with_remedy(notice: Notice) -> Notice {
    if notice.title != http::NO_ANSWER_TITLE {
        return notice;
    }
    Notice { detail: "This browser keeps your text, and sends it when the server is back.".to_owned(), ..notice }
}

/// The answer and the revision in a copy, if it is too long to be saved.
fn long_answer(body: &str) -> Option<(Answer, i64)> {
    let fields = web_sys::UrlSearchParams::new_with_str(body).ok()?;
    let text = fields.get("text").filter(|text| text.len() > MAX_DRAFT_BYTES)?;
    let form = fields.get("form").and_then(|json| serde_json::from_str(&json).ok()).unwrap_or_default();
    Some((Answer { text, form }, fields.get("revision")?.parse().ok()?))
}

fn stored(key: &str) -> Option<String> {
    local_storage()?.get_item(key).ok()?
}

fn stored_keys() -> Vec<String> {
    let Some(storage) = local_storage() else { return Vec::new() };
    (0..storage.length().unwrap_or(0)).filter_map(|index| storage.key(index).ok()?).collect()
}
