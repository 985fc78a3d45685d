//! The button that copies a piece of code.

use leptos::prelude::*;

use super::icons::Icon;
use super::{client, reactive};

/// The button appears only where the browser offers its clipboard. `title` tells screen readers what it copies.
pub(crate) fn copy_button(class: &'static str, label: &'static str, title: &str, text: String) -> AnyView {
    let is_offered = RwSignal::new(false);
    Effect::new(move |_| is_offered.set(client::has_clipboard()));
    let is_copied = RwSignal::new(false);
    let copy = move |_| {
        client::copy_to_clipboard(&text);
        is_copied.set(true);
    };
    view! {
        <button type="button" class=class hidden=move || !is_offered.get() on:click=copy on:blur=move |_| is_copied.set(false)>
            <Icon name="file" />
            <span aria-live="polite">{reactive(move || if is_copied.get() { "Copied" } else { label })}</span>
            <span class="sr">{format!(": {title}")}</span>
        </button>
    }
    .into_any()
}
