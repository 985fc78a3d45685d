//! One cell: four guesses, a run under way, or its outcome. Arrow keys move between cells, and 1 to 4 guess.

use domain::matrix::Coverage;
use domain::outcome::{Summary, TickOutcome};
use leptos::ev::KeyboardEvent;
use leptos::prelude::*;

use super::{detail, lock_title};
use crate::matrix::state::MatrixState;
use crate::matrix::{CellName, CellResult, CellState, PendingRun, Position, ShownCell, WhyImpossible, focus};
use crate::ui::icons::Icon;
use crate::ui::outcome::Chip;
use crate::ui::{memo, reactive};

pub(super) fn table_cell(state: MatrixState, position: Position) -> AnyView {
    let cell = state.select(move |page| page.cell(position).cloned().unwrap_or_default());
    let name = cell.read_untracked().name.clone();
    let is_selected = memo(move || state.query.read().cell.as_ref() == Some(&cell.read().name));
    let is_next = move || state.next_open.read().as_ref() == Some(&cell.read().name);
    let content = move || {
        let shown = cell.get();
        match shown.state() {
            CellState::Impossible(_) => status(&shown),
            CellState::Open => guesses(&shown),
            CellState::Lacking(_) | CellState::Pending(_) | CellState::Measured(_) => {
                let href = move || state.query.get().with_cell(cell.get().name).href();
                let current = move || is_selected.get().then_some("true");
                view! { <a class="og-link" id=shown.name.id() href=href aria-current=current>{status(&shown)}</a> }
                    .into_any()
            }
        }
    };
    view! {
        <td class:selected=is_selected class:mx-next=is_next data-focus-fallback=name.id() on:keydown=move |event| handle_key(state, position, &event)>
            <b class="mx-narrow">{lock_title(&name.strategy)}</b>
            {reactive(content)}
            {reactive(move || is_selected.get().then(|| detail::in_cell(state)))}
        </td>
    }
    .into_any()
}

fn handle_key(state: MatrixState, position: Position, event: &KeyboardEvent) {
    if event.ctrl_key() || event.meta_key() || event.alt_key() {
        return;
    }
    let page = state.page.read_untracked();
    let move_focus = |step| focus::move_to_next_cell(&page, position, step);
    let guess = |key: &str| {
        let outcome = TickOutcome::OF_A_TICK.get(key.parse::<usize>().ok()?.checked_sub(1)?)?;
        let cell = page.cell(position).filter(|cell| cell.state() == CellState::Open)?;
        state.submit(vec![("predict".to_owned(), guess_value(&cell.name, *outcome))]);
        Some(())
    };
    let is_handled = focus::arrow_step(event).map_or_else(|| guess(&event.key()).is_some(), move_focus);
    if is_handled {
        event.prevent_default();
    }
}

/// The value of the form field `predict`, such as `redlock/long-pause/twice`.
fn guess_value(name: &CellName, outcome: TickOutcome) -> String {
    format!("{name}/{}", outcome.name())
}

/// The buttons that guess and run. The first has the cell's id, by which the keyboard focus finds it.
pub(super) fn guesses(cell: &ShownCell) -> AnyView {
    let button = |outcome: TickOutcome| {
        let id = (outcome == TickOutcome::Once).then(|| cell.name.id());
        view! {
            <button id=id name="predict" value=guess_value(&cell.name, outcome) aria-label=outcome.title()>
                <Icon name=Chip::Tick(outcome).icon() />{outcome.name()}
            </button>
        }
        .into_any()
    };
    let label = format!("Your guess for {}", lock_title(&cell.name.strategy));
    let buttons = Vec::from(TickOutcome::OF_A_TICK.map(button));
    view! { <div class="mx-guess" role="group" aria-label=label>{buttons}</div>{guess_label(cell)} }.into_any()
}

/// The cell's chip, with the learner's guess and the notes.
pub(super) fn status(cell: &ShownCell) -> AnyView {
    let notes = cell.shown_result().map(notes).filter(|notes| !notes.is_empty());
    let notes = notes.map(|notes| view! { " " <span class="oc-notes">{notes.join(" · ")}</span> });
    view! { <span class="og-outcome">{chip(cell)}{guess_label(cell)}{notes}</span> }.into_any()
}

fn guess_label(cell: &ShownCell) -> Option<AnyView> {
    cell.guess_label().map(|text| view! { <i class="mx-said">{format!(" {text}")}</i> }.into_any())
}

pub(super) fn chip(cell: &ShownCell) -> AnyView {
    let (class, text) = match cell.state() {
        CellState::Impossible(WhyImpossible::NeedsStore) => ("og-none", "needs a store"),
        CellState::Impossible(WhyImpossible::NeedsLock) => ("og-none", "needs a lock"),
        CellState::Impossible(WhyImpossible::OtherKindOfLock) => ("og-none", "not for this lock"),
        CellState::Lacking(lack) => ("og-none", lack.label()),
        CellState::Open => ("og-none", "not run yet"),
        CellState::Pending(PendingRun::Waits) => ("mx-busy", "Waiting"),
        CellState::Pending(PendingRun::Runs) => ("mx-busy runs", "Running"),
        CellState::Measured(result) if result.coverage == Coverage::NotApplicable => ("og-none", "not possible here"),
        CellState::Measured(result) => {
            return result.summary().map_or(Chip::Inconclusive, Chip::of).view();
        }
    };
    view! { <span class=class>{text}</span> }.into_any()
}

fn notes(result: &CellResult) -> Vec<String> {
    let mut notes = result.summary().map(Summary::details).unwrap_or_default();
    notes.extend(result.limit().map(|limit| limit.to_string()));
    let has_failed = result.figures.as_ref().is_some_and(|figures| !figures.adapter_failures.is_empty());
    notes.extend(has_failed.then(|| "adapter failed".to_owned()));
    notes.extend(result.outdated.then(|| "older script".to_owned()));
    notes
}
