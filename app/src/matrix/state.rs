//! The data of the matrix page in the browser, and the requests that update it.

use leptos::prelude::*;
use leptos::task::spawn_local;

use super::focus::SavedFocus;
use super::{CellName, MatrixPage, MatrixQuery};
use crate::ui::client::http::{self, Fields, Notice, RequestBody};
use crate::ui::client::push_address;
use crate::ui::memo;

/// The JSON counterpart of `/matrix`. It accepts the same query string and form fields.
const API_PATH: &str = "/api/matrix/page";

#[derive(Clone, Copy)]
pub(super) struct MatrixState {
    pub page: RwSignal<MatrixPage>,
    pub query: Memo<MatrixQuery>,
    /// The cell that offers its guesses unasked.
    pub next_open: Memo<Option<CellName>>,
    /// The error from the last form submission. Shown until the learner's next action.
    submit_error: RwSignal<Option<Notice>>,
    /// The error from the last refresh. Shown until a refresh succeeds.
    refresh_error: RwSignal<Option<Notice>>,
    /// The number of the latest refresh request. It is used to discard outdated responses, which can arrive out of
    /// order.
    last_requested: StoredValue<u64>,
    last_shown: StoredValue<u64>,
}

impl MatrixState {
    pub fn new(page: MatrixPage) -> MatrixState {
        let page = RwSignal::new(page);
        MatrixState {
            page,
            query: memo(move || page.read().query.clone()),
            next_open: memo(move || page.read().next_open().cloned()),
            submit_error: RwSignal::new(None),
            refresh_error: RwSignal::new(None),
            last_requested: StoredValue::new(0),
            last_shown: StoredValue::new(0),
        }
    }

    /// Memoizes one part of the page's data. Views that read the memo rerender only when that part changes, so a
    /// refresh does not interrupt a click or reset scrolling.
    pub fn select<T>(self, part: impl Fn(&MatrixPage) -> T + Send + Sync + 'static) -> Memo<T>
    where
        T: PartialEq + Send + Sync + 'static,
    {
        memo(move || part(&self.page.read()))
    }

    /// The address of a link that changes something about the current place.
    pub fn href(self, change: impl Fn(MatrixQuery) -> MatrixQuery + Send + Sync + 'static) -> Signal<String> {
        Signal::derive(move || change(self.query.get()).href())
    }

    pub fn notice(self) -> Option<Notice> {
        self.submit_error.get().or_else(|| self.refresh_error.get())
    }

    /// Posts the form, then refreshes the page's data.
    pub fn submit(self, fields: Fields) {
        let query = self.query.get_untracked();
        let path = format!("{API_PATH}{}", query.query_string());
        let next = query.clone().after(&fields);
        if next != query {
            push_address(&next.href());
        }
        spawn_local(async move {
            self.submit_error.set(http::send("POST", &path, RequestBody::Form(&fields)).await.err());
            self.refresh();
        });
    }

    /// Navigates to another matrix URL without a reload, and adds a browser history entry.
    pub fn navigate(self, href: &str) {
        push_address(href);
        self.submit_error.set(None);
        self.refresh();
    }

    /// Fetches the data for the browser's current address.
    pub fn refresh(self) {
        let request_number = self.last_requested.get_value() + 1;
        self.last_requested.set_value(request_number);
        let path = format!("{API_PATH}{}", window().location().search().unwrap_or_default());
        spawn_local(async move {
            let response = http::json("GET", &path, RequestBody::Empty).await;
            if request_number < self.last_shown.get_value() {
                return;
            }
            self.last_shown.set_value(request_number);
            match response {
                Ok(page) => self.show(page).await,
                Err(notice) => self.refresh_error.set(Some(notice)),
            }
        });
    }

    async fn show(self, page: MatrixPage) {
        let focus = SavedFocus::save();
        self.refresh_error.set(None);
        self.page.set(page);
        // Leptos updates the DOM asynchronously. Wait for the update before restoring the focus.
        leptos::task::tick().await;
        if let Some(focus) = focus {
            focus.restore();
        }
    }
}
