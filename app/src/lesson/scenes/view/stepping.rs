//! The controls of a run that the learner steps by hand.

use domain::strategy::Anchor;
use leptos::prelude::*;

use super::controls::{QUIET, actions, body, heading, hint, submit};
use super::{orders, questions};
use crate::lesson::scenes::data::Hints;
use crate::lesson::scenes::state::SceneState;
use crate::theatre::marks::badge;
use crate::theatre::screening::RunStatus;
use crate::ui::{memo, reactive};

/// The dock's content. `fallback` has the buttons for a browser without scripts.
pub(super) fn step(state: SceneState, fallback: AnyView) -> AnyView {
    let can_undo = Signal::derive(move || matches!(state.status(), Some(RunStatus::Waiting { can_undo: true, .. })));
    let back = focusable_submit("btn", "back", String::new(), can_undo, "Undo".into_any());
    let script = state.learned.read_untracked().run.as_ref().map(|run| run.script.clone()).unwrap_or_default();
    let hints = memo(move || state.learned.read().hints.clone());
    let is_all_sent = memo(move || {
        let show = state.player.show.read();
        let last = show.frame(0, show.last_cut());
        last.is_some_and(|frame| frame.replicas.iter().all(|replica| replica.state().is_final()))
    });
    let content = view! {
        <ol class="sent">{reactive(move || moves(state))}</ol>
        <div class="dock-foot">
            <div role="status">{reactive(move || help(hints.get(), is_all_sent.get()))}</div>
            {actions(state, vec![back, submit(QUIET, "open", &script, "Start again"), show_me(&script)])}
        </div>
        {fallback}
    };
    (goal(state), body(content)).into_any()
}

pub(super) fn goal(state: SceneState) -> AnyView {
    heading(&questions::with_guess(state, "Your goal"), &state.scene(|scene| scene.goal.clone()))
}

pub(super) fn show_me(script: &str) -> AnyView {
    submit(QUIET, "solve", script, "Show me")
}

/// The first word of each command that the stage has shown.
fn moves(state: SceneState) -> AnyView {
    let commands = orders::answered(&state.player.show.read(), 0, state.player.at.get());
    let moves = commands.iter().map(|message| {
        let word = message.command.split_whitespace().next().unwrap_or("pay").to_owned();
        view! { <li>{badge(&message.replica)}<code>{word}</code></li> }
    });
    let label = if commands.is_empty() { "Press the button on a replica’s card to move it." } else { "Sent so far:" };
    (view! { <li class="label">{label}</li> }, moves.collect_view()).into_any()
}

/// The button on a replica's card. It shows the command that waits at the replica's gate, even while the stage is
/// still catching up.
pub(super) fn button(state: SceneState, index: usize) -> AnyView {
    let replica = memo(move || {
        let show = state.player.show.read();
        show.frame(0, show.last_cut()).and_then(|frame| frame.replicas.get(index).cloned()).unwrap_or_default()
    });
    let name = replica.read_untracked().name.clone();
    let is_enabled = Signal::derive(move || match state.status() {
        Some(RunStatus::Waiting { turns, .. }) => {
            turns.iter().any(|turn| turn.replica == replica.read().name && turn.until.is_some())
        }
        _ => false,
    });
    let command = move || {
        let replica = replica.get();
        let text = match replica.marker {
            _ if replica.state().is_final() => "nothing left to send".to_owned(),
            Some(Anchor::Work) => "sumInvoices()".to_owned(),
            _ => replica.next?,
        };
        Some(view! { <code>{text}</code> })
    };
    let label = view! { <kbd aria-hidden="true">{index + 1}</kbd><b>{format!("Step {name}")}</b>{reactive(command)} };
    let button = focusable_submit("st-step", "step", name, is_enabled, label.into_any());
    view! { <form class="st-hand" method="post" action=state.address()>{button}</form> }.into_any()
}

/// A submit button that keeps the keyboard focus when it becomes disabled.
fn focusable_submit(
    class: &'static str,
    name: &'static str,
    value: String,
    is_enabled: Signal<bool>,
    label: AnyView,
) -> AnyView {
    let kind = move || if is_enabled.get() { "submit" } else { "button" };
    let is_disabled = move || (!is_enabled.get()).to_string();
    view! { <button class=class type=kind name=name value=value aria-disabled=is_disabled>{label}</button> }.into_any()
}

fn help(hints: Option<Hints>, is_all_sent: bool) -> AnyView {
    match hints {
        None if is_all_sent => ().into_any(),
        None => view! { <p class="reply">"That’s it. Keep stepping to the end, and watch the bank."</p> }.into_any(),
        Some(hints) if hints.is_too_late => open_hints(&hints),
        Some(Hints { texts: [nudge, pointer, moves], .. }) => {
            let hints = (hint("A hint", &nudge), hint("A clearer hint", &pointer), hint("The solution", &moves));
            view! { <div class="hint-row">{hints}</div> }.into_any()
        }
    }
}

/// Renders the three hints, with the first visible and the others collapsed.
pub(super) fn open_hints(hints: &Hints) -> AnyView {
    let [nudge, pointer, moves] = &hints.texts;
    view! {
        <p class="reply" inner_html=nudge.clone()></p>
        <div class="hint-row">{hint("A clearer hint", pointer)} {hint("The solution", moves)}</div>
    }
    .into_any()
}
