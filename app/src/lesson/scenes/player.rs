//! Plays back a run frame by frame. The real run does not wait for playback, so reading slowly cannot make a lease
//! expire.

use std::cell::Cell;
use std::time::Duration;

use leptos::prelude::*;

use super::data::RunStatus;
use super::state::{Phase, SceneState};
use crate::ui::client::performance_ms;

/// How often the player checks whether the next frame is due.
const TICK: Duration = Duration::from_millis(60);
/// The shortest time for which a frame is shown.
const FRAME_MS: f64 = 300.0;
/// The additional reading time for each letter of a new caption.
const LETTER_MS: f64 = 22.0;
/// How often new frames are fetched while a scripted scenario runs.
const SCRIPT_POLL_MS: f64 = 400.0;
/// The polling interval while the replicas wait for the learner. Polling keeps the server from closing the run as idle.
const IDLE_POLL_MS: f64 = 2000.0;

/// Starts the playback timer, which runs until the page is closed.
pub(super) fn start(state: SceneState) {
    let (shown_ms, polled_ms) = (Cell::new(performance_ms()), Cell::new(performance_ms()));
    let tick = move || {
        let now = performance_ms();
        if poll_ms(state).is_some_and(|interval| now - polled_ms.get() >= interval) {
            polled_ms.set(now);
            state.refresh();
        }
        // Suspend playback while the tab is hidden, because a result counts only once the learner has seen it.
        let is_playing = matches!(state.phase(), Phase::Watch | Phase::Step) && !document().hidden();
        if !is_playing && state.is_skipping.get() {
            state.is_skipping.set(false);
        }
        if !is_playing || state.is_paused.get() || (now - shown_ms.get() >= frame_ms(state) && advance(state)) {
            shown_ms.set(now);
        }
    };
    set_interval(move || untrack(&tick), TICK);
}

/// Returns the polling interval, or `None` if nothing can change until the learner acts.
fn poll_ms(state: SceneState) -> Option<f64> {
    match state.status() {
        _ if state.is_offline.get() => Some(IDLE_POLL_MS),
        Some(RunStatus::Playing) => Some(SCRIPT_POLL_MS),
        Some(RunStatus::Waiting { .. } | RunStatus::Stopped) if state.scene(|scene| scene.is_by_hand) => {
            Some(IDLE_POLL_MS)
        }
        _ => None,
    }
}

/// Returns how long to show the current frame. A caption adds reading time only on its first appearance in the run.
fn frame_ms(state: SceneState) -> f64 {
    if state.is_skipping.get() || state.phase() == Phase::Step {
        return 0.0;
    }
    let learned = state.learned.read();
    let shown = learned.run.as_ref().and_then(|run| run.frames.get(..=state.at.get())?.split_last());
    let new = shown.filter(|(frame, earlier)| earlier.iter().all(|other| other.caption != frame.caption));
    FRAME_MS + LETTER_MS * new.map_or(0, |(frame, _)| frame.caption.len()) as f64
}

/// Shows the next frame. After the last frame, asks the server to save the result. Returns false if it did neither.
fn advance(state: SceneState) -> bool {
    let (at, last) = (state.at.get(), state.last_frame());
    if at < last {
        state.at.set(if state.is_skipping.get() { last } else { at + 1 });
        return true;
    }
    let can_keep = state.status() == Some(RunStatus::Ended) && state.error.read().is_none();
    if let Some(run) = state.run_id().filter(|_| can_keep) {
        state.save_result(run);
    }
    can_keep
}
