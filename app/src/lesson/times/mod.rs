//! "Try your own lock times" (`/lesson/times`): a form, and four real runs with its values.
//!
//! The address holds the values, and the form is a plain `GET` form. With scripts, the page fetches its data from the
//! same query below `/api`, and asks again until all runs have ended.
//!
//! | module | what it holds |
//! |---|---|
//! | [`data`] | what the server sends |
//! | `compose`, `labels` | make that data; server only |
//! | `form` | the fields, their sliders and the buttons |
//! | `runs` | the timelines, and the code to copy |

#[cfg(feature = "ssr")]
pub mod compose;
pub mod data;
mod form;
#[cfg(feature = "ssr")]
mod labels;
mod runs;

use leptos::prelude::*;

use self::data::{TimesPage, TimesRunStatus};
use crate::ui::client::http::{self, Notice, RequestBody};
use crate::ui::{client, reactive};

pub const PATH: &str = "/lesson/times";

/// A held arrow key moves a slider many times a second. Only the value at which it rests is sent.
const DEBOUNCE_MS: i32 = 120;

#[derive(Clone, Copy)]
struct TimesState {
    page: RwSignal<TimesPage>,
    /// Counts the changes. Only the answers to the latest one are shown.
    change_count: StoredValue<u64>,
    /// Whether the page still shows the values from before the latest change.
    is_stale: RwSignal<bool>,
    /// Counts the answers that have filled in values, which the fields must then take over.
    server_fill_count: RwSignal<u64>,
    error: RwSignal<Option<String>>,
}

impl TimesState {
    fn load(self, query: String) {
        self.change_count.update_value(|count| *count += 1);
        let this_change = self.change_count.get_value();
        self.is_stale.set(true);
        leptos::task::spawn_local(async move {
            client::sleep(DEBOUNCE_MS).await;
            let mut query = Some(query);
            while let Some(current_query) = query.filter(|_| self.change_count.get_value() == this_change) {
                let answer = http::json("GET", &format!("/api{PATH}?{current_query}"), RequestBody::Empty).await;
                query = (self.change_count.get_value() == this_change).then(|| self.receive(answer)).flatten();
            }
        });
    }

    /// Returns the query that waits for the next run, if one is still under way.
    fn receive(self, answer: Result<TimesPage, Notice>) -> Option<String> {
        self.is_stale.set(false);
        let page = match answer {
            Ok(page) => page,
            Err(Notice { title, detail }) => {
                self.error.set(Some(format!("{title}. {detail}")));
                return None;
            }
        };
        self.error.set(None);
        let address = format!("{PATH}?{}", page.query);
        // The back button undoes what the server has filled in.
        if page.is_filled_in {
            client::push_address(&address)
        } else {
            client::replace_address(&address)
        }
        let (next, is_filled_in) = (page.next_query(), page.is_filled_in);
        self.page.set(page);
        if is_filled_in {
            self.server_fill_count.update(|count| *count += 1);
        }
        next
    }
}

impl TimesPage {
    fn next_query(&self) -> Option<String> {
        let ended_count = self.runs.iter().filter(|run| run.status != TimesRunStatus::Running).count();
        (ended_count < self.runs.len()).then(|| format!("{}&wait_for={}", self.query, ended_count + 1))
    }
}

#[island]
pub(crate) fn TimesView(page: TimesPage) -> impl IntoView {
    let pending_query = page.next_query();
    let state = TimesState {
        page: RwSignal::new(page),
        change_count: StoredValue::new(0),
        is_stale: RwSignal::new(false),
        server_fill_count: RwSignal::new(0),
        error: RwSignal::new(None),
    };
    Effect::new(move |_| {
        client::replace_address(&format!("{PATH}?{}", state.page.read_untracked().query));
        pending_query.clone().map(|query| state.load(query))
    });
    Effect::new(move |_| {
        window_event_listener_untyped("popstate", move |_| {
            let query = window().location().search().unwrap_or_default();
            // A link within the page fires this event too.
            if query.trim_start_matches('?') != state.page.read_untracked().query {
                _ = window().location().reload();
            }
        });
    });
    let is_busy = move || {
        let is_waiting = state.is_stale.get() || state.page.read().next_query().is_some();
        (is_waiting && state.error.read().is_none()).to_string()
    };
    let alert = move || state.error.get().map(|error| view! { <p class="bad" role="alert">{error}</p> });
    view! {
        <main id="main" class="times-page">
            {form::view(state)}
            <div class="times-answer" aria-busy=is_busy class:times-stale=move || state.is_stale.get() || state.error.read().is_some()>
                {reactive(alert)}
                {runs::view(state.page)}
            </div>
        </main>
    }
    .into_any()
}
