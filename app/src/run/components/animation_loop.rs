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
const STEP_ALL_LIMIT_MS: f64 = 1200.0;

/// Times in milliseconds are on the page's clock.
struct FrameLoop {
    state: ViewState,
    listener: StoredValue<Option<StreamListener>, LocalStorage>,
    batch_ms: f64,
    film_ms: f64,
    /// When the film last had all events.
    current_ms: f64,
}

/// Listens to the run that the page shows, and starts the animation loop. Call this in the browser only.
pub(super) fn start(state: ViewState) {
    let listener = StoredValue::new_local(None::<StreamListener>);
    // Starting again ends the run, and the browser would try to reconnect to it.
    let live_run = memo(move || (state.is_live() && !state.is_starting()).then(|| state.id.get()));
    Effect::new(move |_| {
        let new = live_run.get().map(|id| StreamListener::new(id, state.stream, Rc::new(move || state.last_seq())));
        if let Some(old) = std::mem::replace(&mut *listener.write_value(), new) {
            old.close();
        }
    });
    let visibility = window_event_listener_untyped("visibilitychange", move |_| {
        listener.read_value().iter().for_each(StreamListener::open_or_close);
    });
    on_cleanup(move || visibility.remove());
    FrameLoop { state, listener, batch_ms: 0.0, film_ms: 0.0, current_ms: 0.0 }.run();
}

fn is_within_step_all(log: &[Event]) -> bool {
    let latest = log
        .iter()
        .rfind(|event| matches!(event.kind, Kind::StepBegan { step: 1.., .. } | Kind::StepEnded { step: 1.., .. }));
    latest.is_some_and(|event| matches!(event.kind, Kind::StepBegan { action: Action::StepEach { .. }, .. }))
}

impl FrameLoop {
    fn run(mut self) {
        request_animation_frame(move || {
            untrack(|| self.receive(performance_ms()));
            self.run();
        });
    }

    fn receive(&mut self, now: f64) {
        let state = self.state;
        if state.is_replacing_log() || !state.log_complete.get() {
            return;
        }
        if now - self.batch_ms >= BATCH_MS_PER_REPLICA * state.peek(|run| run.replicas.len()) as f64 {
            let events = self.listener.read_value().as_ref().map(StreamListener::take).unwrap_or_default();
            if !events.is_empty() {
                self.batch_ms = now;
                state.extend(events);
                // On timers, the film gets an animation frame of its own.
                if !state.is_by_hand.get() && now - self.film_ms < 2.0 * FILM_INTERVAL_MS {
                    return;
                }
            }
        }
        if !state.is_film_outdated() {
            self.current_ms = now;
            return;
        }
        let is_due = match state.is_by_hand.get() {
            true => now - self.current_ms >= STEP_ALL_LIMIT_MS || !state.with_log(is_within_step_all),
            false => now - self.film_ms >= FILM_INTERVAL_MS,
        };
        if is_due {
            self.film_ms = now;
            state.advance_film();
        }
    }
}
