//! A drop-down menu of links. It is a `details` element, so it also opens without scripts.

use leptos::prelude::*;
use leptos::{ev, html};
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};

/// `children` must contain the `<summary>` and the links. The menu closes on Escape, on a link click, or on a click
/// outside.
#[component]
pub(super) fn LinkMenu(children: Children) -> impl IntoView {
    let menu = NodeRef::<html::Details>::new();
    let open_menu = move || menu.get_untracked().filter(|menu| menu.open());
    Effect::new(move |_| {
        let click = window_event_listener(ev::click, move |event| {
            let Some(menu) = open_menu() else { return };
            let target: Element = event_target(&event);
            if !menu.contains(Some(&target)) {
                menu.set_open(false);
            } else if target.local_name() == "a" {
                close_and_focus(&menu);
            }
        });
        let key = window_event_listener(ev::keydown, move |event| {
            if let Some(menu) = open_menu().filter(|_| event.key() == "Escape") {
                close_and_focus(&menu);
            }
        });
        on_cleanup(move || {
            click.remove();
            key.remove();
        });
    });
    view! { <details class="mx-menu" node_ref=menu>{children()}</details> }.into_any()
}

fn close_and_focus(menu: &Element) {
    _ = menu.remove_attribute("open");
    if let Some(summary) = menu.first_element_child() {
        _ = summary.unchecked_into::<HtmlElement>().focus();
    }
}
