//! Keeps the selected cell of a grid in sight when the bar that explains it grows, as it does for a timeline.

use leptos::html::Section;
use leptos::prelude::*;
use web_sys::HtmlElement;

use crate::ui::client;

const SELECTED_CELL: &str = ".og .selected";

/// Returns the reference that the bar must get.
pub(crate) fn keep_above_bar() -> NodeRef<Section> {
    let (bar, size) = client::measured::<Section>((0, 0));
    Effect::new(move |previous_run: Option<Option<f64>>| {
        size.track();
        let bar_rect = bar.get()?.get_bounding_client_rect();
        let grid = client::element(".og-box")?;
        _ = HtmlElement::style(&grid).set_property("--bar-height", &format!("{}px", bar_rect.height() as i32));
        if let Some((previous_height, cell)) = previous_run.flatten().zip(client::element(SELECTED_CELL)) {
            let cell_rect = cell.get_bounding_client_rect();
            let visible_bottom = grid.get_bounding_client_rect().bottom().min(bar_rect.top());
            let growth = bar_rect.height() - previous_height;
            // A reader who has scrolled away from the cell is left alone.
            let is_newly_covered = cell_rect.bottom() > visible_bottom && cell_rect.top() < visible_bottom + growth;
            if growth > 0.0 && is_newly_covered {
                client::reveal(SELECTED_CELL);
            }
        }
        Some(bar_rect.height())
    });
    bar
}
