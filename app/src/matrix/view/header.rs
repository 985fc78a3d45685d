//! The header of the matrix page: what to do next, the learner's score, the guard and strategy selectors, the export
//! menu, and the button that runs all remaining cells.

use film::{guard_title, strategy_title};
use leptos::prelude::*;
use locks::guard::{Guard, guard_name};

use super::choice_link;
use super::menu::LinkMenu;
use crate::matrix::state::MatrixState;
use crate::matrix::{CellState, Columns, MatrixPage, PendingRun, Score};

pub(super) const MAIN_BUTTON_ID: &str = "main-button";

#[component]
pub(super) fn PageHeader(state: MatrixState) -> impl IntoView {
    let score = state.select(|page| page.score);
    let next = state.select(next_action);
    view! {
        <header class="mx-h">
            <div class="grow">
                <h1>"Which failure does your lock cover?"</h1>
                <p class="ink2">
                    "Each row is a fault, and each column a lock. A lock " <i>"covers"</i> " a fault if the tick is still \
                     paid exactly once, and not by a former holder. After a crash, the other replica retries the tick. Every result comes from a real run on this machine."
                </p>
            </div>
            <a class="btn btn-quiet" href="/systems">"Real systems"</a>
            <ExportMenu state />
            <MainButton state />
        </header>
        <p class="mx-next"><b>{move || next.get()}</b> " " <span>{move || score_text(score.get())}</span></p>
        <div class="mx-picks"><GuardLinks state /><StrategyLinks state /></div>
    }
    .into_any()
}

/// Says what a newcomer can do next in the table as it stands.
fn next_action(page: &MatrixPage) -> &'static str {
    let has = |is_wanted: fn(CellState) -> bool| page.cells().any(|cell| is_wanted(cell.state()));
    if has(|cell| matches!(cell, CellState::Predicted(_))) {
        "Now press “run to reveal” beside your guess."
    } else if has(|cell| matches!(cell, CellState::Pending(_))) {
        "Each run takes a few seconds, and its result appears in its cell."
    } else if has(|cell| matches!(cell, CellState::Measured(_))) {
        "Press a result to see why it came out that way."
    } else {
        "Pick any cell and guess: does that lock cover that fault? Press Yes or No."
    }
}

fn score_text(Score { predicted, revealed, right }: Score) -> AnyView {
    if predicted == 0 {
        return ().into_any();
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
        let title = guard_title(guard).to_owned();
        choice_link(state, title, move |place| (place.with_guard(guard).href(), place.guard == guard))
    });
    let guard = Memo::new(move |_| state.place.read().guard);
    let name = move || guard.get().map(|guard| view! { " In commands it is " <code>{guard.to_string()}</code> "." });
    view! {
        <div class="mx-check">
            <span>"Check at the bank"</span>
            <span class="seg guards" role="group" aria-label="Check at the bank">{links.collect_view()}</span>
            <p class="ink2">{move || guard_text(guard.get())}{name}</p>
        </div>
    }
    .into_any()
}

fn guard_text(guard: Option<Guard>) -> &'static str {
    match guard {
        None => "The bank takes everything, so the lock must also keep two replicas from running at once.",
        Some(Guard::MaxSeen) => {
            "Each holder gets a higher number, its fencing token. The bank refuses one below the highest it has seen."
        }
        Some(Guard::CurrentEpoch) => {
            "Each holder gets a higher number, its fencing token. The bank asks for the current one, and refuses others."
        }
        Some(Guard::UniqueSlot) => "The bank remembers which ticks it has paid, and refuses a repeat.",
    }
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
                <button class="btn" id=MAIN_BUTTON_ID name="run-all" value="all">
                    {format!("Reveal {count} without guessing")}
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
fn StrategyLinks(state: MatrixState) -> impl IntoView {
    let strategies = state.page.read_untracked().strategies.clone();
    let links = strategies.into_iter().map(|name| {
        choice_link(state, strategy_title(&name).unwrap_or(&name).to_owned(), move |place| {
            (place.with_strategy(&name).href(), state.selected_strategy.get() == name)
        })
    });
    let (class, other) = match state.place.read_untracked().columns {
        Columns::Main => ("mx-s few", format!("Show all {} strategies", locks::strategy::ALL.len())),
        Columns::All => ("mx-s", "Show only the lesson’s strategies".to_owned()),
    };
    view! {
        <nav class=class aria-label="Strategy shown">
            <span class="seg">{links.collect_view()}</span>
            // The table's columns are fixed, so this link loads a new page.
            <a class="btn" rel="external" href=move || state.place.read().with_other_columns().href()>{other}</a>
        </nav>
    }
    .into_any()
}
