//! The tab with the strategy's state machine and each replica's position in it, as of the event at the playhead.

use domain::event::Event;
use leptos::prelude::*;

use crate::run::components::machine::StateMachine;
use crate::run::components::view_state::view_state;
use crate::run::machine::{Positions, Trace};
use crate::ui::{memo, reactive};

/// Caches the replicas' state histories, so that only new events are read while the playhead moves forward.
#[derive(Default)]
struct TraceCache {
    schedule: String,
    events_read: usize,
    trace: Trace,
}

impl TraceCache {
    fn trace(&mut self, events: &[Event], schedule: String) -> Trace {
        if schedule != self.schedule || events.len() < self.events_read {
            *self = TraceCache { schedule, ..TraceCache::default() };
        }
        events[self.events_read..].iter().for_each(|event| self.trace.push(event, &self.schedule));
        self.events_read = events.len();
        self.trace.clone()
    }
}

#[component]
pub(super) fn Machine() -> impl IntoView {
    let state = view_state();
    let cache = StoredValue::new(TraceCache::default());
    let positions = memo(move || {
        let (seq, schedule) = (state.with(|run| run.seq as usize), state.schedule.get());
        let trace = state.with_log(|events| cache.write_value().trace(events.get(..seq).unwrap_or_default(), schedule));
        Positions::new(trace, &state.selected.get().unwrap_or_default())
    });
    view! {
        <div class="mach scroll-x" role="group" aria-label="State machine">
            {reactive(move || (!state.log_complete.get()).then(|| view! { <p class="empty">"Loading the log …"</p> }))}
            <StateMachine positions selected=state.selected />
        </div>
    }
    .into_any()
}
