//! Renders one matrix cell and handles its shortcuts. Arrow keys move between cells. `c` predicts "covered", and `n`
//! predicts "not covered".

use leptos::ev::KeyboardEvent;
use leptos::prelude::*;
use locks::matrix::Coverage;

use crate::matrix::cell::{NOT_APPLICABLE, coverage_text};
use crate::matrix::state::MatrixState;
use crate::matrix::{CellName, CellState, Measured, PendingRun, ShownCell, focus};
use crate::ui::agreement::{Agreement, AgreementSign};
use crate::ui::icons::Icon;

#[component]
pub(super) fn TableCell(state: MatrixState, row: usize, column: usize) -> impl IntoView {
    let (name, label) = state.page.with_untracked(|page| {
        let (row, strategy) = (&page.rows[row], &page.strategies[column]);
        (CellName::new(strategy, &row.fault), format!("{}, {strategy}", row.title))
    });
    let cell =
        state.select(move |page| page.rows.get(row).and_then(|row| row.cells.get(column)).cloned().unwrap_or_default());
    let own_name = name.clone();
    let class = move || {
        let cell = cell.read();
        let marked = if state.place.read().cell.as_ref() == Some(&own_name) { " marked" } else { "" };
        let selected = if *state.selected_strategy.read() == cell.strategy { " selected" } else { "" };
        format!("mc {}{selected}{marked}", css_class(&cell))
    };
    view! {
        <td class=class data-focus-fallback=name.id() on:keydown=move |event| handle_key(state, (row, column), &event)>
            {
                let name = name.clone();
                move || content(state, &cell.get(), &name, &label)
            }
        </td>
    }
    .into_any()
}

fn handle_key(state: MatrixState, position: (usize, usize), event: &KeyboardEvent) {
    if event.ctrl_key() || event.meta_key() || event.alt_key() {
        return;
    }
    let page = state.page.read_untracked();
    let move_focus = |step| focus::move_to_next_cell(&page, position, step);
    let predict = |covered| {
        let row = page.rows.get(position.0)?;
        let cell = row.cells.get(position.1)?;
        let value = prediction_value(&CellName::new(&cell.strategy, &row.fault), covered);
        matches!(cell.state(), CellState::Unpredicted | CellState::Predicted(_))
            .then(|| state.submit(vec![("predict".to_owned(), value)]))
    };
    let is_handled = match event.key().as_str() {
        "ArrowLeft" => move_focus((0, -1)),
        "ArrowRight" => move_focus((0, 1)),
        "ArrowUp" => move_focus((-1, 0)),
        "ArrowDown" => move_focus((1, 0)),
        "c" => predict(true).is_some(),
        "n" => predict(false).is_some(),
        _ => false,
    };
    if is_handled {
        event.prevent_default();
    }
}

fn css_class(cell: &ShownCell) -> &'static str {
    match cell.state() {
        CellState::NotApplicable => "na",
        CellState::Unpredicted | CellState::Predicted(_) | CellState::Pending(_) => "un",
        CellState::Measured(result) if result.outdated => "inc",
        CellState::Measured(result) => match result.coverage {
            Coverage::Covered => "ok",
            Coverage::NotCovered => "nc",
            Coverage::NotApplicable => "na",
            Coverage::Inconclusive => "inc",
        },
    }
}

/// Renders the content of a matrix cell. `label` names the cell for screen readers. The main button or link always gets
/// the HTML id `name.id()`, so that keyboard navigation can find it.
fn content(state: MatrixState, cell: &ShownCell, name: &CellName, label: &str) -> AnyView {
    match cell.state() {
        CellState::NotApplicable => view! { <span title=NOT_APPLICABLE>"n/a"</span> }.into_any(),
        CellState::Unpredicted => view! {
            <PredictButtons name=name.clone() label=label.to_owned() id=name.id() />
        }
        .into_any(),
        CellState::Predicted(prediction) => change_or_run(name, label, prediction.covered),
        CellState::Pending(pending_run) => view! {
            <span class="mx-b" id=name.id() tabindex="-1">
                {prediction_sign(cell)}
                <AgreementSign agreement=Agreement::Open />
                <span class="go">{if pending_run == PendingRun::Runs { "runs …" } else { "waits" }}</span>
            </span>
        }
        .into_any(),
        CellState::Measured(result) => result_link(state, cell, result, name, label),
    }
}

/// The buttons with which the learner predicts "covered" or "not covered". `id` is the first button's HTML id.
#[component]
pub(super) fn PredictButtons(name: CellName, label: String, #[prop(optional)] id: Option<String>) -> impl IntoView {
    let button = |covered, id: Option<String>| {
        let answer = if covered { "Yes" } else { "No" };
        let label = format!("{label}: {answer}, {}", prediction_text(covered));
        view! { <button id=id name="predict" value=prediction_value(&name, covered) aria-label=label>{answer}</button> }
            .into_any()
    };
    view! { <span class="say"><span class="w">"Covered?"</span>{button(true, id)}{button(false, None)}</span> }
        .into_any()
}

fn change_or_run(name: &CellName, label: &str, covered: bool) -> AnyView {
    let (current, opposite) = (prediction_text(covered), prediction_text(!covered));
    let change = format!("{label}: you predicted {current}; predict {opposite} instead");
    let (value, run) = (prediction_value(name, !covered), format!("{label}: run to reveal"));
    view! {
        <button class="pg" name="predict" value=value aria-label=change.clone() title=change.clone()>
            <Icon name=prediction_icon(covered) />
        </button>
        <button class="mx-b" id=name.id() name="run" value=name.to_string() aria-label=run>
            <AgreementSign agreement=Agreement::Open />
            <span class="w">"run to reveal"</span>
        </button>
    }
    .into_any()
}

/// Renders the cell's result as a link that opens the details panel.
fn result_link(state: MatrixState, cell: &ShownCell, result: &Measured, name: &CellName, label: &str) -> AnyView {
    let coverage = result.coverage;
    let (label, icon, note) = if result.outdated {
        (format!("{label}: {coverage}, older script"), "help", Some("older script".to_owned()))
    } else {
        let label = format!("{label}: {}", coverage_text(coverage, result.limit()));
        (label, coverage_icon(coverage), result.limit().map(|limit| limit.to_string()))
    };
    let agreement = match cell.agreement() {
        Some(agreement) => view! { <AgreementSign agreement /> }.into_any(),
        None => view! { <span class="joint none" aria-hidden="true"></span> }.into_any(),
    };
    // Keep the leading space. Without it the link's visible words run together and no longer match its `aria-label`,
    // which voice control relies on.
    let note = note.map(|note| view! { <small>{format!(" {note}")}</small> });
    let (this, target) = (Some(name.clone()), Some(name.clone()));
    let class = move || if state.place.read().cell == this { "mx-b open" } else { "mx-b" };
    let href = move || format!("{}#cell", state.place.read().with_cell(target.clone()).href());
    view! {
        <a class=class id=name.id() href=href aria-label=label>
            {prediction_sign(cell)}
            {agreement}
            <Icon name=icon />
            <span><span class="w">{result.coverage.name()}</span>{note}</span>
        </a>
    }
    .into_any()
}

fn prediction_sign(cell: &ShownCell) -> AnyView {
    let Some(prediction) = cell.prediction else {
        return view! { <span class="pg" aria-hidden="true">"·"</span> }.into_any();
    };
    let label = format!("you predicted {}", prediction_text(prediction.covered));
    view! { <span class="pg" role="img" aria-label=label><Icon name=prediction_icon(prediction.covered) /></span> }
        .into_any()
}

/// Encodes a prediction for the form field `predict`, such as `redlock/clock-jump/covered`.
fn prediction_value(name: &CellName, covered: bool) -> String {
    format!("{name}/{}", if covered { "covered" } else { "not-covered" })
}

pub(super) fn prediction_text(covered: bool) -> &'static str {
    if covered { "covered" } else { "not covered" }
}

pub(super) fn prediction_icon(covered: bool) -> &'static str {
    if covered { "check" } else { "x" }
}

pub(super) fn coverage_icon(coverage: Coverage) -> &'static str {
    match coverage {
        Coverage::Covered => "check",
        Coverage::NotCovered => "oct",
        Coverage::NotApplicable => "minus",
        Coverage::Inconclusive => "help",
    }
}
