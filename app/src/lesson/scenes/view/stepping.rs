//! The controls of a run that the learner steps by hand.

use film::turns::Turn;
use leptos::prelude::*;

use super::controls::{QUIET, actions, hint, prose, submit};
use crate::lesson::scenes::data::{Hints, RunStatus};
use crate::lesson::scenes::state::SceneState;

pub(super) fn step(state: SceneState) -> AnyView {
    // When no replica is waiting for the learner, disable the step buttons instead of removing them, so that the layout
    // does not shift.
    let turns = Memo::new(move |before: Option<&Vec<Turn>>| match state.status() {
        Some(RunStatus::Waiting { turns, .. }) => turns,
        _ => before.into_iter().flatten().map(|turn| Turn { until: None, ..turn.clone() }).collect(),
    });
    let can_undo = Signal::derive(move || matches!(state.status(), Some(RunStatus::Waiting { can_undo: true, .. })));
    let back = focusable_submit("btn", "back", String::new(), can_undo, "Step back".into_any());
    let restart = submit(QUIET, "open", &state.cell().unwrap_or_default().stage, "Start again");
    let hints = Memo::new(move |_| state.learned.read().hints.clone());
    view! {
        <p class="dock-k">"Your move"</p>
        {state.scene(|scene| prose(&scene.html))}
        <form class="opts turns" method="post" action=state.address()>
            <For each=move || 0..turns.read().len() key=|index| *index children=move |index| turn(turns, index) />
        </form>
        {actions(state, vec![back, restart])}
        <div role="status">{move || help(hints.get(), turns.read().iter().any(|turn| turn.until.is_some()))}</div>
    }
    .into_any()
}

fn turn(turns: Memo<Vec<Turn>>, index: usize) -> AnyView {
    let turn = move || turns.read().get(index).cloned().unwrap_or_default();
    let replica = untrack(turn).replica;
    let label = view! {
        <kbd aria-hidden="true">{index + 1}</kbd>
        <span>
            <b>{format!("Step {replica}")}</b>
            <small>{move || turn().heard}</small>
            <small>{move || format!("Next: {} ", turn().next)} <code>{move || turn().command}</code></small>
        </span>
    };
    focusable_submit("opt", "step", replica, Signal::derive(move || turn().until.is_some()), label.into_any())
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

fn help(hints: Option<Hints>, can_step: bool) -> AnyView {
    match hints {
        _ if !can_step => ().into_any(),
        None => view! { <p class="reply">"You did it. Keep stepping until both replicas finish. Watch the bank."</p> }
            .into_any(),
        Some(hints) if hints.is_too_late => open_hints(&hints),
        Some(Hints { texts: [nudge, pointer, moves], .. }) => {
            (hint("A hint", &nudge), hint("A clearer hint", &pointer), hint("The solution", &moves)).into_any()
        }
    }
}

/// Renders the three hints, with the first visible and the others collapsed.
pub(super) fn open_hints(hints: &Hints) -> AnyView {
    let [nudge, pointer, moves] = &hints.texts;
    view! { <p class="reply" inner_html=nudge.clone()></p> {hint("A clearer hint", pointer)} {hint("The solution", moves)} }
        .into_any()
}
