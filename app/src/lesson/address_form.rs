//! A form whose values live only in the page's address, beside an answer that the server works out from them.
//!
//! The answer is out of date from the first key that changes the form until the answer to those very values is shown.

use std::time::Duration;

use leptos::html;
use leptos::prelude::*;
use serde::de::DeserializeOwned;
use wasm_bindgen::JsCast;
use web_sys::HtmlInputElement;

use crate::ui::client::http::{self, Fields, Notice, RequestBody};
use crate::ui::{client, reactive};

/// How long the page waits after the last key in a text field before it submits the form.
const TYPING_PAUSE: Duration = Duration::from_millis(400);
const RETRY_MS: i32 = 2000;

#[derive(Clone, Copy, Default)]
pub(crate) struct AddressForm {
    pub node: NodeRef<html::Form>,
    /// What the fields hold now.
    typed: RwSignal<Fields>,
    /// What they held for the answer that is shown.
    shown: RwSignal<Fields>,
    /// Counts the changes. Only the answers to the latest one are shown.
    change_count: StoredValue<u64>,
    typing_timer: StoredValue<Option<TimeoutHandle>>,
    error: RwSignal<Option<String>>,
}

/// One submission of the form, which any later change replaces.
pub(crate) struct Submission {
    form: AddressForm,
    number: u64,
    fields: Fields,
}

impl AddressForm {
    pub(crate) fn new() -> AddressForm {
        let form = AddressForm::default();
        Effect::new(move |_| form.node.get().map(|_| untrack(|| form.take_over())));
        form
    }

    /// The learner may have typed before the page's program was loaded.
    fn take_over(self) {
        let is_edited = |input: &HtmlInputElement| match input.type_().as_str() {
            "radio" | "checkbox" => input.checked() != input.default_checked(),
            _ => input.value() != input.default_value(),
        };
        if self.inputs().iter().any(is_edited) { self.request_submit() } else { self.mark_shown() }
    }

    pub(crate) fn inputs(self) -> Vec<HtmlInputElement> {
        let found = self.node.get_untracked().and_then(|form| form.query_selector_all("input[name]").ok());
        let Some(found) = found else { return Vec::new() };
        (0..found.length()).filter_map(|index| found.get(index)?.dyn_into().ok()).collect()
    }

    fn fields(self) -> Fields {
        let is_sent = |input: &HtmlInputElement| match input.type_().as_str() {
            "radio" | "checkbox" => input.checked(),
            kind => kind == "text",
        };
        self.inputs().into_iter().filter(is_sent).map(|input| (input.name(), input.value())).collect()
    }

    /// Declares that the answer on the page belongs to what the fields hold now.
    pub(crate) fn mark_shown(self) {
        self.typed.set(self.fields());
        self.shown.set(self.fields());
    }

    pub(crate) fn request_submit(self) {
        _ = self.node.get_untracked().map(|form| form.request_submit());
    }

    /// Handles the form's `input` event. A slider submits the form itself, when it is released.
    pub(crate) fn on_input(self, event: &web_sys::Event) {
        self.typed.set(self.fields());
        match event_target::<HtmlInputElement>(event).type_().as_str() {
            "range" => {}
            "text" => {
                self.drop_earlier_changes();
                self.typing_timer.set_value(set_timeout_with_handle(move || self.request_submit(), TYPING_PAUSE).ok());
            }
            _ => self.request_submit(),
        }
    }

    fn drop_earlier_changes(self) {
        self.change_count.update_value(|count| *count += 1);
        self.typing_timer.get_value().inspect(TimeoutHandle::clear);
    }

    pub(crate) fn submit(self) -> Submission {
        self.drop_earlier_changes();
        self.typed.set(self.fields());
        Submission { form: self, number: self.change_count.get_value(), fields: self.fields() }
    }

    pub(crate) fn is_out_of_date(self) -> bool {
        *self.typed.read() != *self.shown.read()
    }

    pub(crate) fn has_error(self) -> bool {
        self.error.read().is_some()
    }

    /// Says that the answer is out of date, and why if the lab does not answer.
    pub(crate) fn notice(self) -> AnyView {
        let text = move || match self.error.get() {
            Some(error) => view! { <p class="bad" role="alert">{error}</p> }.into_any(),
            None if self.is_out_of_date() => view! { <p>"Out of date: waiting for your new values."</p> }.into_any(),
            None => ().into_any(),
        };
        view! { <div class="out-of-date no-print">{reactive(text)}</div> }.into_any()
    }
}

impl Submission {
    pub(crate) fn fields(&self) -> &Fields {
        &self.fields
    }

    pub(crate) fn query(&self) -> String {
        let pair = |(name, value): &(String, String)| format!("{name}={}", js_sys::encode_uri_component(value));
        Vec::from_iter(self.fields.iter().map(pair)).join("&")
    }

    fn is_latest(&self) -> bool {
        self.form.change_count.get_value() == self.number
    }

    /// Asks until the server answers. The caller must show that answer. `None` if the form has changed meanwhile.
    pub(crate) async fn ask<T: DeserializeOwned>(&self, method: &str, path: &str, body: RequestBody<'_>) -> Option<T> {
        while self.is_latest() {
            match http::json(method, path, body).await {
                _ if !self.is_latest() => break,
                Ok(answer) => {
                    self.form.error.set(None);
                    self.form.shown.set(self.fields.clone());
                    return Some(answer);
                }
                Err(Notice { title, .. }) => {
                    let error =
                        format!("{title}, so the result is out of date. The page keeps your values, and asks again.");
                    self.form.error.set(Some(error));
                    client::sleep(RETRY_MS).await;
                }
            }
        }
        None
    }
}
