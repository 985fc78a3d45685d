//! The components of the matrix page.

use leptos::ev::{self, MouseEvent, SubmitEvent};
use leptos::prelude::*;
use web_sys::ScrollLogicalPosition;

use super::state::MatrixState;
use super::{MatrixPage, MatrixQuery};
use crate::ui::client::{self, http};

mod cell;
mod header;
mod menu;
mod opened;
mod race;
mod table;

use header::{MAIN_BUTTON_ID, PageHeader};
use opened::CellDetails;
use race::RacePanel;
use table::MatrixTable;

pub(super) fn matrix_page(page: MatrixPage) -> AnyView {
    let state = MatrixState::new(page);
    let is_busy = state.select(|page| page.unfinished_runs().next().is_some());
    client::on_change("/api/matrix/events", is_busy, move || state.refresh());
    Effect::new(move |_| {
        let listener = window_event_listener(ev::popstate, move |_| state.refresh());
        on_cleanup(move || listener.remove());
    });
    Effect::new(|_| request_animation_frame(scroll_to_marked));
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        state.submit(http::form_fields(&event));
    };
    let click = move |event| follow_link(state, &event);
    let action = move || state.place.read().href();
    let notice = move || state.notice().map(|notice| format!("{}. {}", notice.title, notice.detail));
    view! {
        <main id="main" class="mx" data-busy=move || is_busy.get().to_string() on:click=click>
            <form method="post" action=action data-focus-fallback=MAIN_BUTTON_ID on:submit=submit>
                <PageHeader state />
                <p class="mx-notice" role="status">{notice}</p>
                <TableAndDetails state />
                <RacePanel state />
            </form>
        </main>
    }
    .into_any()
}

#[component]
fn TableAndDetails(state: MatrixState) -> impl IntoView {
    let opened = state.select(|page| page.opened.clone());
    Effect::new(move |_| {
        state.selected_strategy.track();
        request_animation_frame(scroll_to_selected_column);
    });
    view! {
        <div class=move || if opened.read().is_some() { "mx-g" } else { "mx-g alone" }>
            <section class="panel scroll-x" tabindex="0" aria-label="Matrix, scrolls sideways">
                <MatrixTable state />
            </section>
            {move || opened.get().map(|opened| view! { <CellDetails state opened /> })}
        </div>
    }
    .into_any()
}

/// Scrolls to the cell or the race that the page's address names.
fn scroll_to_marked() {
    let wants_race = window().location().hash().is_ok_and(|hash| hash == "#race");
    if let Ok(Some(marked)) = document().query_selector(if wants_race { "#race" } else { ".mx .marked" }) {
        let options = web_sys::ScrollIntoViewOptions::new();
        let is_race = marked.id() == "race";
        options.set_block(if is_race { ScrollLogicalPosition::Start } else { ScrollLogicalPosition::Center });
        marked.scroll_into_view_with_scroll_into_view_options(&options);
    }
}

/// Scrolls the table sideways, if the selected strategy's column is not completely visible.
fn scroll_to_selected_column() {
    let found = [".mx-g .scroll-x", ".matrix .c0", ".matrix thead .selected"]
        .map(|selector| document().query_selector(selector));
    let [Ok(Some(frame)), Ok(Some(titles)), Ok(Some(column))] = found else { return };
    let column = column.get_bounding_client_rect();
    let hidden_right = (column.right() - frame.get_bounding_client_rect().right()).max(0.0);
    let hidden_left = (titles.get_bounding_client_rect().right() - column.left()).max(0.0);
    frame.set_scroll_left(frame.scroll_left() + (hidden_right - hidden_left) as i32);
}

/// Handles clicks on `/matrix` links without a page reload. Other links, and clicks that open a new tab or window, are
/// left to the browser.
fn follow_link(state: MatrixState, event: &MouseEvent) {
    if event.button() != 0 || event.ctrl_key() || event.meta_key() || event.shift_key() || event.alt_key() {
        return;
    }
    let link = event_target::<web_sys::Element>(event).closest("a[href^='/matrix']:not([rel=external])").ok().flatten();
    let Some(href) = link.and_then(|link| link.get_attribute("href")) else { return };
    event.prevent_default();
    // Drop the URL fragment. It is needed only without JavaScript, to scroll after a full page load.
    state.navigate(href.split('#').next().unwrap_or_default());
}

/// A strategy's title in the lesson, if it has one, and its name in commands.
fn strategy_names(name: &str) -> AnyView {
    let title = film::strategy_title(name).map(|title| view! { <b>{title}</b> " " });
    view! { <span class="mx-name">{title}<code>{name.to_owned()}</code></span> }.into_any()
}

/// Renders one option of a selector (guard, strategy or scenario) as a link. `target` returns the option's URL and
/// whether the option is selected.
fn choice_link(
    state: MatrixState,
    text: String,
    target: impl Fn(&MatrixQuery) -> (String, bool) + Send + Sync + 'static,
) -> AnyView {
    let target = Memo::new(move |_| target(&state.place.read()));
    view! { <a href=move || target.get().0 aria-current=move || target.read().1.then_some("true")>{text}</a> }
        .into_any()
}
