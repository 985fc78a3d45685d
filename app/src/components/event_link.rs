//! The number of an event, as a button that moves the playhead there.

use leptos::prelude::*;

use super::view_state::ViewState;

#[component]
pub(crate) fn EventLink(seq: u64) -> impl IntoView {
    // There is no state when the server renders the state machine without a stage.
    let state = use_context::<ViewState>();
    let show = move |_| {
        if let Some(state) = state {
            state.show_event(seq);
        }
    };
    view! {
        <button class="link num" title="Go to this event" data-seq=seq on:click=show>
            {format!("#{seq}")}
        </button>
    }
    .into_any()
}
