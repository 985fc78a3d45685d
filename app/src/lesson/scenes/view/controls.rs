//! Small building blocks that all parts of a step's page use.

use leptos::prelude::*;
use wasm_bindgen::JsCast;

use crate::lesson::scenes::data::{Choice, Hints, RadioGroup};
use crate::lesson::scenes::state::SceneState;

pub(super) const MAIN_BUTTON: &str = "btn btn-main";
/// The button that leads on. It always stands at the bottom right.
pub(super) const NEXT_BUTTON: &str = "btn btn-main btn-next";
pub(super) const QUIET_BUTTON: &str = "btn btn-quiet";

/// Wraps a row of buttons in a form that posts to the lesson step's URL.
pub(super) fn actions(state: SceneState, buttons: Vec<AnyView>) -> AnyView {
    view! { <form class="acts" method="post" action=state.address()>{buttons}</form> }.into_any()
}

/// A button that submits its form with the field `name=value`.
pub(super) fn submit(class: &'static str, name: &'static str, value: &str, text: &str) -> AnyView {
    view! { <button class=class name=name value=value.to_owned()>{text.to_owned()}</button> }.into_any()
}

/// A button that acts in the browser only. It is hidden if scripts are disabled.
pub(super) fn button(class: &'static str, text: &'static str, on_click: impl Fn() + Send + 'static) -> AnyView {
    view! { <button type="button" class=format!("{class} with-scripts") on:click=move |_| on_click()>{text}</button> }
        .into_any()
}

/// A small label, and the one thing to read now. Both are HTML from the lesson text.
pub(super) fn heading(label: &str, title: &str) -> AnyView {
    view! {
        <div class="dock-head">
            <p class="dock-k" inner_html=label.to_owned()></p>
            <h2 id="dock-h" inner_html=title.to_owned()></h2>
        </div>
    }
    .into_any()
}

/// What follows the dock's heading.
pub(super) fn body(content: impl IntoView) -> AnyView {
    view! { <div class="dock-body">{content}</div> }.into_any()
}

pub(crate) fn radios(legend: &str, group: &RadioGroup) -> AnyView {
    let choices = group.choices.iter().cloned().map(|Choice { value, html, note, .. }| {
        view! {
            <label class="opt">
                <input type="radio" name=group.field.clone() checked=value == group.chosen value=value />
                <span><b inner_html=html></b><small inner_html=note></small></span>
            </label>
        }
        .into_any()
    });
    view! { <fieldset class="radios"><legend>{legend.to_owned()}</legend><div>{choices.collect_view()}</div></fieldset> }
        .into_any()
}

/// Handles a form's `change` event by submitting the form.
pub(crate) fn submit_on_change(event: web_sys::Event) {
    let input = event.target().and_then(|target| target.dyn_into::<web_sys::HtmlInputElement>().ok());
    _ = input.and_then(|input| input.form()).map(|form| form.request_submit());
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

/// Renders the three hints, with the first visible and the others collapsed.
pub(super) fn open_hints(hints: &Hints) -> AnyView {
    let [nudge, pointer, moves] = &hints.texts;
    view! {
        <p class="reply" inner_html=nudge.clone()></p>
        <div class="hint-row">{hint("A clearer hint", pointer)} {hint("The solution", moves)}</div>
    }
    .into_any()
}

/// The story that leads into the selected scene.
pub(super) fn intro(state: SceneState) -> AnyView {
    view! { <div id="lede" class="lede" inner_html=state.scene(|scene| scene.html.clone())></div> }.into_any()
}

/// After the next render, scrolls just far enough to make the element visible.
pub(super) fn reveal(element: web_sys::Element) {
    let options = web_sys::ScrollIntoViewOptions::new();
    options.set_block(web_sys::ScrollLogicalPosition::Nearest);
    request_animation_frame(move || element.scroll_into_view_with_scroll_into_view_options(&options));
}
