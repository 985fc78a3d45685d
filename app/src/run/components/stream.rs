//! The event stream of a live run. It is closed while the tab is hidden, to save work. A reopened stream continues
//! after the last applied event.
//!
//! Browsers allow only a few connections per server. If many tabs are open, the server closes some streams so that
//! other requests get through. The browser then tries to reconnect every second.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use domain::event::Event;
use domain::packed::unpack_text;
use leptos::prelude::*;
use wasm_bindgen::prelude::*;

use crate::ui::client::performance_ms;

/// After this time without an answer from the server, the stream counts as lost.
const LOST_AFTER_MS: u64 = 3000;

/// The state of a live run's event stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StreamStatus {
    /// The stream is connected.
    Open,
    /// The stream is disconnected, and the browser tries to reconnect.
    Lost,
    /// The run is over, so there is no stream.
    None,
}

/// An open stream and its event handlers.
struct OpenStream {
    source: web_sys::EventSource,
    _on_events: Closure<dyn FnMut(web_sys::MessageEvent)>,
    _on_open: Closure<dyn FnMut(web_sys::Event)>,
    _on_error: Closure<dyn FnMut(web_sys::Event)>,
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        self.source.close();
    }
}

/// Buffers a run's streamed events until the animation loop consumes them.
#[derive(Clone)]
pub(crate) struct StreamListener {
    run: String,
    status: RwSignal<StreamStatus>,
    /// Returns the sequence number of the last applied event.
    last_seq: Rc<dyn Fn() -> u64>,
    connection: Rc<RefCell<Option<OpenStream>>>,
    inbox: Rc<RefCell<Vec<Event>>>,
    /// When the server last answered, on the page's clock.
    last_response_ms: Rc<Cell<f64>>,
}

impl StreamListener {
    /// Opens a run's event stream. The connection status is written to the `status` signal.
    pub(crate) fn new(run: String, status: RwSignal<StreamStatus>, last_seq: Rc<dyn Fn() -> u64>) -> StreamListener {
        let (connection, inbox, last_response_ms) = (Rc::default(), Rc::default(), Rc::default());
        let listener = StreamListener { run, status, last_seq, connection, inbox, last_response_ms };
        listener.open();
        listener
    }

    /// Take the events that arrived since the last call.
    pub(crate) fn take(&self) -> Vec<Event> {
        std::mem::take(&mut *self.inbox.borrow_mut())
    }

    /// Close the stream when the tab is hidden, and reopen it when the tab becomes visible.
    pub(crate) fn match_tab_visibility(&self) {
        if document().hidden() {
            self.close();
        } else if self.connection.borrow().is_none() && self.status.get_untracked() != StreamStatus::None {
            self.open();
        }
    }

    pub(crate) fn close(&self) {
        self.connection.borrow_mut().take();
    }

    /// Called some time after a connection error. Report the stream as lost if the browser has not reconnected. Open a
    /// new stream if the browser gave up, which it does when the server answers with an error.
    fn recover(&self) {
        let ready_state = self.connection.borrow().as_ref().map(|open| open.source.ready_state());
        if ready_state.is_none() || self.status.get_untracked() == StreamStatus::None {
            return;
        }
        if performance_ms() - self.last_response_ms.get() >= LOST_AFTER_MS as f64 {
            self.status.set(StreamStatus::Lost);
        }
        if ready_state == Some(web_sys::EventSource::CLOSED) {
            self.close();
            self.match_tab_visibility();
        }
    }

    fn open(&self) {
        let (id, after) = (&self.run, (self.last_seq)());
        let Ok(source) = web_sys::EventSource::new(&format!("/api/runs/{id}/events?after={after}&packed=true")) else {
            return;
        };
        let (status, inbox, last_response_ms) = (self.status, self.inbox.clone(), self.last_response_ms.clone());
        let on_events = Closure::<dyn FnMut(_)>::new(move |message: web_sys::MessageEvent| {
            let text = message.data().as_string().unwrap_or_default();
            match unpack_text::<Vec<Event>>(&text) {
                Ok(events) => inbox.borrow_mut().extend(events),
                Err(error) => leptos::logging::error!("cannot decode events: {error}"),
            }
        });
        let on_open = Closure::<dyn FnMut(_)>::new(move |_: web_sys::Event| {
            last_response_ms.set(performance_ms());
            if status.get_untracked() == StreamStatus::Lost {
                status.set(StreamStatus::Open);
            }
        });
        let listener = self.clone();
        let on_error = Closure::<dyn FnMut(_)>::new(move |_: web_sys::Event| {
            let listener = listener.clone();
            set_timeout(move || listener.recover(), std::time::Duration::from_millis(LOST_AFTER_MS));
        });
        // Ignore the result: adding a listener to a new `EventSource` cannot fail.
        _ = source.add_event_listener_with_callback("events", on_events.as_ref().unchecked_ref());
        source.set_onopen(Some(on_open.as_ref().unchecked_ref()));
        source.set_onerror(Some(on_error.as_ref().unchecked_ref()));
        let open = OpenStream { source, _on_events: on_events, _on_open: on_open, _on_error: on_error };
        *self.connection.borrow_mut() = Some(open);
    }
}
