//! A button that shows an event's number and moves the playhead to that event.

use leptos::prelude::*;

use super::view_state::view_state;

#[component]
pub(crate) fn EventLink(seq: u64) -> impl IntoView {
    let state = view_state();
    view! {
        <button class="link num" title="Go to this event" data-seq=seq on:click=move |_| state.seek(seq)>
            {format!("#{seq}")}
        </button>
    }
    .into_any()
}
