//! A replica's badge: the replica's letter on a coloured, hatched background.

use leptos::prelude::*;

use super::hue;

/// A small badge for use in text and tables.
#[component]
pub(crate) fn Badge(name: String) -> impl IntoView {
    let class = format!("rep c-{}", hue(&name));
    view! { <span class=class>{name}</span> }.into_any()
}
