//! The menu of a replica, a link or a store: a popover at the place where it was opened, or a bottom sheet on a phone.
//! The entries come from [`crate::run::state::menu`] and do not change while the menu is open, so that nothing moves under
//! the pointer. The menu always acts on the live run, and says so if the page shows an earlier moment.

use leptos::ev::KeyboardEvent;
use leptos::html;
use leptos::prelude::*;
use wasm_bindgen::JsCast;
use web_sys::HtmlElement;

use super::map::focus;
use super::view_state::{ViewState, view_state};
use crate::run::state::menu::{Entry, EntryKind, Target, entries};
use crate::ui::badge::Badge;
use crate::ui::icons::Icon;
use crate::ui::words;

/// Width of the popover, including its distance from the window's edge.
const POPOVER_WIDTH: f64 = 320.0;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct OpenMenu {
    pub target: Target,
    /// The selector of the element that gets the focus when the menu closes.
    pub back: String,
    /// The position in the window at which the menu was opened.
    pub place: (f64, f64),
}

/// Returns the menu entries for `target`, based on the run's latest state regardless of the playhead.
pub(crate) fn live_entries(state: ViewState, target: &Target) -> Vec<Entry> {
    untrack(|| state.with_live(|stage| entries(stage, target)))
}

#[component]
pub(crate) fn Menu() -> impl IntoView {
    let state = view_state();
    (move || state.menu.get().map(|opened| view! { <Popover opened /> })).into_any()
}

#[component]
fn Popover(opened: OpenMenu) -> impl IntoView {
    let state = view_state();
    let OpenMenu { target, place, .. } = opened;
    let label = format!("Actions for {}", target.words());
    // A stack of open menus, each as (title, entries), with the root menu at the bottom. Only the top one is visible.
    let lists = RwSignal::new(vec![(None::<String>, live_entries(state, &target))]);
    let popover = NodeRef::<html::Div>::new();
    let close = move || {
        if let Some(opened) = state.menu.try_update(Option::take).flatten() {
            focus(&opened.back);
        }
    };
    let back = move || {
        if lists.read_untracked().len() > 1 {
            lists.update(|lists| drop(lists.pop()));
        } else {
            close();
        }
    };
    let choose = Callback::new(move |entry: Entry| match entry.kind {
        EntryKind::Action(action) => {
            state.act(action);
            close();
        }
        EntryKind::Submenu(entries) => lists.update(|lists| lists.push((Some(entry.label), entries))),
        EntryKind::Unavailable => {}
    });
    let visible_list = move || {
        let (title, entries) = lists.read().last().cloned().unwrap_or_default();
        // Position the popover in an effect, because its height is known only after rendering.
        Effect::new(move |_| {
            if let Some(popover) = popover.get() {
                move_to(&popover, place);
                focus(".pop [role=menuitem]");
            }
        });
        view! {
            <div role="none">
                {title.map(|title| view! { <BackItem title back=Callback::new(move |()| back()) /> })}
                {entries.into_iter().map(|entry| view! { <MenuItem entry choose /> }).collect_view()}
            </div>
        }
    };
    let on_key = move |event: KeyboardEvent| {
        match event.key().as_str() {
            "ArrowDown" => step(1),
            "ArrowUp" => step(-1),
            "Home" => focus(".pop [role=menuitem]"),
            "ArrowRight" => press_focused(),
            "ArrowLeft" | "Backspace" => back(),
            "Escape" if lists.read_untracked().len() > 1 => back(),
            "Escape" | "Tab" => close(),
            _ => return,
        }
        event.prevent_default();
        event.stop_propagation();
    };
    view! {
        <div class="veil" on:click=move |_| close()></div>
        <div class="pop" role="menu" aria-label=label node_ref=popover on:keydown=on_key>
            <MenuHeader target />
            {visible_list}
        </div>
    }
    .into_any()
}

#[component]
fn MenuHeader(target: Target) -> impl IntoView {
    let state = view_state();
    let replica = match &target {
        // Only replicas have a badge. Stores are recognized by the hyphen in their name, as in `redis-1`.
        Target::Replica(name) | Target::Link(name, _) if !name.contains('-') => Some(name.clone()),
        _ => None,
    };
    let ahead = move || words::short(state.with_live(|stage| stage.at_us).saturating_sub(state.now.get()));
    view! {
        <p class="pop-h">
            {replica.map(|name| view! { <Badge name /> })}
            <span class="b ink">{target.words()}</span>
            <span class="grow"></span>
            {move || (!state.is_at_end()).then(|| format!("acts on the live run, +{}", ahead()))}
        </p>
    }
    .into_any()
}

/// The first item of a submenu. It returns to the parent menu.
#[component]
fn BackItem(title: String, back: Callback<()>) -> impl IntoView {
    view! {
        <button role="menuitem" tabindex="-1" on:click=move |_| back.run(())>
            <Icon name="prev" />
            <span class="b">{title}</span>
        </button>
        <hr />
    }
    .into_any()
}

#[component]
fn MenuItem(entry: Entry, choose: Callback<Entry>) -> impl IntoView {
    let Entry { label, how, key, icon, kind } = entry.clone();
    let has_submenu = matches!(kind, EntryKind::Submenu(_));
    view! {
        <button
            role="menuitem"
            tabindex="-1"
            aria-haspopup=has_submenu.then_some("menu")
            aria-disabled=(kind == EntryKind::Unavailable).then_some("true")
            on:click=move |_| choose.run(entry.clone())
        >
            <Icon name=icon />
            <span>{label}</span>
            <span class="what">{how}</span>
            {has_submenu.then(|| view! { <Icon name="right" /> })}
            {(!has_submenu && !key.is_empty()).then(|| view! { <kbd>{key}</kbd> })}
        </button>
    }
    .into_any()
}

/// Moves the popover close to a position, but keeps it within the window.
fn move_to(pop: &HtmlElement, (x, y): (f64, f64)) {
    let size = |side: Result<wasm_bindgen::JsValue, _>| side.ok().and_then(|side| side.as_f64()).unwrap_or_default();
    let (wide, high) = (size(window().inner_width()), size(window().inner_height()));
    let left = x.min(wide - POPOVER_WIDTH).max(8.0);
    let tall = f64::from(pop.offset_height());
    let top = if y + 8.0 + tall > high { (y - tall - 8.0).max(8.0) } else { y + 8.0 };
    _ = pop.style().set_property("left", &format!("{}px", left as i32));
    _ = pop.style().set_property("top", &format!("{}px", top as i32));
}

fn items() -> Vec<HtmlElement> {
    let Ok(found) = document().query_selector_all(".pop [role=menuitem]") else { return Vec::new() };
    (0..found.length()).filter_map(|at| found.item(at)?.dyn_into().ok()).collect()
}

fn step(by: i32) {
    let items = items();
    let active = document().active_element();
    let at = items.iter().position(|item| Some(item.as_ref()) == active.as_ref()).map_or(-1, |at| at as i32);
    if !items.is_empty() {
        _ = items[(at + by).rem_euclid(items.len() as i32) as usize].focus();
    }
}

/// Opens the submenu of the focused entry, if it has one.
fn press_focused() {
    if let Some(item) = document().active_element().filter(|item| item.has_attribute("aria-haspopup")) {
        item.unchecked_ref::<HtmlElement>().click();
    }
}
