//! The buttons below the grid: more rows and columns, the score, running what is left, and the export.

use leptos::prelude::*;

use super::menu::LinkMenu;
use crate::matrix::state::MatrixState;
use crate::matrix::{MatrixQuery, Score, Subset};
use crate::ui::icons::Icon;
use crate::ui::reactive;

const RUN_BUTTON_ID: &str = "main-button";

pub(super) fn actions(state: MatrixState) -> AnyView {
    let score = move || match state.page.read().score {
        Score { checked: 0, .. } => None,
        Score { checked: 1, right } => Some(format!("{right} of 1 guess right")),
        Score { checked, right } => Some(format!("{right} of {checked} guesses right")),
    };
    let tried_note = move || {
        let count = state.page.read().tried_extra_cells;
        (count > 0 && state.query.read().rows == Subset::Main)
            .then(|| format!("You have tried {count} under More faults"))
    };
    view! {
        <div class="mx-actions">
            {more_or_fewer_link(state, "faults", |query| &mut query.rows)}
            {more_or_fewer_link(state, "locks", |query| &mut query.columns)}
            <span class="grow muted mx-wide">{reactive(tried_note)}</span>
            <span class="muted mx-score">{reactive(score)}</span>
            {run_or_cancel_button(state)}
            {export_menu(state)}
        </div>
    }
    .into_any()
}

/// The link that shows more or fewer rows or columns, which `noun` names. Fewer also ends the selection, which may not
/// be among them.
pub(super) fn more_or_fewer_link(
    state: MatrixState,
    noun: &'static str,
    subset: fn(&mut MatrixQuery) -> &mut Subset,
) -> AnyView {
    let shows_all = move || *subset(&mut state.query.get()) == Subset::All;
    let href = state.href(move |mut query| {
        *subset(&mut query) = if shows_all() { Subset::Main } else { Subset::All };
        if shows_all() { query.with_fault(None) } else { query }
    });
    let label = move || {
        let (icon, word) = if shows_all() { ("minus", "Fewer") } else { ("plus", "More") };
        view! { <Icon name=icon />{format!("{word} {noun}")} }
    };
    view! { <a class="btn mx-pill" href=href>{reactive(label)}</a> }.into_any()
}

/// The button that runs the shown cells without a result. While runs are unfinished, it cancels them instead.
pub(super) fn run_or_cancel_button(state: MatrixState) -> AnyView {
    let action = state.select(|page| {
        let has_cells_to_run =
            page.cells().any(|cell| if page.race.is_some() { cell.lane_needs_run() } else { cell.needs_run() });
        let (name, text) = match (page.unfinished, &page.race) {
            (0, None) if has_cells_to_run => ("run-all", "Run the rest".to_owned()),
            (0, None) => return None,
            (0, Some(_)) => ("race", if has_cells_to_run { "Run the race" } else { "Run all again" }.to_owned()),
            (1, _) => ("cancel", "Cancel the run".to_owned()),
            (count, _) => ("cancel", format!("Cancel {count} runs")),
        };
        Some((name, text, page.race.is_some() && has_cells_to_run && page.unfinished == 0))
    });
    let value = move || state.query.get().race.unwrap_or_else(|| "all".to_owned());
    let button = move || match action.get() {
        Some((name, text, is_main)) => {
            view! { <button class="btn" class:btn-main=is_main id=RUN_BUTTON_ID name=name value=value>{text}</button> }
                .into_any()
        }
        None => view! { <span class="muted" id=RUN_BUTTON_ID tabindex="-1">"All have run"</span> }.into_any(),
    };
    view! { <span class="mx-run" data-focus-fallback=RUN_BUTTON_ID>{reactive(button)}</span> }.into_any()
}

fn export_menu(state: MatrixState) -> AnyView {
    let link = move |format: &'static str, text: &'static str| {
        let href =
            move || format!("/api/matrix/export?form={format}{}", state.query.read().query_string().replace('?', "&"));
        view! { <a href=href download="">{text}</a> }.into_any()
    };
    view! {
        <LinkMenu>
            <summary class="btn btn-quiet">"Export"</summary>
            <div>{link("markdown", "Markdown table")} {link("json", "JSON, with figures")}</div>
        </LinkMenu>
    }
    .into_any()
}
