//! The control panel for step-by-step mode. Its buttons advance one replica, undo the last move, or skip ahead by one
//! lease duration.

use leptos::prelude::*;
use serde_json::json;

use super::keys::is_shortcut;
use super::moves::Moves;
use super::view_state::{ViewState, view_state};
use crate::run::steps::{MoveHistory, NextStep, next_steps};
use crate::ui::badge::Badge;

/// What a button of the panel does.
enum Command {
    Step(String),
    Undo,
    ElapseLease,
}

/// The step-by-step panel. It is shown only in runs whose replicas stop at gates.
#[component]
pub(crate) fn Steps() -> impl IntoView {
    let state = view_state();
    let steps = Memo::new(move |_| state.with_live(|stage| next_steps(stage, &state.schedule.read())));
    let lease_ms = Memo::new(move |_| state.with_live(|stage| stage.setup.lease_ms));
    let moves = Moves::watch(state);
    let run = Callback::new(move |command| match command {
        Command::Step(replica) => step(state, &replica),
        Command::Undo => moves.undo(),
        Command::ElapseLease => state.act(json!({ "elapse": { "ms": lease_ms.get_untracked() } })),
    });
    Effect::new(move |_| {
        let listener = window_event_listener(leptos::ev::keydown, move |event| {
            if event.key() == "z" && is_shortcut(&event) {
                event.prevent_default();
                moves.undo();
            }
        });
        on_cleanup(move || listener.remove());
    });
    view! {
        <div class="panel wide steps" role="group" aria-label="Step by step">
            <StepLines steps run />
            <UndoLine history=moves.history.into() is_undoing=moves.is_undoing run />
            <ElapseLine lease_ms run />
        </div>
    }
    .into_any()
}

/// Renders the step-by-step panel as HTML, for the HTTP API. `history` is `None` if the run has ended.
#[cfg(feature = "ssr")]
pub fn html(stage: &crate::run::state::RunState, schedule: &str, history: Option<MoveHistory>) -> String {
    crate::ui::static_html(|| {
        let run = Callback::new(|_| {});
        view! {
            <StepLines steps=next_steps(stage, schedule) run />
            {history.is_some().then(|| view! { <UndoLine history=Signal::stored(history) is_undoing=false run /> })}
            <ElapseLine lease_ms=stage.setup.lease_ms run />
        }
        .into_any()
    })
}

fn button_class(is_enabled: bool) -> &'static str {
    if is_enabled { "btn btn-s" } else { "btn btn-s off" }
}

#[component]
fn StepLines(#[prop(into)] steps: Signal<Vec<NextStep>>, run: Callback<Command>) -> impl IntoView {
    let replicas = move || steps.get().into_iter().map(|step| step.replica).enumerate();
    let line = move |(index, replica): (usize, String)| {
        let step = Memo::new(move |_| steps.read().get(index).cloned().unwrap_or_default());
        view! { <StepLine replica digit=index + 1 step run /> }
    };
    view! { <For each=replicas key=Clone::clone children=line /> }.into_any()
}

/// Renders one replica's next step and its "Step" button. `digit` is the button's keyboard shortcut.
#[component]
fn StepLine(replica: String, digit: usize, step: Memo<NextStep>, run: Callback<Command>) -> impl IntoView {
    view! {
        <div class="step">
            <button
                class=move || button_class(step.read().is_possible)
                data-step=replica.clone()
                aria-disabled=move || (!step.read().is_possible).to_string()
                on:click=move |_| run.run(Command::Step(step.get_untracked().replica))
            >
                <kbd>{digit}</kbd>"Step "<Badge name=replica.clone() />
            </button>
            <b data-m=format!("g:{replica}")>{move || step.read().position.clone()}</b>
            <code class="scroll-x" data-m=format!("n:{replica}")>{move || step.read().detail.clone()}</code>
        </div>
    }
    .into_any()
}

#[component]
fn UndoLine(
    history: Signal<Option<MoveHistory>>,
    #[prop(into)] is_undoing: Signal<bool>,
    run: Callback<Command>,
) -> impl IntoView {
    // Memoize the move history, so that an unchanged history causes no render. Screen readers would announce the status
    // again after each render.
    let history = Memo::new(move |_| history.get());
    let has_moves = move || history.read().as_ref().is_some_and(|history| history.moves > 0);
    let status = move || match is_undoing.get() {
        true => "Repeating the earlier moves …".into_any(),
        false => history.get().map(|history| view! { <MoveCount history /> }).into_any(),
    };
    view! {
        <div class="step">
            <button
                class=move || button_class(has_moves())
                data-back=""
                aria-disabled=move || (!has_moves()).to_string()
                aria-busy=move || is_undoing.get().then_some("true")
                on:click=move |_| run.run(Command::Undo)
            >
                <kbd>"z"</kbd>"Step back"
            </button>
            <span class="muted" role="status">{status}</span>
        </div>
    }
    .into_any()
}

#[component]
fn MoveCount(history: MoveHistory) -> impl IntoView {
    let MoveHistory { moves, address, taken_back } = history;
    let count = match moves {
        0 => "No moves yet.".to_owned(),
        1 => "1 move. ".to_owned(),
        _ => format!("{moves} moves. "),
    };
    let text = match taken_back.is_empty() {
        true => count.into_any(),
        false => view! { "Taken back: "<code>{taken_back}</code>{format!(". {count}")} }.into_any(),
    };
    let link = (moves > 0).then(|| view! { <a href=address rel="external">"Link to these moves"</a> });
    view! { <span>{text}{link}</span> }.into_any()
}

#[component]
fn ElapseLine(#[prop(into)] lease_ms: Signal<u64>, run: Callback<Command>) -> impl IntoView {
    let note = move || {
        let seconds = lease_ms.get() as f64 / 1000.0;
        format!("Brings every lease {seconds} s closer to expiry. The replicas do not move until you step them.")
    };
    view! {
        <div class="step">
            <button class="btn btn-s" on:click=move |_| run.run(Command::ElapseLease)>"Let a lease go by"</button>
            <span class="muted hide-s">{note}</span>
        </div>
    }
    .into_any()
}

/// Let a replica take one step, if it is stopped at a gate.
pub(crate) fn step(state: ViewState, name: &str) {
    let is_waiting = untrack(|| {
        state.with_live(|stage| {
            stage.replicas.get(name).is_some_and(|replica| replica.attempts.values().any(|one| one.gate.is_some()))
        })
    });
    if is_waiting {
        state.act(json!({ "advance": { "replica": name } }));
    }
}
