//! Keyboard shortcuts of the run view. They act on the selected replica, the selected cron schedule and the playhead.

use leptos::ev::KeyboardEvent;
use leptos::prelude::*;
use serde_json::json;
use wasm_bindgen::JsCast;

use super::menu::live_entries;
use super::steps::step;
use super::view_state::ViewState;
use crate::run::state::menu::{EntryKind, Target};

/// Whether a key press is a shortcut: no modifier is pressed, no text field has the focus, and no dialog is open.
pub(crate) fn is_shortcut(event: &KeyboardEvent) -> bool {
    if event.ctrl_key() || event.meta_key() || event.alt_key() || event.default_prevented() {
        return false;
    }
    let is_field = |element: web_sys::Element| matches!(element.tag_name().as_str(), "INPUT" | "SELECT" | "TEXTAREA");
    let target = event.target().and_then(|target| target.dyn_into::<web_sys::Element>().ok());
    let dialog = document().query_selector("dialog[open]").ok().flatten();
    !target.is_some_and(is_field) && dialog.is_none()
}

/// Listen for keyboard shortcuts until the run view is unmounted.
pub(crate) fn listen(state: ViewState) {
    let handle = window_event_listener(leptos::ev::keydown, move |event| {
        if is_shortcut(&event) && press(state, &event) {
            event.prevent_default();
        }
    });
    on_cleanup(move || handle.remove());
}

/// Handle a key press. Returns false if the key is not a shortcut.
fn press(state: ViewState, event: &KeyboardEvent) -> bool {
    let key = event.key();
    // On a focused button or link, the space bar activates that element.
    let on_button = event
        .target()
        .and_then(|target| target.dyn_into::<web_sys::Element>().ok())
        .is_some_and(|element| matches!(element.tag_name().as_str(), "BUTTON" | "A"));
    match key.as_str() {
        " " if on_button => return false,
        " " => state.toggle_playing(),
        "ArrowLeft" => state.step(-1),
        "ArrowRight" => state.step(1),
        "Home" => state.seek(1),
        "End" => state.follow(),
        "+" | "=" => state.zoom_by(1.5),
        "-" => state.zoom_by(1.0 / 1.5),
        "f" => fire(state),
        "Escape" => state.menu.set(None),
        digit @ ("1" | "2" | "3" | "4" | "5" | "6" | "7" | "8" | "9") => {
            let at = digit.as_bytes()[0] - b'1';
            let name = state.peek(|stage| stage.replicas.keys().nth(usize::from(at)).cloned());
            if let Some(name) = &name {
                step(state, name);
            }
            state.selected.set(name);
        }
        key => {
            let Some(name) = state.selected.get_untracked() else { return false };
            let entries = live_entries(state, &Target::Replica(name));
            match entries.into_iter().find(|entry| entry.key == key).map(|entry| entry.kind) {
                Some(EntryKind::Action(action)) => state.act(action),
                _ => return false,
            }
        }
    }
    true
}

/// Trigger the job of the selected cron schedule now.
pub(crate) fn fire(state: ViewState) {
    state.act(json!({ "fire": { "schedule": state.schedule.get_untracked() } }));
}
