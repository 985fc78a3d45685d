//! Keeps the selected cell of a grid in sight when the bar that explains it grows, as it does for a timeline.

use leptos::html::Section;
use leptos::prelude::*;
use wasm_bindgen::JsCast;
use web_sys::HtmlElement;

use crate::ui::client;

const SELECTED: &str = ".og .selected";

/// Returns the reference that the bar must get.
pub(crate) fn keep_above_bar() -> NodeRef<Section> {
    let (bar, size) = client::measured::<Section>((0, 0));
    Effect::new(move |before: Option<Option<f64>>| {
        size.track();
        let bar = bar.get()?.get_bounding_client_rect();
        let grid = element(".og-box")?;
        _ = HtmlElement::style(&grid).set_property("--bar-height", &format!("{}px", bar.height() as i32));
        if let Some((height_before, cell)) = before.flatten().zip(element(SELECTED)) {
            let cell = cell.get_bounding_client_rect();
            let edge = grid.get_bounding_client_rect().bottom().min(bar.top());
            let growth = bar.height() - height_before;
            // A reader who has scrolled away from the cell is left alone.
            if growth > 0.0 && cell.bottom() > edge && cell.top() < edge + growth {
                client::reveal(SELECTED);
            }
        }
        Some(bar.height())
    });
    bar
}

fn element(selector: &str) -> Option<HtmlElement> {
    document().query_selector(selector).ok()??.dyn_into().ok()
}
