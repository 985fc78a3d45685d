//! Keeps a page with a stage in touch with the server, which owns the page's data. The page posts its forms, and polls
//! during a run. Every answer is the page's new data.

use std::cell::Cell;
use std::time::Duration;

use leptos::prelude::*;
use serde::de::DeserializeOwned;

use crate::ui::client::http::{self, Fields, Notice, RequestBody};
use crate::ui::client::performance_ms;
use crate::ui::{memo, reactive};

/// How often the page checks whether a poll is due.
const POLL_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How long to wait before asking again while the server does not answer.
const RETRY_MS: f64 = 2000.0;
const OFFLINE_MESSAGE: &str =
    "The lab is not responding. Is it still running? This page will continue when the lab is back.";

pub(crate) struct Remote<T: 'static> {
    /// Where the forms go, and where `GET` returns the data.
    paths: StoredValue<(String, String)>,
    /// Takes the new data, and the form that it answers. `None` until the page has connected.
    on_data: StoredValue<Option<Callback<(T, Fields)>>>,
    in_flight_form: RwSignal<Option<Fields>>,
    /// The latest form that was submitted while another was in flight.
    queued_form: StoredValue<Option<Fields>>,
    /// Counts the forms. A refresh that began before the latest one is outdated, so its answer is ignored.
    sent_form_count: StoredValue<u64>,
    is_refreshing: StoredValue<bool>,
    /// Whether a refresh must follow the current request.
    needs_refresh: StoredValue<bool>,
    /// Whether the latest refresh failed.
    is_offline: RwSignal<bool>,
    /// Why the latest form failed.
    pub error: RwSignal<Option<String>>,
}

pub(crate) struct Poll {
    /// The time since the previous poll.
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

impl<T: DeserializeOwned> Remote<T> {
    pub(crate) fn new(form_path: &str, data_path: &str) -> Remote<T> {
        Remote {
            paths: StoredValue::new((form_path.to_owned(), data_path.to_owned())),
            on_data: StoredValue::new(None),
            in_flight_form: RwSignal::new(None),
            queued_form: StoredValue::new(None),
            sent_form_count: StoredValue::new(0),
            is_refreshing: StoredValue::new(false),
            needs_refresh: StoredValue::new(false),
            is_offline: RwSignal::new(false),
            error: RwSignal::new(None),
        }
    }

    /// Hands every answer to `on_data`, and asks for news whenever `poll` says so. Does nothing on the server.
    pub(crate) fn connect(
        self,
        on_data: impl Fn(T, &Fields) + Send + Sync + 'static,
        poll: impl Fn() -> Option<Poll> + Copy + 'static,
    ) {
        self.on_data.set_value(Some(Callback::new(move |(data, form): (T, Fields)| on_data(data, &form))));
        Effect::new(move |_| {
            // The back button may bring a page from the browser's cache.
            untrack(|| self.refresh());
            let last_poll_ms = Cell::new(performance_ms());
            set_interval(move || untrack(|| self.poll_if_due(poll(), &last_poll_ms)), POLL_CHECK_INTERVAL);
        });
    }

    fn poll_if_due(self, poll: Option<Poll>, last_poll_ms: &Cell<f64>) {
        let retry = self.is_offline.get().then_some(Poll { after_ms: RETRY_MS, form: None });
        let now_ms = performance_ms();
        let is_due = |poll: &Poll| !self.is_busy() && now_ms - last_poll_ms.get() >= poll.after_ms;
        let Some(Poll { form, .. }) = retry.or(poll).filter(is_due) else { return };
        last_poll_ms.set(now_ms);
        match form {
            Some(form) => self.send(form),
            None => self.refresh(),
        }
    }

    pub(crate) fn form_path(self) -> String {
        self.paths.get_value().0
    }

    /// Whether a form is in flight.
    pub(crate) fn is_busy(self) -> bool {
        self.in_flight_form.read().is_some()
    }

    /// Says what has gone wrong, if anything has.
    pub(crate) fn alert(self) -> AnyView {
        let error =
            memo(move || if self.is_offline.get() { Some(OFFLINE_MESSAGE.to_owned()) } else { self.error.get() });
        reactive(move || error.get().map(|error| view! { <p class="bad" role="alert">{error}</p> }))
    }

    /// Handles a form's `submit` event.
    pub(crate) fn submit(self, event: &web_sys::SubmitEvent) {
        event.prevent_default();
        self.send(http::form_fields(event));
    }

    /// Posts a form, after the one that is in flight. If that is the same form, this is a double click and is ignored.
    pub(crate) fn send(self, form: Fields) {
        if let Some(in_flight_form) = self.in_flight_form.get_untracked() {
            self.queued_form.set_value((in_flight_form != form).then_some(form));
            return;
        }
        self.in_flight_form.set(Some(form.clone()));
        self.sent_form_count.update_value(|count| *count += 1);
        leptos::task::spawn_local(async move {
            let answer = http::json("POST", &self.form_path(), RequestBody::Form(&form)).await;
            let error = answer.map(|data| self.receive(data, form)).err();
            if error.is_some() {
                // The learner may have changed the data in another tab.
                self.needs_refresh.set_value(true);
            }
            self.error.set(error.map(|Notice { title, detail }| if detail.is_empty() { title } else { detail }));
            self.in_flight_form.set(None);
            if let Some(form) = self.queued_form.try_update_value(Option::take).flatten() {
                self.send(form);
            }
            self.refresh_if_stale();
        });
    }

    /// Fetches the data, after the request that is in flight.
    pub(crate) fn refresh(self) {
        let must_wait = untrack(|| self.is_busy()) || self.is_refreshing.get_value();
        self.needs_refresh.set_value(must_wait);
        if must_wait {
            return;
        }
        self.is_refreshing.set_value(true);
        let sent_form_count = self.sent_form_count.get_value();
        leptos::task::spawn_local(async move {
            let answer = http::json("GET", &self.paths.get_value().1, RequestBody::Empty).await;
            if answer.is_ok() && self.is_offline.get_untracked() {
                self.error.set(None);
            }
            self.is_offline.set(answer.is_err());
            let is_current = sent_form_count == self.sent_form_count.get_value();
            if is_current && let Ok(data) = answer {
                self.receive(data, Fields::new());
            }
            self.is_refreshing.set_value(false);
            self.refresh_if_stale();
        });
    }

    fn refresh_if_stale(self) {
        if self.needs_refresh.get_value() {
            self.refresh();
        }
    }

    fn receive(self, data: T, form: Fields) {
        if let Some(on_data) = self.on_data.get_value() {
            on_data.run((data, form));
        }
    }
}
