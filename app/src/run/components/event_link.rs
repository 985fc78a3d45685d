//! A button that shows an event's number and moves the playhead to that event.

use leptos::prelude::*;

use super::view_state::ViewState;

#[component]
pub(crate) fn EventLink(seq: u64) -> impl IntoView {
    // The context may be missing: the server also renders state machines, with their links, outside of a run view.
    let state = use_context::<ViewState>();
    let show = move |_| {
        if let Some(state) = state {
            state.seek(seq);
        }
    };
    view! {
        <button class="link num" title="Go to this event" data-seq=seq on:click=show>
            {format!("#{seq}")}
        </button>
    }
    .into_any()
}
