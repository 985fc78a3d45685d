//! The page's title, and its set-up: the bank's check and the Retry switch.

use domain::guard::Guard;
use film::guard_title;
use leptos::ev::KeyboardEvent;
use leptos::prelude::*;

use super::menu::LinkMenu;
use crate::matrix::state::MatrixState;
use crate::matrix::{MatrixQuery, Retry, RowKind};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

pub(super) const TITLE_ID: &str = "matrix-title";

pub(super) fn header(state: MatrixState) -> AnyView {
    let raced_row = state.select(|page| page.race.as_ref().and(page.rows.first()).map(|row| row.heading.clone()));
    let title =
        move || raced_row.get().map_or("How is the tick paid?".to_owned(), |row| format!("Race: {}", row.title));
    let lede = move || match raced_row.get() {
        Some(row) => view! { <p>{format!("{}. Each lock has a real run of its own.", row.detail)}</p> }.into_any(),
        None => view! {
            <p class="mx-wide">"Click your guess in any cell, and it runs at once."</p>
            <p class="mx-narrow">"Tap your guess, and it runs at once."</p>
        }
        .into_any(),
    };
    let has_retry_switch = memo(move || raced_row.get().is_none_or(|row| row.kind == RowKind::Incident));
    view! {
        <header class="mx-intro">
            <div class="grow"><h1 id=TITLE_ID tabindex="-1">{reactive(title)}</h1>{reactive(lede)}</div>
            <div class="mx-setup">{guard_menu(state)}{reactive(move || has_retry_switch.get().then(|| retry_switch(state)))}</div>
        </header>
    }
    .into_any()
}

fn guard_menu(state: MatrixState) -> AnyView {
    let link = move |guard| {
        let href = state.href(move |query| MatrixQuery { guard, ..query });
        let current = move || (state.query.read().guard == guard).then_some("true");
        view! { <a href=href aria-current=current>{guard_title(guard)}<small>{guard_text(guard)}</small></a> }
    };
    view! {
        <div class="mx-field mx-check">
            <span aria-hidden="true">"Bank’s check"</span>
            <LinkMenu>
                <summary class="btn">
                    <span class="sr">"Bank’s check: "</span>{reactive(move || guard_title(state.query.read().guard))}<Icon name="down" />
                </summary>
                <div>{[None].into_iter().chain(Guard::ALL.map(Some)).map(link).collect_view()}</div>
            </LinkMenu>
        </div>
    }
    .into_any()
}

fn guard_text(guard: Option<Guard>) -> &'static str {
    match guard {
        None => "The bank accepts every payment.",
        Some(Guard::MaxSeen) => "It refuses a fencing token below the highest that it has seen.",
        Some(Guard::CurrentEpoch) => "It asks for the current fencing token, and refuses all others.",
        Some(Guard::UniqueSlot) => "It remembers which ticks it has paid, and ignores a repeat.",
    }
}

fn retry_switch(state: MatrixState) -> AnyView {
    let is_on = move || state.query.read().retry == Retry::On;
    let href = state.href(move |query| MatrixQuery { retry: if is_on() { Retry::Off } else { Retry::On }, ..query });
    let toggle_on_space = move |event: KeyboardEvent| {
        if event.key() == " " {
            event.prevent_default();
            state.navigate(&href.get_untracked());
        }
    };
    view! {
        <div class="mx-field">
            <span id="retry-label">"Retry"<span class="mx-wide">" an unfinished tick"</span></span>
            <a id="retry" class="btn mx-retry" role="switch" aria-labelledby="retry-label retry" aria-checked=move || is_on().to_string() href=href on:keydown=toggle_on_space>
                <i></i>
                {reactive(move || if is_on() { "On " } else { "Off " })}
                <span class="mx-wide">
                    {reactive(move || if is_on() { "another replica retries" } else { "nobody tries again" })}
                </span>
            </a>
        </div>
    }
    .into_any()
}
