//! The table of faults and strategies. Its rows and columns are fixed; only the content of the cells changes.

use film::guard_title;
use leptos::prelude::*;

use super::cell::TableCell;
use super::strategy_names;
use crate::matrix::Row;
use crate::matrix::cell::ColumnTotals;
use crate::matrix::state::MatrixState;
use crate::ui::agreement::{Agreement, AgreementSign};
use crate::ui::icons::Icon;

#[component]
pub(super) fn MatrixTable(state: MatrixState) -> impl IntoView {
    let (strategies, rows) = state.page.with_untracked(|page| (page.strategies.clone(), page.rows.clone()));
    let mut body = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        if index == 0 || rows[index - 1].group != row.group {
            body.push(group_heading(row));
        }
        body.push(view! { <FaultRow state index row=row.clone() /> }.into_any());
    }
    let headings =
        strategies.into_iter().enumerate().map(|(column, strategy)| view! { <ColumnHeading state column strategy /> });
    let caption = move || format!("Faults by strategies. At the bank: {}", guard_title(state.place.read().guard));
    view! {
        <table class="matrix">
            <caption class="sr">{caption}</caption>
            <thead><tr><Legend />{headings.collect_view()}</tr></thead>
            <tbody>{body}</tbody>
        </table>
    }
    .into_any()
}

#[component]
fn Legend() -> impl IntoView {
    view! {
        <th class="c0" scope="col">
            <span class="legend">
                <span><Icon name="check" small=true />"you said yes"</span>
                <AgreementSign agreement=Agreement::Agrees />
                <span>"measured"</span>
            </span>
        </th>
    }
    .into_any()
}

#[component]
fn ColumnHeading(state: MatrixState, column: usize, strategy: String) -> impl IntoView {
    let remaining = state.select(move |page| {
        page.rows.iter().filter_map(|row| row.cells.get(column)).filter(|cell| cell.needs_run()).count()
    });
    let totals = state.select(move |page| ColumnTotals::of(&page.rows, column).text());
    let (name, value, scope) = (strategy_names(&strategy), strategy.clone(), format!("under {strategy}"));
    view! {
        <th class=move || if state.selected_strategy.get() == strategy { "selected" } else { "" } scope="col">
            <span class="mx-c">{name}<RevealButton name="run-column" value remaining scope /></span>
            <span class="num">{totals}</span>
        </th>
    }
    .into_any()
}

fn group_heading(row: &Row) -> AnyView {
    // The heading spans only two columns, because narrow screens hide the other columns.
    view! {
        <tr class="grp">
            <th colspan="2" scope="rowgroup">{row.group.clone()}</th>
            <td colspan=row.cells.len().saturating_sub(1)></td>
        </tr>
    }
    .into_any()
}

#[component]
fn FaultRow(state: MatrixState, index: usize, row: Row) -> impl IntoView {
    let remaining = state.select(move |page| {
        page.rows.get(index).map_or(0, |row| row.cells.iter().filter(|cell| cell.needs_run()).count())
    });
    let cells = (0..row.cells.len()).map(|column| view! { <TableCell state row=index column /> }).collect_view();
    let scope = format!("of “{}”", row.title);
    view! {
        <tr>
            <th scope="row">
                <span class="mx-c">
                    <span>{row.title}</span><RevealButton name="run-row" value=row.fault remaining scope />
                </span>
            </th>
            {cells}
        </tr>
    }
    .into_any()
}

/// A button that runs the unmeasured cells of a matrix row or column. `scope` names that row or column in the label.
#[component]
fn RevealButton(name: &'static str, value: String, remaining: Memo<usize>, scope: String) -> impl IntoView {
    let button = move || {
        let label = match remaining.get() {
            0 => return None,
            1 => format!("Reveal 1 cell {scope}"),
            count => format!("Reveal {count} cells {scope}"),
        };
        Some(view! {
            <button class="mx-run" name=name value=value.clone() aria-label=label.clone() title=label.clone()>
                <Icon name="play" small=true />
            </button>
        })
    };
    button.into_any()
}
