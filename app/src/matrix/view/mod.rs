//! The components of the matrix page.
//!
//! | module | what it draws |
//! |---|---|
//! | `grid`, `race` | the two views |
//! | `header`, `actions` | the set-up above them, and the buttons below |
//! | `cell`, `detail` | one cell, and the bar that explains the selected one |
//! | `menu` | a drop-down menu of links |

use leptos::ev::{self, MouseEvent, SubmitEvent};
use leptos::prelude::*;

use super::MatrixPage;
use super::state::MatrixState;
use crate::ui::client::{self, http};
use crate::ui::{reactive, rebuilt};

mod actions;
mod cell;
mod detail;
mod grid;
mod header;
mod menu;
mod race;

#[island]
pub(crate) fn MatrixView(page: MatrixPage) -> impl IntoView {
    let state = MatrixState::new(page);
    let is_busy = state.select(|page| page.unfinished > 0);
    client::on_change("/api/matrix/events", is_busy, move || state.refresh());
    Effect::new(move |_| {
        let listener = window_event_listener(ev::popstate, move |_| state.refresh());
        on_cleanup(move || listener.remove());
    });
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        state.submit(http::form_fields(&event));
    };
    let click = move |event| follow_link(state, &event);
    let notice = move || state.notice().map(|notice| format!("{}. {}", notice.title, notice.detail));
    let body = move |is_race| if is_race { race::race(state) } else { grid::grid(state) };
    view! {
        <main id="main" class="mx-page" data-busy=move || is_busy.get().to_string() on:click=click>
            <form method="post" action=state.href(|query| query) data-focus-fallback=header::TITLE_ID on:submit=submit>
                {header::header(state)}
                <p class="mx-notice" role="status">{reactive(notice)}</p>
                {rebuilt(move || state.page.read().race.is_some(), body)}
            </form>
        </main>
    }
    .into_any()
}

/// Handles clicks on `/matrix` links without a page reload. Other links, and clicks that open a new tab or window, are
/// left to the browser.
fn follow_link(state: MatrixState, event: &MouseEvent) {
    if event.button() != 0 || event.ctrl_key() || event.meta_key() || event.shift_key() || event.alt_key() {
        return;
    }
    let link = event_target::<web_sys::Element>(event).closest("a[href^='/matrix']").ok().flatten();
    let Some(href) = link.and_then(|link| link.get_attribute("href")) else { return };
    event.prevent_default();
    state.navigate(&href);
}

fn lock_title(strategy: &str) -> String {
    film::lock_title(&strategy.into())
}
