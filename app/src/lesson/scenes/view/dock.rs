//! The dock: the panel below the picture that says what to do now.

use leptos::html;
use leptos::prelude::*;
use wasm_bindgen::JsCast;

use super::controls::{MAIN, QUIET, actions, button, rebuilt, reveal, submit};
use super::{activity, questions, result, scene_state, stepping};
use crate::lesson::scenes::data::RunStatus;
use crate::lesson::scenes::state::{Phase, SceneState};

const OFFLINE: &str = "The lab does not answer. Is it still running? This page continues when the lab is back.";

#[component]
pub(super) fn Dock() -> impl IntoView {
    let state = scene_state();
    let dock = NodeRef::<html::Section>::new();
    let shown = Memo::new(move |_| (state.phase(), state.learned.read().scene.clone(), state.run_id()));
    // Move the focus to the new question or result, unless a popover (glossary term or explanation) is open.
    Effect::new(move |before: Option<()>| {
        shown.track();
        let is_reading = matches!(document().query_selector(":popover-open"), Ok(Some(_)));
        if let (Some(()), false, Some(dock)) = (before, is_reading, dock.get_untracked()) {
            let options = web_sys::FocusOptions::new();
            options.set_prevent_scroll(true);
            _ = dock.focus_with_options(&options);
            // Scroll the question or result into view, because it may be partly off screen on a phone.
            if matches!(shown.read().0, Phase::Stop | Phase::Keep | Phase::Retry) {
                reveal(dock.into());
            }
        }
    });
    Effect::new(move |_| {
        let keys = window_event_listener(leptos::ev::keydown, move |event| untrack(|| on_key(state, &event)));
        on_cleanup(move || keys.remove());
    });
    let moment = move || format!("{:?}", shown.read().0).to_lowercase();
    let error = Memo::new(move |_| if state.is_offline.get() { Some(OFFLINE.to_owned()) } else { state.error.get() });
    view! {
        <section class="panel dock" data-moment=moment node_ref=dock tabindex="-1" aria-label="What to do now">
            {rebuilt(move || shown.get(), content)}
            {move || error.get().map(|error| view! { <p class="bad" role="alert">{error}</p> })}
        </section>
    }
    .into_any()
}

fn content(state: SceneState) -> AnyView {
    match state.phase() {
        Phase::Predict => questions::predict(state),
        Phase::Watch => (watch(state), manual_progress(state)).into_any(),
        Phase::Step => (stepping::step(state), manual_progress(state)).into_any(),
        Phase::Stop => questions::stop(state),
        Phase::Keep => result::keep(state),
        Phase::Retry => result::retry(state),
        Phase::Activity => activity::activity(state),
    }
}

/// Handles shortcuts. Space toggles playback, the arrow keys step by one frame, and a digit selects the option with
/// that number.
fn on_key(state: SceneState, event: &web_sys::KeyboardEvent) {
    let is_used = event.ctrl_key() || event.meta_key() || event.alt_key() || event.default_prevented();
    let target = event.target().and_then(|target| target.dyn_into::<web_sys::Element>().ok());
    let is_on = |css: &str| target.as_ref().is_some_and(|target| matches!(target.closest(css), Ok(Some(_))));
    if is_used || is_on("select, textarea, dialog, [popover]") || (event.key() == " " && is_on("a, button, summary")) {
        return;
    }
    match (state.phase(), event.key().as_str()) {
        (Phase::Watch, " ") => state.is_paused.update(|paused| *paused = !*paused),
        (Phase::Watch, "ArrowLeft") => move_by(state, -1),
        (Phase::Watch, "ArrowRight") => move_by(state, 1),
        (_, key) => {
            let Ok(number) = key.parse::<u8>() else { return };
            let Ok(Some(option)) = document().query_selector(&format!(".dock .opt:nth-child({number})")) else {
                return;
            };
            option.unchecked_into::<web_sys::HtmlElement>().click();
        }
    }
    event.prevent_default();
}

/// Pauses playback and seeks by `frames`. Playback resumes if the seek reaches the last frame.
fn move_by(state: SceneState, frames: isize) {
    let (to, last) = untrack(|| (state.at.get().saturating_add_signed(frames), state.last_frame()));
    state.is_skipping.set(false);
    state.is_paused.set(to < last);
    state.at.set(to.min(last));
}

fn watch(state: SceneState) -> AnyView {
    let caption = move || state.frame(|frame| frame.caption.clone()).unwrap_or_else(|| "The run begins.".to_owned());
    let is_waiting = move || state.status() == Some(RunStatus::Playing) && state.at.get() >= state.last_frame();
    let skip = move || {
        state.is_paused.set(false);
        state.is_skipping.set(true);
    };
    view! {
        <p class="dock-k">{move || if is_waiting() { "Watch · waiting for the next event" } else { "Watch" }}</p>
        <h2 class="dock-caption">{caption}</h2>
        <div class="acts">
            <button class="btn pause with-scripts" on:click=move |_| state.is_paused.update(|paused| *paused = !*paused)>
                {move || if state.is_paused.get() { "Play" } else { "Pause" }}
                <kbd class="hide-s">"space"</kbd>
            </button>
            {button(QUIET, "Back", move || move_by(state, -1))}
            {button(QUIET, "Forward", move || move_by(state, 1))}
            {button(QUIET, "Skip ahead", skip)}
        </div>
    }
    .into_any()
}

/// Fallback buttons that fetch new frames and save the result. Both normally happen automatically, so the buttons
/// appear only without JavaScript or after an error.
fn manual_progress(state: SceneState) -> AnyView {
    let buttons = move || match state.status() {
        Some(RunStatus::Ended) => vec![submit(MAIN, "seen", &state.run_id().unwrap_or_default(), "Keep this result")],
        Some(RunStatus::Playing) => vec![submit(MAIN, "scene", &state.learned.read().scene, "Update the picture")],
        _ => Vec::new(),
    };
    let class = move || if state.error.read().is_some() { "after-error" } else { "without-scripts" };
    view! { <div class=class>{move || actions(state, buttons())}</div> }.into_any()
}
