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
const TICK: Duration = Duration::from_millis(100);
/// How long to wait before asking again while the server does not answer.
const RETRY_MS: f64 = 2000.0;
const OFFLINE: &str = "The lab is not responding. Is it still running? This page will continue when the lab is back.";

pub(crate) struct Remote<T: 'static> {
    /// Where the forms go, and where `GET` returns the data.
    paths: StoredValue<(String, String)>,
    /// Takes the new data, and the form that it answers. `None` until the page has connected.
    show: StoredValue<Option<Callback<(T, Fields)>>>,
    /// The form that is in flight.
    sent: RwSignal<Option<Fields>>,
    /// The latest form that was submitted while another was in flight.
    queued: StoredValue<Option<Fields>>,
    /// Counts the forms. A refresh that began before the latest one is outdated, so its answer is ignored.
    forms: StoredValue<u64>,
    is_refreshing: StoredValue<bool>,
    /// Whether a refresh must follow the current request.
    is_stale: StoredValue<bool>,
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
            show: StoredValue::new(None),
            sent: RwSignal::new(None),
            queued: StoredValue::new(None),
            forms: StoredValue::new(0),
            is_refreshing: StoredValue::new(false),
            is_stale: StoredValue::new(false),
            is_offline: RwSignal::new(false),
            error: RwSignal::new(None),
        }
    }

    /// Hands every answer to `show`, and asks for news whenever `poll` says so. Does nothing on the server.
    pub(crate) fn connect(
        self,
        show: impl Fn(T, &Fields) + Send + Sync + 'static,
        poll: impl Fn() -> Option<Poll> + Copy + 'static,
    ) {
        self.show.set_value(Some(Callback::new(move |(data, form): (T, Fields)| show(data, &form))));
        Effect::new(move |_| {
            // The back button may bring a page from the browser's cache.
            untrack(|| self.refresh());
            let polled_ms = Cell::new(performance_ms());
            set_interval(move || untrack(|| self.poll_if_due(poll(), &polled_ms)), TICK);
        });
    }

    fn poll_if_due(self, poll: Option<Poll>, polled_ms: &Cell<f64>) {
        let retry = self.is_offline.get().then_some(Poll { after_ms: RETRY_MS, form: None });
        let now_ms = performance_ms();
        let is_due = |poll: &Poll| !self.is_busy() && now_ms - polled_ms.get() >= poll.after_ms;
        let Some(Poll { form, .. }) = retry.or(poll).filter(is_due) else { return };
        polled_ms.set(now_ms);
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
        self.sent.read().is_some()
    }

    /// Says what has gone wrong, if anything has.
    pub(crate) fn alert(self) -> AnyView {
        let error = memo(move || if self.is_offline.get() { Some(OFFLINE.to_owned()) } else { self.error.get() });
        reactive(move || error.get().map(|error| view! { <p class="bad" role="alert">{error}</p> }))
    }

    /// Handles a form's `submit` event.
    pub(crate) fn submit(self, event: &web_sys::SubmitEvent) {
        event.prevent_default();
        self.send(http::form_fields(event));
    }

    /// Posts a form, after the one that is in flight. If that is the same form, this is a double click and is ignored.
    pub(crate) fn send(self, form: Fields) {
        if let Some(sent) = self.sent.get_untracked() {
            self.queued.set_value((sent != form).then_some(form));
            return;
        }
        self.sent.set(Some(form.clone()));
        self.forms.update_value(|count| *count += 1);
        leptos::task::spawn_local(async move {
            let answer = http::json("POST", &self.form_path(), RequestBody::Form(&form)).await;
            let error = answer.map(|data| self.receive(data, form)).err();
            if error.is_some() {
                // The learner may have changed the data in another tab.
                self.is_stale.set_value(true);
            }
            self.error.set(error.map(|Notice { title, detail }| if detail.is_empty() { title } else { detail }));
            self.sent.set(None);
            if let Some(form) = self.queued.try_update_value(Option::take).flatten() {
                self.send(form);
            }
            self.refresh_if_stale();
        });
    }

    /// Fetches the data, after the request that is in flight.
    pub(crate) fn refresh(self) {
        let must_wait = untrack(|| self.is_busy()) || self.is_refreshing.get_value();
        self.is_stale.set_value(must_wait);
        if must_wait {
            return;
        }
        self.is_refreshing.set_value(true);
        let forms = self.forms.get_value();
        leptos::task::spawn_local(async move {
            let answer = http::json("GET", &self.paths.get_value().1, RequestBody::Empty).await;
            if answer.is_ok() && self.is_offline.get_untracked() {
                self.error.set(None);
            }
            self.is_offline.set(answer.is_err());
            if let (Ok(data), true) = (answer, forms == self.forms.get_value()) {
                self.receive(data, Fields::new());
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

    fn receive(self, data: T, form: Fields) {
        if let Some(show) = self.show.get_value() {
            show.run((data, form));
        }
    }
}
