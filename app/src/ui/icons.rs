//! Renders icons by name. Every page includes the SVG symbols through `ui::frame`.

use leptos::prelude::*;

#[component]
pub(crate) fn Icon(
    /// The id of the icon's SVG `<symbol>`, without the prefix `i-`.
    name: &'static str,
    #[prop(optional)] small: bool,
) -> impl IntoView {
    let class = if small { "ic ic-s" } else { "ic" };
    view! {
        <svg class=class aria-hidden="true">
            <use href=format!("#i-{name}") />
        </svg>
    }
    .into_any()
}
