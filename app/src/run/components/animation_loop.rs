//! The animation loop of a run's page. Each frame applies the newly streamed events, and brings the film up to date.

use std::rc::Rc;

use domain::action::Action;
use domain::event::{Event, Kind};
use leptos::prelude::*;

use super::stream::StreamListener;
use super::view_state::ViewState;
use crate::ui::client::performance_ms;
use crate::ui::memo;

/// Minimum time between two films of a run on timers.
const FILM_INTERVAL_MS: f64 = 200.0;
/// Minimum time between two batches of events, for each replica.
const BATCH_MS_PER_REPLICA: f64 = 5.0;
/// How long the film waits for the end of a move of several replicas, so that their markers set out together.
const STEP_ALL_TIMEOUT_MS: f64 = 1200.0;

/// Times in milliseconds are on the page's clock.
struct FrameLoop {
    state: ViewState,
    listener: StoredValue<Option<StreamListener>, LocalStorage>,
    last_batch_ms: f64,
    last_film_update_ms: f64,
    /// When the film last had all events.
    film_up_to_date_ms: f64,
}

/// Listens to the run that the page shows, and starts the animation loop. Call this in the browser only.
pub(super) fn start(state: ViewState) {
    let listener = StoredValue::new_local(None::<StreamListener>);
    // Starting again ends the run, and the browser would try to reconnect to it.
    let live_run = memo(move || (state.is_live() && !state.is_starting()).then(|| state.id.get()));
    Effect::new(move |_| {
        let new_listener =
            live_run.get().map(|id| StreamListener::new(id, state.stream, Rc::new(move || state.last_seq())));
        if let Some(old_listener) = std::mem::replace(&mut *listener.write_value(), new_listener) {
            old_listener.close();
        }
    });
    let visibility = window_event_listener_untyped("visibilitychange", move |_| {
        listener.read_value().iter().for_each(StreamListener::match_tab_visibility);
    });
    on_cleanup(move || visibility.remove());
    FrameLoop { state, listener, last_batch_ms: 0.0, last_film_update_ms: 0.0, film_up_to_date_ms: 0.0 }.run();
}

fn is_step_all_in_progress(log: &[Event]) -> bool {
    let latest_step_event = log
        .iter()
        .rfind(|event| matches!(event.kind, Kind::StepBegan { step: 1.., .. } | Kind::StepEnded { step: 1.., .. }));
    latest_step_event.is_some_and(|event| matches!(event.kind, Kind::StepBegan { action: Action::StepEach { .. }, .. }))
}

impl FrameLoop {
    fn run(mut self) {
        request_animation_frame(move || {
            untrack(|| self.apply_streamed_events(performance_ms()));
            self.run();
        });
    }

    fn apply_streamed_events(&mut self, now_ms: f64) {
        let state = self.state;
        if state.is_replacing_log() || !state.is_log_complete.get() {
            return;
        }
        if now_ms - self.last_batch_ms
            >= BATCH_MS_PER_REPLICA * state.with_live_untracked(|run| run.replicas.len()) as f64
        {
            let events = self.listener.read_value().as_ref().map(StreamListener::take).unwrap_or_default();
            if !events.is_empty() {
                self.last_batch_ms = now_ms;
                state.extend(events);
                // On timers, the film gets an animation frame of its own.
                if !state.is_by_hand.get() && now_ms - self.last_film_update_ms < 2.0 * FILM_INTERVAL_MS {
                    return;
                }
            }
        }
        if !state.is_film_outdated() {
            self.film_up_to_date_ms = now_ms;
            return;
        }
        let is_due = match state.is_by_hand.get() {
            true => now_ms - self.film_up_to_date_ms >= STEP_ALL_TIMEOUT_MS || !state.with_log(is_step_all_in_progress),
            false => now_ms - self.last_film_update_ms >= FILM_INTERVAL_MS,
        };
        if is_due {
            self.last_film_update_ms = now_ms;
            state.advance_film();
        }
    }
}
