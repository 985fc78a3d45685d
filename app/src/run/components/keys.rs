//! Keyboard shortcuts of a run's page. They act on the selected replica, the job on the stage, and the picture.

use leptos::prelude::*;

use super::controls::step;
use super::view_state::ViewState;
use crate::run::state::menu::{action_of_key, is_replica_key};
use crate::stage::controls::is_shortcut;

/// Listen for keyboard shortcuts until the run view is unmounted.
pub(super) fn listen(state: ViewState) {
    let key_listener = window_event_listener(leptos::ev::keydown, move |event| {
        if is_shortcut(&event) && untrack(|| state.menu.read().is_none() && handle_key(state, &event.key())) {
            event.prevent_default();
        }
    });
    on_cleanup(move || key_listener.remove());
}

/// Handle a key press. Returns false if the key is not a shortcut.
fn handle_key(state: ViewState, key: &str) -> bool {
    let player = state.player;
    match (key, state.tab.get()) {
        (" ", _) => state.toggle_picture(),
        ("ArrowLeft", None) => player.step(-1),
        ("ArrowRight", None) => player.step(1),
        ("ArrowLeft", _) => state.step(-1),
        ("ArrowRight", _) => state.step(1),
        ("Home", _) => state.seek(state.with_live_untracked(|run| run.undone_seq)),
        ("End", _) => state.follow_end(),
        ("f", _) => state.next_tick(),
        ("z", _) => state.undo(),
        ("1" | "2" | "3" | "4" | "5" | "6" | "7" | "8" | "9", _) => {
            let index = usize::from(key.as_bytes()[0] - b'1');
            let Some(name) = state.with_live_untracked(|run| run.replicas.keys().nth(index).cloned()) else {
                return false;
            };
            step(state, &name);
        }
        _ if is_replica_key(key) => {
            let Some(name) = state.selected_replica.get() else { return false };
            let key = key.to_owned();
            state.press(move |run| {
                action_of_key(run, &name, &key)
                    .ok_or_else(|| format!("the key {key} does nothing for {name} right now"))
            });
        }
        _ => return false,
    }
    true
}
