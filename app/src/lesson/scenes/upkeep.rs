//! Keeps a step's page in touch with the server: asks for new frames, and reports a run that the learner has seen.

use std::cell::Cell;
use std::time::Duration;

use leptos::prelude::*;

use super::state::SceneState;
use crate::theatre::screening::RunStatus;
use crate::ui::client::performance_ms;

const TICK: Duration = Duration::from_millis(100);
/// The polling interval while the replicas wait for the learner. Polling keeps the server from closing the run as idle.
const IDLE_POLL_MS: f64 = 2000.0;

/// Starts the timer, which runs until the page is closed.
pub(super) fn start(state: SceneState) {
    let polled_ms = Cell::new(performance_ms());
    let tick = move || {
        let now = performance_ms();
        if poll_ms(state).is_some_and(|interval| now - polled_ms.get() >= interval) {
            polled_ms.set(now);
            state.refresh();
        }
        let is_seen = state.status() == Some(RunStatus::Ended) && state.player.has_reached_end();
        if let Some(run) = state.run_id().filter(|_| is_seen && !state.is_kept() && state.error.read().is_none()) {
            state.save_result(run);
        }
    };
    set_interval(move || untrack(&tick), TICK);
}

/// Returns the polling interval, or `None` if nothing can change until the learner acts.
fn poll_ms(state: SceneState) -> Option<f64> {
    match state.status() {
        _ if state.is_offline.get() => Some(IDLE_POLL_MS),
        Some(RunStatus::Waiting { .. } | RunStatus::Stopped) if state.is_by_hand() => Some(IDLE_POLL_MS),
        status => status?.poll_ms(),
    }
}
