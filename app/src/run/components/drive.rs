//! The animation loop of a run's page. Each frame applies newly streamed events and advances the timeline's time. Event
//! times come from the server's monotonic clock. The page estimates the offset between that clock and its own, using
//! the events that arrived with the least delay.

use std::rc::Rc;

use domain::action::Action;
use domain::event::{Event, Kind};
use leptos::prelude::*;

use super::drawer::Tab;
use super::stream::Listener;
use super::view_state::{Playhead, ViewState};
use crate::ui::client::{performance_ms, prefers_reduced_motion};
use crate::ui::memo;

/// Minimum time between two updates of the timeline's texts and numbers.
const TEXT_INTERVAL_MS: f64 = 100.0;
/// Minimum time between two updates if the reader prefers reduced motion.
const REDUCED_MOTION_INTERVAL_MS: f64 = 500.0;
/// Minimum time between two films of a run on timers.
const FILM_INTERVAL_MS: f64 = 200.0;
/// Minimum time between two batches of events, for each replica.
const BATCH_MS_PER_REPLICA: f64 = 5.0;
/// How long the film waits for the end of a move of several replicas, so that their markers set out together.
const ROUND_LIMIT_MS: f64 = 1200.0;
/// Playback fast-forwards through idle periods that are longer than this.
const MAX_IDLE_MS: f64 = 500.0;

/// Times in milliseconds are on the page's clock.
struct FrameLoop {
    state: ViewState,
    listener: StoredValue<Option<Listener>, LocalStorage>,
    /// The server's clock minus the browser's clock.
    offset_us: f64,
    frame_ms: f64,
    batch_ms: f64,
    film_ms: f64,
    /// When the film last had all events.
    current_ms: f64,
    text_ms: f64,
}

/// Listens to the run that the page shows, and starts the animation loop. Call this in the browser only.
pub(super) fn drive(state: ViewState) {
    let listener = StoredValue::new_local(None::<Listener>);
    // Starting again ends the run, and the browser would try to reconnect to it.
    let live_run = memo(move || (state.is_live() && !state.is_starting()).then(|| state.id.get()));
    Effect::new(move |_| {
        let new = live_run.get().map(|id| Listener::new(id, state.stream, Rc::new(move || state.last_seq())));
        if let Some(old) = std::mem::replace(&mut *listener.write_value(), new) {
            old.close();
        }
    });
    let visibility = window_event_listener_untyped("visibilitychange", move |_| {
        listener.read_value().iter().for_each(Listener::open_or_close);
    });
    on_cleanup(move || visibility.remove());
    let frame_ms = performance_ms();
    let offset_us = state.last_us() as f64 - frame_ms * 1000.0;
    FrameLoop { state, listener, offset_us, frame_ms, batch_ms: 0.0, film_ms: 0.0, current_ms: 0.0, text_ms: 0.0 }
        .run();
}

fn is_within_round(log: &[Event]) -> bool {
    let latest = log
        .iter()
        .rfind(|event| matches!(event.kind, Kind::StepBegan { step: 1.., .. } | Kind::StepEnded { step: 1.., .. }));
    latest.is_some_and(|event| matches!(event.kind, Kind::StepBegan { action: Action::StepEach { .. }, .. }))
}

impl FrameLoop {
    fn run(mut self) {
        request_animation_frame(move || {
            let now = performance_ms();
            untrack(|| {
                self.receive(now);
                self.move_timeline(now);
            });
            self.frame_ms = now;
            self.run();
        });
    }

    fn receive(&mut self, now: f64) {
        let state = self.state;
        if state.is_replacing_log() || !state.log_complete.get() {
            return;
        }
        if now - self.batch_ms >= BATCH_MS_PER_REPLICA * state.peek(|run| run.replicas.len()) as f64 {
            let events = self.listener.read_value().as_ref().map(Listener::take).unwrap_or_default();
            if let Some(latest) = events.iter().map(|event| event.at_us).max() {
                self.offset_us = self.offset_us.max(latest as f64 - now * 1000.0);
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
            true => now - self.current_ms >= ROUND_LIMIT_MS || !state.with_log(is_within_round),
            false => now - self.film_ms >= FILM_INTERVAL_MS,
        };
        if is_due {
            self.film_ms = now;
            state.roll();
        }
    }

    fn move_timeline(&mut self, now: f64) {
        let state = self.state;
        let at_us = match state.head.get() {
            Playhead::At(_) if state.playing.get() => self.advance_playback((now - self.frame_ms).min(250.0)),
            Playhead::At(_) => None,
            Playhead::End if state.tab.get() != Some(Tab::Timeline) => None,
            Playhead::End if state.is_by_hand.get() || !state.is_live() => Some(state.last_us()),
            Playhead::End => Some(((now * 1000.0 + self.offset_us) as u64).max(state.last_us())),
        };
        let Some(at_us) = at_us.filter(|at_us| *at_us != state.now.get()) else { return };
        let is_calm = prefers_reduced_motion();
        let is_due = now - self.text_ms >= if is_calm { REDUCED_MOTION_INTERVAL_MS } else { TEXT_INTERVAL_MS };
        if is_due {
            self.text_ms = now;
            state.now.set(at_us);
        }
        if is_due || !is_calm {
            state.frame_now.set(at_us);
        }
    }

    /// Advance the playhead, fast-forwarding through idle periods. Returns the new time, or `None` at the end of the
    /// run.
    fn advance_playback(&self, passed: f64) -> Option<u64> {
        let at = self.state.frame_now.get_untracked();
        let mut by = passed * 1000.0 * self.state.speed.get_untracked();
        if let Some(next) = self.state.next_us() {
            let quiet = next.saturating_sub(at) as f64;
            if quiet > MAX_IDLE_MS * 1000.0 {
                by = by.max(quiet * passed / MAX_IDLE_MS);
            }
        }
        let to = at + by as u64;
        self.state.advance(to).then_some(to)
    }
}
