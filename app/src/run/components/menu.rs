//! The one open menu: a popover beside its button, or a sheet at the bottom of a phone's screen. It is either a list
//! from [`crate::run::state::menu`] or a panel. A list does not change while it is open, so that nothing moves under
//! the pointer.

use leptos::ev::KeyboardEvent;
use leptos::prelude::*;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};

use super::tools::search::Searches;
use super::view_state::ViewState;
use super::{setup, tools};
use crate::run::state::menu::{MenuItem, MenuItemKind, MenuTarget, allowed};
use crate::ui::icons::Icon;
use crate::ui::{rebuilt, with_code};

/// The distance that a popover keeps from its button and from the window's edge, in pixels.
const POPOVER_MARGIN: f64 = 6.0;
const FOCUSABLE_SELECTOR: &str = ".pop :is(button, a, input, summary, pre)";

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Menu {
    Of(MenuTarget),
    Setup,
    ThisRun,
    Share,
    RegressionTest,
    Search,
}

impl Menu {
    /// The attribute `data-menu` of the button that opens this menu.
    fn data_attribute(&self) -> String {
        format!("{self:?}").replace('"', "")
    }

    /// The visible button that leads to this menu. Some menus are reached through others.
    fn button(&self) -> Option<HtmlElement> {
        let buttons =
            [self, &Menu::ThisRun, &Menu::Setup].map(|menu| format!("[data-menu='{}']", menu.data_attribute()));
        buttons.iter().find_map(|selector| visible_elements(selector).pop())
    }
}

/// A button that opens and closes a menu.
pub(super) fn menu_button(state: ViewState, menu: Menu, class: &'static str, content: AnyView) -> AnyView {
    let key = menu.data_attribute();
    let kind = if matches!(menu, Menu::Of(_)) { "menu" } else { "dialog" };
    let menu = StoredValue::new(menu);
    let is_open = move || state.menu.read().as_ref() == Some(&*menu.read_value());
    let toggle = move |_| {
        if let Menu::Of(MenuTarget::Replica(name)) = menu.get_value() {
            state.selected_replica.set(Some(name));
        }
        state.menu.set((!is_open()).then(|| menu.get_value()));
    };
    view! {
        <button type="button" class=class data-menu=key aria-haspopup=kind aria-expanded=move || is_open().to_string() on:click=toggle>
            {content}
        </button>
    }
    .into_any()
}

/// An [`menu_button`] that looks like a drop-down list.
pub(super) fn picker(state: ViewState, menu: Menu, class: &'static str, text: AnyView) -> AnyView {
    menu_button(state, menu, class, view! { <span>{text}</span><Icon name="down" /> }.into_any())
}

/// A row of a panel that leads to another panel.
pub(super) fn link_to(state: ViewState, menu: Menu, label: &'static str) -> AnyView {
    view! { <button class="pop-row" on:click=move |_| state.menu.set(Some(menu.clone()))>{label}<Icon name="right" /></button> }.into_any()
}

pub(super) fn close(state: ViewState) {
    if let Some(button) = state.menu.get_untracked().and_then(|menu| menu.button()) {
        _ = button.focus();
    }
    state.menu.set(None);
}

pub(super) fn open_menu(state: ViewState) -> AnyView {
    let searches = Searches::default();
    rebuilt(move || state.menu.get(), move |menu| menu.map(|menu| popover(state, menu, searches)).into_any())
}

fn popover(state: ViewState, menu: Menu, searches: Searches) -> AnyView {
    let (class, title, content) = match &menu {
        Menu::Of(target) => ("pop", state.with_live_untracked(|run| target.title(run)), menu_list(state, target)),
        Menu::Setup => ("pop", "Set-up".into(), setup::panel(state)),
        Menu::ThisRun => ("pop", "This run".into(), tools::this_run(state)),
        Menu::Share => ("pop pop-wide", "Share this run".into(), tools::share::panel(state)),
        Menu::RegressionTest => ("pop pop-wide", "Regression test".into(), tools::regression::panel(state)),
        Menu::Search => ("pop pop-wide", "The shortest ways to break this set-up".into(), searches.panel(state)),
    };
    let outside_click_listener = window_event_listener(leptos::ev::pointerdown, move |event| {
        if matches!(event_target::<Element>(&event).closest(".pop, .veil, [data-menu]"), Ok(None)) {
            close(state);
        }
    });
    on_cleanup(move || outside_click_listener.remove());
    let is_list = matches!(menu, Menu::Of(_));
    let popover_ref = NodeRef::<leptos::html::Div>::new();
    Effect::new(move |_| {
        let Some(popover_element) = popover_ref.get() else { return };
        if let Some(button) = menu.button() {
            position_popover(&popover_element, &button);
        }
        if !is_list {
            _ = popover_element.focus();
        }
    });
    let on_key = move |event: KeyboardEvent| {
        match event.key().as_str() {
            "Escape" => close(state),
            "Tab" if is_list => close(state),
            "Tab" => move_focus(if event.shift_key() { -1 } else { 1 }),
            "ArrowDown" if is_list => move_focus(1),
            "ArrowUp" if is_list => move_focus(-1),
            _ => return,
        }
        event.prevent_default();
    };
    view! {
        <div class="veil" on:click=move |_| close(state)></div>
        <div class=class role="dialog" aria-labelledby="pop-title" tabindex="-1" node_ref=popover_ref on:keydown=on_key>
            <h2 class="lab-kicker" id="pop-title">{title}</h2>
            {content}
        </div>
    }
    .into_any()
}

fn menu_list(state: ViewState, target: &MenuTarget) -> AnyView {
    let entries = state.with_live_untracked(|run| target.entries(run, &state.schedule.get_untracked()));
    let root_entries = StoredValue::new(match state.puzzle {
        Some(puzzle) => allowed(entries, &puzzle.latest.read_untracked().tools),
        None => entries,
    });
    // The submenus that are open, each with its title. Only the last one is visible.
    let open_submenus = RwSignal::new(Vec::<(String, Vec<MenuItem>)>::new());
    let back = move || drop(open_submenus.write().pop());
    let choose = Callback::new(move |entry: MenuItem| {
        match entry.kind {
            MenuItemKind::Action(action) => state.send_action(&action),
            MenuItemKind::Start(start) => state.restart_lab(*start),
            MenuItemKind::FireAgain => state.act_on_job("fire-again"),
            MenuItemKind::Submenu(entries) => return open_submenus.write().push((entry.label, entries)),
            MenuItemKind::Unavailable | MenuItemKind::Divider => return,
        }
        close(state);
    });
    let items = move |_| {
        let (title, entries) = open_submenus.get().pop().unzip();
        let title = title.map(|title| {
            view! { <button class="pop-row pop-back" role="menuitem" on:click=move |_| back()><Icon name="right" />{title}</button><hr /> }
        });
        Effect::new(|_| _ = visible_elements(FOCUSABLE_SELECTOR).first().map(HtmlElement::focus));
        (
            title,
            entries
                .unwrap_or_else(|| root_entries.get_value())
                .into_iter()
                .map(|entry| menu_item(state, entry, choose))
                .collect_view(),
        )
            .into_any()
    };
    let on_key = move |event: KeyboardEvent| {
        let focused: HtmlElement = event_target(&event);
        match event.key().as_str() {
            "ArrowRight" if focused.has_attribute("aria-haspopup") => focused.click(),
            "ArrowLeft" | "Backspace" => back(),
            _ => {}
        }
    };
    view! { <div role="menu" aria-labelledby="pop-title" on:keydown=on_key>{rebuilt(move || open_submenus.read().len(), items)}</div> }.into_any()
}

/// A choice that needs a missing store can still be clicked, because the server's refusal has the whole remedy.
fn menu_item(state: ViewState, entry: MenuItem, choose: Callback<MenuItem>) -> AnyView {
    let MenuItem { label, mut note, mut kind } = entry.clone();
    if kind == MenuItemKind::Divider {
        return view! { <hr /> }.into_any();
    }
    if let MenuItemKind::Start(start) = &kind
        && let Some(missing) = untrack(|| state.missing_capability_for(start))
    {
        note = format!("{}: {}", missing.label(), missing.hint());
        kind = MenuItemKind::Unavailable;
    }
    let has_submenu = matches!(kind, MenuItemKind::Submenu(_));
    view! {
        <button
            class="pop-row"
            role="menuitem"
            aria-haspopup=has_submenu.then_some("menu")
            aria-disabled=(kind == MenuItemKind::Unavailable).then_some("true")
            on:click=move |_| choose.run(entry.clone())
        >
            <span>{with_code(&label)}</span>
            {if has_submenu { view! { <Icon name="right" /> }.into_any() } else { view! { <small>{with_code(&note)}</small> }.into_any() }}
        </button>
    }
    .into_any()
}

/// Puts the popover below its button, or above it if it does not fit there. It grows away from the button.
fn position_popover(popover_element: &HtmlElement, button: &HtmlElement) {
    let Some(page) = document().document_element() else { return };
    let button_rect = button.get_bounding_client_rect();
    let popover_width = f64::from(popover_element.offset_width());
    let page_height = f64::from(page.client_height());
    let set_pixels =
        |name: &str, pixels: f64| _ = popover_element.style().set_property(name, &format!("{pixels:.0}px"));
    let fits_right = button_rect.left() + popover_width + POPOVER_MARGIN <= f64::from(page.client_width());
    set_pixels(
        "--left",
        if fits_right { button_rect.left() } else { (button_rect.right() - popover_width).max(POPOVER_MARGIN) },
    );
    let room_below = page_height - button_rect.bottom() - 2.0 * POPOVER_MARGIN;
    if room_below >= f64::from(popover_element.offset_height()).min(button_rect.top()) {
        set_pixels("--top", button_rect.bottom() + POPOVER_MARGIN);
        set_pixels("--room", room_below);
    } else {
        set_pixels("--bottom", page_height - button_rect.top() + POPOVER_MARGIN);
        set_pixels("--room", button_rect.top() - 2.0 * POPOVER_MARGIN);
    }
}

pub(super) fn visible_elements(selector: &str) -> Vec<HtmlElement> {
    let Ok(nodes) = document().query_selector_all(selector) else { return Vec::new() };
    let elements = (0..nodes.length()).filter_map(|index| nodes.item(index)?.dyn_into::<HtmlElement>().ok());
    elements.filter(|element| element.offset_width() > 0).collect()
}

fn move_focus(offset: isize) {
    let items = visible_elements(FOCUSABLE_SELECTOR);
    let active = document().active_element();
    let index = items.iter().position(|item| Some(item.as_ref()) == active.as_ref());
    let target_index = index.map_or(offset.min(0), |index| index as isize + offset);
    if let Some(target_index) = target_index.checked_rem_euclid(items.len() as isize) {
        _ = items[target_index as usize].focus();
    }
}
