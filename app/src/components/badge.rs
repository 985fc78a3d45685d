//! A replica's badge: its letter on its colour and hatch.

use leptos::prelude::*;

use crate::stage::view::hue;

/// A badge in the size for text and tables.
#[component]
pub(crate) fn Badge(name: String) -> impl IntoView {
    let class = format!("rep {} rep-s", hue(&name));
    view! { <span class=class>{name}</span> }.into_any()
}
