//! The network map: replicas, stores, their connections, and the messages in flight. It consists of layers of markup,
//! and each layer is redrawn only when it changes. One listener handles all clicks and keys, and opens the context
//! menu.

use leptos::ev::{KeyboardEvent, MouseEvent};
use leptos::prelude::*;
use leptos::{html, svg};
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};

use super::menu::OpenMenu;
use super::view_state::{Part, Playhead, ViewState, view_state_of};
use crate::run::state::menu::Target;
use crate::run::state::view::topology::geometry::Geometry;
use crate::run::state::view::topology::{MapView, boxes, links, packets, targets};
use crate::ui::client;

/// Width of the map in pixels until the browser has measured it. Typical for a desktop screen.
const DEFAULT_WIDTH: i32 = 1040;

/// Minimum time between two redraws of the messages on the network map, in microseconds. Redrawing them in every
/// animation frame would slow down the timeline.
const MESSAGES_STEP_US: u64 = 40_000;

#[component]
pub(crate) fn Map() -> impl IntoView {
    let state = view_state_of(Part::Map);
    let width = RwSignal::new(0.0);
    let frame = NodeRef::<html::Div>::new();
    let layer = NodeRef::<svg::G>::new();
    Effect::new(move |_| {
        if let Some(frame) = frame.get() {
            client::track_width(&frame, width);
        }
    });
    let geometry = Memo::new(move |_| {
        let width = width.get() as i32;
        state.with(|stage| Geometry::new(stage, if width > 0 { width } else { DEFAULT_WIDTH }))
    });
    let draw = move |what: fn(&MapView<'_>) -> String| {
        if width.get() < 1.0 {
            return String::new();
        }
        let (schedule, now_us) = (state.schedule.get(), state.now.get());
        let still = is_still(state);
        let geometry = geometry.read();
        state.with(|stage| what(&MapView { stage, geometry: &geometry, schedule: &schedule, now_us, still }))
    };
    let lines = Memo::new(move |_| draw(links::lines));
    let boxes = Memo::new(move |_| draw(boxes::svg));
    let labels = Memo::new(move |_| draw(links::labels));
    let names = Memo::new(move |_| draw(targets::svg));
    let step = Memo::new(move |_| state.frame_now.get() / MESSAGES_STEP_US);
    let messages = Memo::new(move |_| {
        let now_us = step.get() * MESSAGES_STEP_US;
        if width.get() < 1.0 {
            return String::new();
        }
        let (geometry, schedule) = (geometry.read(), state.schedule.read());
        let still = is_still(state);
        state.with(|stage| packets::svg(&MapView { stage, geometry: &geometry, schedule: &schedule, now_us, still }))
    });
    Effect::new(move |_| {
        let names = names.get();
        if let Some(layer) = layer.get() {
            replace_targets(&layer, &names);
        }
    });
    view! {
        <div class="wires" node_ref=frame>
            <svg class=move || map_class(&geometry.read()) width="100%" height=move || geometry.read().height role="group" aria-label="Links and stores">
                <g aria-hidden="true" inner_html=move || lines.get()></g>
                <g aria-hidden="true" inner_html=move || boxes.get()></g>
                <g aria-hidden="true" inner_html=move || labels.get()></g>
                <g node_ref=layer></g>
            </svg>
            <svg
                class=move || format!("{} travel", map_class(&geometry.read()))
                width="100%"
                height=move || geometry.read().height
                aria-hidden="true"
                inner_html=move || messages.get()
            ></svg>
        </div>
    }
    .into_any()
}

fn map_class(geometry: &Geometry) -> &'static str {
    match (geometry.small, geometry.replicas.len()) {
        (true, _) => "map small",
        (_, 0..=3) => "map",
        _ => "map dense",
    }
}

/// Whether to draw without animation, because playback is stopped or the reader prefers reduced motion.
fn is_still(state: ViewState) -> bool {
    matches!(state.head.get(), Playhead::At(_)) && !state.playing.get() || client::prefers_reduced_motion()
}

/// Replace the map's clickable elements, and restore the keyboard focus afterwards.
fn replace_targets(layer: &Element, names: &str) {
    let focused = document().active_element().filter(|active| layer.contains(Some(active)));
    let focused = focused.and_then(|active| active.get_attribute("data-to"));
    layer.set_inner_html(names);
    if let Some(to) = focused {
        focus(&format!(".map [data-to='{to}']"));
    }
}

/// Focus an element, if it exists.
pub(crate) fn focus(selector: &str) {
    if let Some(element) = document().query_selector(selector).ok().flatten() {
        // SVG elements have `focus` too, so the unchecked cast works for them.
        _ = element.unchecked_ref::<HtmlElement>().focus();
    }
}

fn target_of(event: &web_sys::Event) -> Option<Element> {
    event.target()?.dyn_into::<Element>().ok()?.closest("[data-to]").ok()?
}

/// Open the context menu of the clicked replica, connection or store.
pub(crate) fn on_click(state: ViewState, event: &MouseEvent) {
    if let Some(element) = target_of(event) {
        // A click caused by the keyboard has no position.
        let place = (event.detail() > 0).then(|| (f64::from(event.client_x()), f64::from(event.client_y())));
        open(state, &element, place);
    }
}

fn open(state: ViewState, element: &Element, place: Option<(f64, f64)>) {
    let Some(to) = element.get_attribute("data-to") else { return };
    let Some(target) = Target::of(&to).filter(|_| state.owner) else { return };
    if let Target::Replica(name) = &target {
        state.selected.set(Some(name.clone()));
    }
    let on_map = element.closest(".map").ok().flatten().is_some();
    let area = element.get_bounding_client_rect();
    let middle = (area.left() + area.width() / 2.0, area.top() + area.height().min(40.0));
    let back = format!("{} [data-to='{to}']", if on_map { ".map" } else { ".cards" });
    state.menu.set(Some(OpenMenu { target, back, place: place.unwrap_or(middle) }));
}

/// Handle a key press on the network map: Enter opens a menu, and arrow keys focus the next or previous element.
pub(crate) fn on_key(state: ViewState, event: &KeyboardEvent) {
    let Some(element) = target_of(event).filter(|element| element.closest(".map").ok().flatten().is_some()) else {
        return;
    };
    let by = match event.key().as_str() {
        "Enter" | " " => {
            event.prevent_default();
            return open(state, &element, None);
        }
        "ArrowRight" | "ArrowDown" => 1,
        "ArrowLeft" | "ArrowUp" => -1,
        _ => return,
    };
    event.prevent_default();
    let Ok(all) = document().query_selector_all(".map [data-to]") else { return };
    let count = all.length();
    let is_here = |at: &u32| all.item(*at).as_ref() == Some(element.as_ref());
    if let Some(here) = (0..count).find(is_here) {
        let next = (i64::from(here) + by).rem_euclid(i64::from(count)) as u32;
        if let Some(next) = all.item(next) {
            _ = next.unchecked_ref::<HtmlElement>().focus();
        }
    }
}
