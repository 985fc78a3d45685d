//! The animation loop of the run view. Each frame applies newly streamed events and advances the displayed time. Event
//! times come from the server's monotonic clock. The page estimates the offset between that clock and its own, using
//! the events that arrived with the least delay.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use leptos::prelude::*;
use wasm_bindgen::prelude::*;

use super::stream::Listener;
use super::view_state::{Playhead, Stream, ViewState};
use crate::ui::client::{performance_ms, prefers_reduced_motion};

/// Minimum time between two updates of the displayed texts and numbers.
const TEXT_INTERVAL_MS: f64 = 100.0;
/// Minimum time between two updates if the reader prefers reduced motion.
const REDUCED_MOTION_INTERVAL_MS: f64 = 500.0;
/// Playback fast-forwards through idle periods that are longer than this.
const MAX_IDLE_MS: f64 = 500.0;

/// The animation frame callback. It lives in a shared cell so that it can reschedule itself.
type Tick = Rc<RefCell<Option<Closure<dyn FnMut()>>>>;

struct FrameLoop {
    state: ViewState,
    listener: Option<Listener>,
    /// The offset between the server's clock and the browser's clock (server minus browser), in microseconds.
    offset: Cell<f64>,
    last_frame: Cell<f64>,
    last_slide: Cell<f64>,
    gone: Cell<bool>,
}

/// Start the animation loop of a run view. The loop ends when the view is removed from the page.
pub(crate) fn drive(state: ViewState) {
    let now = performance_ms();
    let live = state.stream.get_untracked() != Stream::None;
    let frame_loop = Rc::new(FrameLoop {
        state,
        listener: live.then(|| Listener::new(state.id.get_value(), state.stream, Rc::new(move || state.last_seq()))),
        offset: Cell::new(state.last_us() as f64 - now * 1000.0),
        last_frame: Cell::new(now),
        last_slide: Cell::new(0.0),
        gone: Cell::new(false),
    });

    let for_visibility = frame_loop.clone();
    let visibility = Closure::<dyn FnMut()>::new(move || {
        if let Some(listener) = &for_visibility.listener {
            listener.open_or_close();
        }
    });
    _ = document().add_event_listener_with_callback("visibilitychange", visibility.as_ref().unchecked_ref());
    visibility.forget();

    let tick = Tick::default();
    let next = tick.clone();
    *tick.borrow_mut() = Some(Closure::new(move || {
        frame_loop.frame();
        if frame_loop.gone.get() {
            // Stop requesting frames. The loop's memory is freed with the page.
            return;
        }
        request_frame(&next);
    }));
    request_frame(&tick);
}

fn request_frame(tick: &Tick) {
    if let Some(tick) = tick.borrow().as_ref() {
        _ = window().request_animation_frame(tick.as_ref().unchecked_ref());
    }
}

impl FrameLoop {
    fn frame(&self) {
        // If the signal has been disposed of, the run view was removed from the page, so stop the loop.
        if self.state.head.try_get_untracked().is_none() {
            self.gone.set(true);
            if let Some(listener) = &self.listener {
                listener.close();
            }
            return;
        }
        let now = performance_ms();
        let passed = (now - self.last_frame.replace(now)).min(250.0);
        if let Some(listener) = &self.listener {
            let events = listener.take();
            if let Some(latest) = events.iter().map(|event| event.at_us).max() {
                self.offset.set(self.offset.get().max(latest as f64 - now * 1000.0));
            }
            self.state.extend(events);
            if self.state.stream.get_untracked() == Stream::None {
                listener.close();
            }
        }
        let at_us = match self.state.head.get_untracked() {
            Playhead::End if self.state.stream.get_untracked() != Stream::None => Some(self.follow_present(now)),
            Playhead::At(_) if self.state.playing.get_untracked() => self.advance_playback(passed),
            Playhead::End | Playhead::At(_) => None,
        };
        // When playback is stopped, only new events trigger a redraw.
        let due_ms = match at_us {
            Some(_) if prefers_reduced_motion() => REDUCED_MOTION_INTERVAL_MS,
            Some(_) => TEXT_INTERVAL_MS,
            None => f64::INFINITY,
        };
        self.state.draw_next(at_us.unwrap_or_default(), now, due_ms);
    }

    /// Advance the displayed time to the live run's current time, and return the new value.
    fn follow_present(&self, now: f64) -> u64 {
        let at_us = ((now * 1000.0 + self.offset.get()) as u64).max(self.state.last_us());
        if !prefers_reduced_motion() || now - self.last_slide.get() >= REDUCED_MOTION_INTERVAL_MS {
            self.last_slide.set(now);
            self.state.frame_now.set(at_us);
        }
        at_us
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
