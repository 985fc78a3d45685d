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
use super::address_form::{AddressForm, Submission};
use crate::ui::client;
use crate::ui::client::http::RequestBody;

pub const PATH: &str = "/lesson/times";

/// A held arrow key moves a slider many times a second. Only the value at which it rests is sent.
const DEBOUNCE_MS: i32 = 120;

#[derive(Clone, Copy)]
struct TimesState {
    page: RwSignal<TimesPage>,
    form: AddressForm,
    /// Whether a submitted form has no answer yet.
    is_asking: RwSignal<bool>,
    /// A random number, by which the server tells this tab from the learner's others.
    tab: StoredValue<u64>,
}

impl TimesState {
    /// `fill` names the values that the server is to fill in.
    fn submit(self, fill: Option<String>) {
        let submission = self.form.submit();
        let mut query = submission.query();
        client::replace_address(&format!("{PATH}?{query}"));
        query.extend(fill.map(|fill| format!("&fill={fill}")));
        self.follow(submission, query);
    }

    /// Shows the answer to this query, and then each run as it ends.
    fn follow(self, submission: Submission, query: String) {
        self.is_asking.set(true);
        leptos::task::spawn_local(async move {
            client::sleep(DEBOUNCE_MS).await;
            let mut next = Some(query);
            while let Some(query) = next {
                let path = format!("/api{PATH}?{query}&tab={}", self.tab.get_value());
                let Some(page) = submission.ask::<TimesPage>("GET", &path, RequestBody::Empty).await else { return };

                next = page.next_query();
                if page.is_filled_in {
                    return self.fill_in(page);
                }
                client::replace_address(&format!("{PATH}?{}", page.query));
                self.is_asking.set(false);
                self.page.set(page);
            }
        });
    }

    /// Puts the server's values into the form. The back button undoes that.
    fn fill_in(self, page: TimesPage) {
        for input in self.form.inputs() {
            match page.fields.iter().find(|field| field.name == input.name()) {
                Some(field) => input.set_value(&field.text),
                None => input.set_checked(page.is_renewed),
            }
        }
        self.form.mark_shown();

        client::push_address(&format!("{PATH}?{}", page.query));
        self.follow(self.form.submit(), page.query.clone());
        self.page.set(page);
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
    let state = TimesState {
        page: RwSignal::new(page),
        form: AddressForm::new(),
        is_asking: RwSignal::new(false),
        tab: StoredValue::new(0),
    };
    Effect::new(move |_| {
        state.tab.set_value(js_sys::Math::random().to_bits());
        let page = state.page.get_untracked();
        // The form has been submitted already if the learner typed before the page's program was loaded.
        if !state.is_asking.get_untracked() {
            client::replace_address(&format!("{PATH}?{}", page.query));
            page.next_query().inspect(|query| state.follow(state.form.submit(), query.clone()));
        }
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
        let is_waiting = state.is_asking.get() || state.page.read().next_query().is_some();
        (is_waiting && !state.form.has_error()).to_string()
    };
    view! {
        <main id="main" class="times-page">
            {form::view(state)}
            <div class="times-answer" aria-busy=is_busy class:times-stale=move || state.form.is_out_of_date()>
                {state.form.notice()}
                {runs::view(state.page, state.form)}
            </div>
        </main>
    }
    .into_any()
}
