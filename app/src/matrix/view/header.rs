//! The header of the matrix page: the learner's score, the guard and strategy selectors, the export menu, and the
//! button that runs all remaining cells.

use leptos::prelude::*;
use locks::guard::{Guard, guard_name};

use super::choice_link;
use super::menu::LinkMenu;
use crate::matrix::state::MatrixState;
use crate::matrix::{Columns, PendingRun, Score};

pub(super) const MAIN_BUTTON_ID: &str = "main-button";

#[component]
pub(super) fn PageHeader(state: MatrixState) -> impl IntoView {
    let score = state.select(|page| page.score);
    view! {
        <header class="mx-h">
            <div class="grow">
                <h1>"Which failure does your lock cover?"</h1>
                <p class="ink2">"Each result is measured on this machine. " {move || score_text(score.get())}</p>
            </div>
            <a class="btn" href="/systems">"Real systems"</a>
            <GuardLinks state />
            <ExportMenu state />
            <MainButton state />
        </header>
    }
    .into_any()
}

fn score_text(Score { predicted, revealed, right }: Score) -> AnyView {
    if predicted == 0 {
        return "Predict a cell with ✓ for covered or ✗ for not covered, and then run it.".into_any();
    }
    let cells = if predicted == 1 { " cell, " } else { " cells, " };
    if revealed == 0 {
        return view! { "You predicted " <b class="num">{predicted}</b> {cells} "and have run none yet." }.into_any();
    }
    let total = if revealed == predicted { "them".to_owned() } else { format!("{revealed} revealed") };
    let end = format!(" of {total} right.");
    view! { "You predicted " <b class="num">{predicted}</b> {cells} <b class="num">{right}</b> {end} }.into_any()
}

#[component]
fn GuardLinks(state: MatrixState) -> impl IntoView {
    let links = [None].into_iter().chain(Guard::ALL.map(Some)).map(|guard| {
        choice_link(state, guard_name(guard), move |place| (place.with_guard(guard).href(), place.guard == guard))
    });
    view! {
        <span class="field">
            <span>"Guard at the sink"</span>
            <span class="seg guards" role="group" aria-label="Guard at the sink">{links.collect_view()}</span>
        </span>
    }
    .into_any()
}

#[component]
fn ExportMenu(state: MatrixState) -> impl IntoView {
    let link = move |form: &'static str, text: &'static str| {
        let href = move || format!("/api/matrix/export?guard={}&form={form}", guard_name(state.place.read().guard));
        view! { <a href=href download="">{text}</a> }.into_any()
    };
    view! {
        <LinkMenu>
            <summary class="btn">"Export"</summary>
            <div class="pop pop-r">{link("markdown", "Markdown table")} {link("json", "JSON, with figures")}</div>
        </LinkMenu>
    }
    .into_any()
}

/// The button that runs all matrix cells that still need a result. While runs are unfinished, it cancels them instead.
#[component]
fn MainButton(state: MatrixState) -> impl IntoView {
    let count = |kind| state.select(move |page| page.unfinished_runs().filter(|run| *run == kind).count());
    let (running, waiting) = (count(PendingRun::Runs), count(PendingRun::Waits));
    let remaining = state.select(|page| page.cells().filter(|cell| cell.needs_run()).count());
    let is_busy = Memo::new(move |_| running.get() + waiting.get() > 0);
    let progress = move || format!("{} running, {} waiting", running.get(), waiting.get());
    let content = move || {
        if is_busy.get() {
            return view! {
                <span class="muted num mx-p">{progress}</span>
                <button class="btn" id=MAIN_BUTTON_ID name="cancel" value="all">"Cancel"</button>
            }
            .into_any();
        }
        match remaining.get() {
            0 => view! { <span class="muted mx-p" id=MAIN_BUTTON_ID tabindex="-1">"all revealed"</span> }.into_any(),
            count => view! {
                <button class="btn btn-main" id=MAIN_BUTTON_ID name="run-all" value="all">
                    {format!("Reveal {count} more")}
                </button>
            }
            .into_any(),
        }
    };
    content.into_any()
}

/// Links that select a strategy. A narrow screen then shows only that strategy's column, and a wide screen scrolls to
/// it.
#[component]
pub(super) fn StrategyLinks(state: MatrixState) -> impl IntoView {
    let strategies = state.page.read_untracked().strategies.clone();
    let links = strategies.into_iter().map(|name| {
        choice_link(state, name.clone(), move |place| {
            (place.with_strategy(&name).href(), state.selected_strategy.get() == name)
        })
    });
    let other = match state.place.read_untracked().columns {
        Columns::Main => format!("Show all {} strategies", locks::strategy::ALL.len()),
        Columns::All => "Show only the lesson’s strategies".to_owned(),
    };
    view! {
        <nav class="mx-s" aria-label="Strategy shown">
            <span class="seg">{links.collect_view()}</span>
            // The table's columns are fixed, so this link loads a new page.
            <a class="btn" rel="external" href=move || state.place.read().with_other_columns().href()>{other}</a>
            <a class="btn btn-quiet" href="/lesson/glossary">"These names in the lesson’s words"</a>
        </nav>
    }
    .into_any()
}
