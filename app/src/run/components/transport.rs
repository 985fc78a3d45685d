//! The playback controls: play, pause, seek and speed.

use leptos::prelude::*;

use super::view_state::{Playhead, Stream, ViewState, view_state};
use crate::ui::icons::Icon;
use crate::ui::{reactive, words};

#[component]
pub(crate) fn Transport() -> impl IntoView {
    let state = view_state();
    let plays = move || match state.head.get() {
        Playhead::End => state.stream.get() != Stream::None,
        Playhead::At(_) => state.playing.get(),
    };
    let speeds = [(0.125, "⅛"), (0.25, "¼"), (0.5, "½"), (1.0, "1×"), (2.0, "2"), (4.0, "4"), (8.0, "8")];
    view! {
        <div class="transport" role="group" aria-label="Transport">
            <button
                class="btn btn-quiet btn-s btn-ic"
                aria-label="To the start (Home)"
                on:click=move |_| state.seek(1)
            >
                <Icon name="first" />
            </button>
            <button
                class="btn btn-quiet btn-s btn-ic"
                aria-label="One event back (left arrow)"
                on:click=move |_| state.step(-1)
            >
                <Icon name="prev" />
            </button>
            <button
                class="btn btn-s btn-ic"
                aria-label=move || if plays() { "Stop the picture (space)" } else { "Play (space)" }
                on:click=move |_| state.toggle_playing()
            >
                <svg class="ic" aria-hidden="true">
                    <use href=move || if plays() { "#i-pause" } else { "#i-play" } />
                </svg>
            </button>
            <button
                class="btn btn-quiet btn-s btn-ic"
                aria-label="One event forward (right arrow)"
                on:click=move |_| state.step(1)
            >
                <Icon name="next" />
            </button>
            <button
                class="btn btn-quiet btn-s btn-ic"
                aria-label="To the end (End)"
                on:click=move |_| state.follow()
            >
                <Icon name="last" />
            </button>
        </div>
        <span class="seg seg-s speeds" role="group" aria-label="Speed">
            {speeds
                .map(|(speed, name)| {
                    view! {
                        <button
                            aria-pressed=move || pressed(state.speed.get() == speed)
                            on:click=move |_| state.speed.set(speed)
                        >
                            {name}
                        </button>
                    }
                })
                .collect_view()}
        </span>
    }
    .into_any()
}

/// Shows how far the playhead is behind the end of the run. A click moves the playhead to the end.
#[component]
pub(crate) fn PlayheadPosition() -> impl IntoView {
    let state = view_state();
    let position = move || position_text(state);
    view! {
        <button
            class="btn btn-s"
            aria-pressed=move || pressed(state.is_at_end())
            on:click=move |_| state.follow()
        >
            <span class="num">{reactive(position)}</span>
            <Show when=move || !state.is_at_end()>
                <kbd class="hide-s">"End"</kbd>
            </Show>
        </button>
    }
    .into_any()
}

fn position_text(state: ViewState) -> String {
    let live = state.stream.get() != Stream::None;
    match (state.head.get(), live) {
        (Playhead::End, true) => "Live".to_owned(),
        (Playhead::End, false) => "At the end".to_owned(),
        (Playhead::At(_), live) => {
            let now = state.now.get();
            let ahead_us = state.with_live(|run| run.at_us).saturating_sub(now);
            let ahead = words::short(ahead_us);
            match live {
                true => format!("Live is {ahead} ahead"),
                // Less than a millisecond remains, so omit the duration.
                false if ahead_us < 1000 => "To the end".to_owned(),
                false => format!("The end is {ahead} ahead"),
            }
        }
    }
}

/// Formats a boolean for the `aria-pressed` attribute.
pub(crate) fn pressed(is: bool) -> &'static str {
    if is { "true" } else { "false" }
}
