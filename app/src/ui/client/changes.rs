//! Event streams on which the server announces that the data of a page has changed.

use std::time::Duration;

use leptos::prelude::*;
use wasm_bindgen::prelude::*;

/// Change notifications within this interval are batched into one refresh.
const DEBOUNCE: Duration = Duration::from_millis(200);

struct Subscription {
    source: web_sys::EventSource,
    _handler: Closure<dyn FnMut()>,
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.source.close();
    }
}

/// Calls `refresh` after each `changed` event at `path`, and whenever the stream connects. Browsers allow only six
/// connections to a host, so the stream is open only while `is_needed` is true and the tab is visible.
pub(crate) fn on_change(path: &'static str, is_needed: Memo<bool>, refresh: impl Fn() + Copy + 'static) {
    let is_visible = RwSignal::new(true);
    Effect::new(move |_| {
        is_visible.set(!document().hidden());
        let listener = window_event_listener_untyped("visibilitychange", move |_| is_visible.set(!document().hidden()));
        on_cleanup(move || listener.remove());
    });
    let is_scheduled = StoredValue::new(false);
    let schedule = move || {
        if !is_scheduled.get_value() {
            is_scheduled.set_value(true);
            let run = move || {
                is_scheduled.set_value(false);
                refresh();
            };
            set_timeout(run, DEBOUNCE);
        }
    };
    // The effect owns the subscription, so each rerun closes the previous stream.
    Effect::new(move |_: Option<Option<Subscription>>| {
        if !is_needed.get() || !is_visible.get() {
            return None;
        }
        let source = web_sys::EventSource::new(path).ok()?;
        let handler = Closure::<dyn FnMut()>::new(schedule);
        for event in ["open", "changed"] {
            _ = source.add_event_listener_with_callback(event, handler.as_ref().unchecked_ref());
        }
        Some(Subscription { source, _handler: handler })
    });
}
