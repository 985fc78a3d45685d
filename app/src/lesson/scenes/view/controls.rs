//! Small building blocks that all parts of a step's page use.

use std::hash::Hash;

use leptos::prelude::*;

use super::scene_state;
use crate::lesson::scenes::state::SceneState;

pub(super) const MAIN: &str = "btn btn-main";
pub(super) const QUIET: &str = "btn btn-quiet";

/// Rebuilds the view only when `key` changes. This keeps the focus and the selected answers when data is refetched, but
/// resets them for a new question.
pub(super) fn rebuilt<K>(
    key: impl Fn() -> K + Send + Sync + 'static,
    build: impl Fn(SceneState) -> AnyView + Clone + Send + 'static,
) -> AnyView
where
    K: Clone + Eq + Hash + Send + Sync + 'static,
{
    let (state, key) = (scene_state(), Memo::new(move |_| key()));
    view! { <For each=move || [key.get()] key=K::clone children=move |_| untrack(|| build(state)) /> }.into_any()
}

/// Wraps a row of buttons in a form that posts to the lesson step's URL.
pub(super) fn actions(state: SceneState, buttons: Vec<AnyView>) -> AnyView {
    view! { <form class="acts" method="post" action=state.address()>{buttons}</form> }.into_any()
}

/// A button that submits its form with the field `name=value`.
pub(super) fn submit(class: &'static str, name: &'static str, value: &str, text: &str) -> AnyView {
    view! { <button class=class name=name value=value.to_owned()>{text.to_owned()}</button> }.into_any()
}

/// A button that acts in the browser only. It is hidden if scripts are disabled.
pub(super) fn button(class: &'static str, text: &'static str, press: impl Fn() + Send + 'static) -> AnyView {
    view! { <button type="button" class=format!("{class} with-scripts") on:click=move |_| press()>{text}</button> }
        .into_any()
}

/// Renders a title below a small label for the scene's phase, such as "Your turn".
pub(super) fn heading(moment: &str, title: &str) -> AnyView {
    view! {
        <p class="dock-k">{moment.to_owned()}</p>
        <h2>{title.to_owned()}</h2>
    }
    .into_any()
}

/// Renders trusted HTML from the lesson text, without escaping.
pub(super) fn prose(html: &str) -> AnyView {
    view! { <div class="prose" inner_html=html.to_owned()></div> }.into_any()
}

/// A hint that opens when its label is pressed.
pub(super) fn hint(label: &'static str, html: &str) -> AnyView {
    view! {
        <details class="hint" name="hint">
            <summary>{label}</summary>
            <p inner_html=html.to_owned()></p>
        </details>
    }
    .into_any()
}

/// After the next render, scrolls just far enough to make the element visible.
pub(super) fn reveal(element: web_sys::Element) {
    let options = web_sys::ScrollIntoViewOptions::new();
    options.set_block(web_sys::ScrollLogicalPosition::Nearest);
    request_animation_frame(move || element.scroll_into_view_with_scroll_into_view_options(&options));
}
