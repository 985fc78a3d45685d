//! The keyboard focus on the matrix page.

use leptos::ev::KeyboardEvent;
use leptos::prelude::*;
use wasm_bindgen::JsCast;
use web_sys::HtmlElement;

use super::{MatrixPage, Position};
use crate::ui::client;

/// The direction of an arrow key in a grid, as (rows, columns).
pub(crate) fn arrow_step(event: &KeyboardEvent) -> Option<(isize, isize)> {
    match event.key().as_str() {
        _ if event.ctrl_key() || event.meta_key() || event.alt_key() => None,
        "ArrowLeft" => Some((0, -1)),
        "ArrowRight" => Some((0, 1)),
        "ArrowUp" => Some((-1, 0)),
        "ArrowDown" => Some((1, 0)),
        _ => None,
    }
}

/// Moves the keyboard focus to the next visible matrix cell that has a button or link. `step` is the direction, as
/// (rows, columns). Returns whether the focus moved.
pub(super) fn move_to_next_cell(page: &MatrixPage, from: Position, step: (isize, isize)) -> bool {
    let (row, column) = from;
    let (row_step, column_step) = step;
    let next = (1..)
        .map_while(|distance| {
            let next_row = row.checked_add_signed(row_step * distance)?;
            let next_column = column.checked_add_signed(column_step * distance)?;
            page.cell((next_row, next_column))
        })
        .filter_map(|cell| element_by_id(&cell.name.id()))
        .find(|control| control.offset_parent().is_some());
    next.is_some_and(|control| control.focus().is_ok())
}

/// Remembers the focused element across a rerender. If the rerender removes the element, a fallback element gets the
/// focus. The nearest `data-focus-fallback` attribute holds the fallback's id.
pub(super) struct SavedFocus {
    element: HtmlElement,
    fallback_id: String,
}

impl SavedFocus {
    /// Records the focused element. Returns `None` if the focus is outside the matrix form.
    pub fn save() -> Option<SavedFocus> {
        let element: HtmlElement = document().active_element()?.dyn_into().ok()?;
        let fallback_id = element.closest("[data-focus-fallback]").ok()??.get_attribute("data-focus-fallback")?;
        Some(SavedFocus { element, fallback_id })
    }

    pub fn restore(self) {
        let target = if self.element.is_connected() { Some(self.element) } else { element_by_id(&self.fallback_id) };
        if let Some(target) = target {
            client::focus_without_scrolling(&target);
        }
    }
}

pub(crate) fn element_by_id(id: &str) -> Option<HtmlElement> {
    document().get_element_by_id(id)?.dyn_into().ok()
}
