//! The data of a page that shows a screening. The server owns it: the page posts its forms, and polls during a run.

use std::time::Duration;

use leptos::prelude::*;
use serde::de::DeserializeOwned;

use crate::ui::client::http::{self, Body, Fields};

/// How long to wait before asking again after a request has failed.
const RETRY: Duration = Duration::from_secs(2);

pub(crate) struct Remote<T: 'static> {
    pub data: RwSignal<T>,
    pub error: RwSignal<Option<String>>,
    /// Counts requests. Only the answer to the latest one is shown.
    latest: StoredValue<u64>,
    /// Where the forms go, and where `GET` returns the data.
    paths: (&'static str, &'static str),
    /// Says when to ask for news about this data, and how.
    poll: fn(&T) -> Option<Poll>,
}

pub(crate) struct Poll {
    pub after_ms: f64,
    /// A form to post. Without one, the data is only fetched.
    pub form: Option<Fields>,
}

impl<T> Clone for Remote<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Remote<T> {}

impl<T: DeserializeOwned + Send + Sync> Remote<T> {
    pub(crate) fn new(data: T, paths: (&'static str, &'static str), poll: fn(&T) -> Option<Poll>) -> Remote<T> {
        let remote =
            Remote { data: RwSignal::new(data), error: RwSignal::new(None), latest: StoredValue::new(0), paths, poll };
        // The back button may bring a page from the browser's cache.
        Effect::new(move |_| remote.request(None));
        remote
    }

    /// Handles a form's `submit` event.
    pub(crate) fn submit(self, event: web_sys::SubmitEvent) {
        event.prevent_default();
        self.request(Some(http::form_fields(&event)));
    }

    pub(crate) fn alert(self) -> AnyView {
        (move || self.error.get().map(|error| view! { <p class="bad" role="alert">{error}</p> })).into_any()
    }

    fn request(self, form: Option<Fields>) {
        self.latest.update_value(|number| *number += 1);
        let number = self.latest.get_value();
        leptos::task::spawn_local(async move {
            let answer = match &form {
                Some(fields) => http::json("POST", self.paths.0, Body::Form(fields)).await,
                None => http::json("GET", self.paths.1, Body::Empty).await,
            };
            if number == self.latest.get_value() {
                let error = answer.map(|data| self.data.set(data)).err();
                self.plan_poll(if error.is_some() { RETRY } else { Duration::ZERO });
                self.error.set(error.map(|why| format!("{}. {}", why.title, why.detail)));
            }
        });
    }

    fn plan_poll(self, delay: Duration) {
        let Some(Poll { after_ms, form }) = (self.poll)(&self.data.read_untracked()) else { return };
        let number = self.latest.get_value();
        let poll = move || {
            if number == self.latest.get_value() {
                self.request(form);
            }
        };
        set_timeout(poll, delay + Duration::from_millis(after_ms as u64));
    }
}
