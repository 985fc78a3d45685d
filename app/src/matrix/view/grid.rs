//! The grid of faults and locks. On a phone, the style sheet shows one of its rows as a list.

use leptos::prelude::*;

use super::{actions, cell, detail, lock_title};
use crate::matrix::state::MatrixState;
use crate::matrix::{CellName, MatrixQuery, RowHeading, RowKind};
use crate::ui::icons::Icon;
use crate::ui::{client, reactive, rebuilt};

pub(super) fn grid(state: MatrixState) -> AnyView {
    let columns_and_rows = move || {
        let page = state.page.read();
        (page.strategies.clone(), page.rows.iter().map(|row| row.heading.clone()).collect::<Vec<_>>())
    };
    // Scroll to what the address names, or to the rows or columns that have just been added.
    Effect::new(move |previous: Option<MatrixQuery>| {
        let query = state.query.get();
        let target = match previous {
            Some(previous) if previous.rows != query.rows => Some(".og-divider + tr + tr + tr th"),
            Some(previous) if previous.columns != query.columns => Some(".og .current td:nth-child(10)"),
            Some(_) => None,
            None if query.cell.is_some() => Some(".og .selected"),
            None => Some(".og .current th"),
        };
        request_animation_frame(move || target.into_iter().for_each(client::reveal));
        query
    });
    view! {
        {pager(state)}
        <section class="panel og-box" tabindex="0" aria-label="Outcomes by fault and lock">
            {rebuilt(columns_and_rows, move |(strategies, headings)| table(state, strategies, &headings))}
        </section>
        {actions::actions(state)}
        {detail::bar(state)}
    }
    .into_any()
}

fn table(state: MatrixState, strategies: Vec<String>, headings: &[RowHeading]) -> AnyView {
    let columns = strategies.len();
    let first_scripted_row = headings.iter().position(|heading| heading.kind == RowKind::Scripted);
    let rows = headings.iter().enumerate().map(|(index, heading)| {
        let divider = (first_scripted_row == Some(index)).then(|| {
            let text = "The Retry switch does not apply here. Each fault says what B does.";
            view! { <tr class="og-divider"><td colspan=columns + 1><span><b>"More faults"</b>{text}</span></td></tr> }
        });
        view! { {divider}{row(state, index, heading.clone(), columns)} }
    });
    let column_headers = strategies.into_iter().map(|strategy| {
        let title = lock_title(&strategy);
        let run = run_button(state, "run-column", strategy, &title, |cell| &cell.strategy);
        view! { <th scope="col">{title}{run}</th> }
    });
    view! {
        <table class="og">
            <thead><tr><th scope="col">"Fault"</th>{column_headers.collect_view()}</tr></thead>
            <tbody>{rows.collect_view()}</tbody>
        </table>
    }
    .into_any()
}

fn row(state: MatrixState, index: usize, heading: RowHeading, columns: usize) -> AnyView {
    let is_current = state.select(move |page| page.current_row() == index);
    let run = run_button(state, "run-row", heading.fault, &heading.title, |cell| &cell.fault);
    view! {
        <tr class:current=is_current>
            <th scope="row">{heading.title}<small>{heading.detail}</small>{run}</th>
            {(0..columns).map(|column| cell::table_cell(state, (index, column))).collect_view()}
        </tr>
    }
    .into_any()
}

/// Runs the rest of a row or a column, whose cells have `value` as that `name_part` of their names.
fn run_button(
    state: MatrixState,
    name: &'static str,
    value: String,
    title: &str,
    name_part: fn(&CellName) -> &String,
) -> AnyView {
    let row_or_column = value.clone();
    let is_done =
        state.select(move |page| !page.cells().any(|cell| *name_part(&cell.name) == row_or_column && cell.needs_run()));
    let label = format!("Run the rest of “{title}”");
    view! {
        <button class="btn btn-quiet mx-rest" name=name value=value aria-disabled=move || is_done.get().to_string() aria-label=label.clone() title=label.clone()>
            <Icon name="play" small=true />
        </button>
    }
    .into_any()
}

/// Names the one fault that a phone shows, between links to its neighbours.
fn pager(state: MatrixState) -> AnyView {
    let heading_at = move |offset: isize| {
        let page = state.page.read();
        let index = (page.current_row() + page.rows.len()).checked_add_signed(offset)?.checked_rem(page.rows.len())?;
        Some(page.rows[index].heading.clone())
    };
    let link = move |offset, label: &'static str| {
        let href = state.href(move |query| query.with_fault(heading_at(offset).map(|heading| heading.fault)));
        view! { <a class="btn btn-quiet" href=href aria-label=label><Icon name="right" /></a> }
    };
    let detail = move || {
        let (number, count) = state.page.with(|page| (page.current_row() + 1, page.rows.len()));
        heading_at(0).map(|heading| format!("Fault {number} of {count} · {}", heading.detail))
    };
    view! {
        <nav class="panel og-pager" aria-label="Faults">
            {link(-1, "Previous fault")}
            <div aria-live="polite">
                <h2>{reactive(move || heading_at(0).map(|heading| heading.title))}</h2><small>{reactive(detail)}</small>
            </div>
            {link(1, "Next fault")}
        </nav>
    }
    .into_any()
}
