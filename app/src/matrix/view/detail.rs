//! Explains the selected cell, and leads to its run and its race: in a bar below the grid, or on a phone in the cell.

use film::timeline::Timeline;
use leptos::prelude::*;

use super::{cell, lock_title};
use crate::matrix::state::MatrixState;
use crate::matrix::{CellState, MatrixPage, MatrixQuery, ShownCell, selection};
use crate::stage::run_status::RunStatus;
use crate::ui::icons::Icon;
use crate::ui::reactive;

#[derive(Clone, PartialEq)]
struct Detail {
    title: String,
    cell: ShownCell,
    text: String,
    timeline: Option<Timeline>,
    /// Whether a race would have to run cells of the row first.
    row_needs_run: bool,
}

impl Detail {
    fn of(page: &MatrixPage) -> Option<Detail> {
        let cell = page.selected()?;
        let row = page.rows.get(page.current_row())?;
        let queue_notice = page.position.and_then(|position| RunStatus::InLine(position).notice());
        let text = match cell.state() {
            CellState::Open => "How will this tick be paid? Make your guess in the cell, or just run it.",
            CellState::Pending(_) => {
                queue_notice.as_deref().unwrap_or("Real replicas play this on a real store, which takes a few seconds.")
            }
            CellState::Lacking(lack) => &lack.sentences(),
            CellState::Measured(_) | CellState::Impossible(_) => &page.explanation,
        };
        Some(Detail {
            title: format!("{} · {}", lock_title(&cell.name.strategy), row.heading.title),
            cell: cell.clone(),
            text: text.to_owned(),
            timeline: page.timeline.clone(),
            row_needs_run: row.cells.iter().any(ShownCell::needs_run),
        })
    }
}

pub(super) fn bar(state: MatrixState) -> AnyView {
    let detail = state.select(Detail::of);
    let content = move || match detail.get() {
        Some(detail) => {
            let head = view! { <div class="oc-big"><h2>{detail.title.clone()}</h2>{cell::chip(&detail.cell)}</div> };
            view! { {head}{text_and_buttons(state, detail)} }.into_any()
        }
        None => {
            let text = "A tick is paid late if it needs a retry, or takes a whole lease longer than usual. Select a \
                        result to see why it came out that way, and to watch its run.";
            view! { <p>{text}</p> }.into_any()
        }
    };
    view! {
        <section class="panel og-detail mx-wide" id="cell" aria-label="Selected cell" aria-live="polite" node_ref=selection::keep_above_bar()>
            {reactive(content)}
        </section>
    }
    .into_any()
}

pub(super) fn in_cell(state: MatrixState) -> AnyView {
    let detail = state.select(Detail::of);
    let content = move || detail.get().map(|detail| text_and_buttons(state, detail));
    view! { <div class="og-inline mx-narrow" aria-live="polite">{reactive(content)}</div> }.into_any()
}

fn text_and_buttons(state: MatrixState, Detail { cell, text, timeline, row_needs_run, .. }: Detail) -> AnyView {
    let result = cell.shown_result();
    let longer_fault_link = result.and_then(|result| result.figures.as_ref()?.limit_run.as_ref());
    let longer_fault_link =
        longer_fault_link.map(|run| view! { " " <a href=format!("/runs/{run}")>"Watch a longer fault break it."</a> });
    let watch_link = result.and_then(|result| result.run.as_ref()).map(|run| {
        view! { <a class="btn btn-main" href=format!("/runs/{run}?play=1")><Icon name="play" />"Watch the run"</a> }
    });
    let run = (cell.pending_run.is_none() && cell.lack.is_none()).then(|| {
        let label = if result.is_some() { "Run again" } else { "Run it" };
        view! { <button class="btn btn-quiet" name="run" value=cell.name.to_string()>{label}</button> }
    });
    let fault = cell.name.fault.clone();
    let race_button = if row_needs_run {
        view! { <button class="btn" name="race" value=fault>"Race all locks"</button> }.into_any()
    } else {
        let href = move || MatrixQuery { race: Some(fault.clone()), ..state.query.get() }.href();
        view! { <a class="btn" href=href>"Race all locks"</a> }.into_any()
    };
    let address = result.and_then(|result| Some(format!("/runs/{}", result.run.as_ref()?)));
    let timeline =
        timeline.map(|timeline| view! { <div class="og-timeline">{crate::timeline::still(timeline, address)}</div> });
    view! { {timeline}<p>{text}{longer_fault_link}</p><div class="og-buttons" data-focus-fallback=cell.name.id()>{run}{race_button}{watch_link}</div> }
        .into_any()
}
