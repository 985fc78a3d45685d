//! The buttons that move through a run event by event.

use leptos::prelude::*;

use super::view_state::{Playhead, ViewState, view_state};
use crate::ui::icons::Icon;
use crate::ui::{reactive, words};

#[component]
pub(crate) fn EventNavigation() -> impl IntoView {
    let state = view_state();
    let button = move |icon: &'static str, label: &'static str, press: fn(ViewState)| {
        view! {
            <button class="btn btn-quiet btn-s btn-ic" aria-label=label title=label on:click=move |_| press(state)>
                <Icon name=icon />
            </button>
        }
    };
    view! {
        <div class="transport" role="group" aria-label="Events">
            {button("first", "To the start (Home)", |state| state.seek(state.with_live_untracked(|run| run.undone_seq)))}
            {button("prev", "One event back (left arrow)", |state| state.step(-1))}
            {button("next", "One event forward (right arrow)", |state| state.step(1))}
            {button("last", "To the end (End)", ViewState::follow_end)}
        </div>
    }
    .into_any()
}

/// Shows how far the playhead is behind the end of the run. A click moves the playhead to the end.
#[component]
pub(crate) fn PlayheadPosition() -> impl IntoView {
    let state = view_state();
    let position = move || match state.playhead.get() {
        Playhead::End if state.is_live() => "Live".to_owned(),
        Playhead::End => "At the end".to_owned(),
        Playhead::At(seq) => {
            format!("Event {} of {}", words::grouped(seq), words::grouped(state.with_live(|run| run.seq)))
        }
    };
    view! {
        <button class="btn btn-s" aria-pressed=move || state.is_at_end().to_string() on:click=move |_| state.follow_end()>
            <span class="num">{reactive(position)}</span>
            <Show when=move || !state.is_at_end()>
                <kbd class="hide-s">"End"</kbd>
            </Show>
        </button>
    }
    .into_any()
}
