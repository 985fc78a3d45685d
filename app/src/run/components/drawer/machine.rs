//! The tab with the strategy's state machine and each replica's position in it, as of the event at the playhead.

use leptos::prelude::*;

use crate::run::components::machine::{StateMachine, positions};
use crate::run::components::view_state::view_state;
use crate::ui::reactive;

#[component]
pub(super) fn Machine() -> impl IntoView {
    let state = view_state();
    let positions = positions(state);
    view! {
        <div class="mach scroll-x" role="group" aria-label="State machine">
            {reactive(move || (!state.is_log_complete.get()).then(|| view! { <p class="empty">"Loading the log …"</p> }))}
            <StateMachine positions selected=state.selected_replica />
        </div>
    }
    .into_any()
}
