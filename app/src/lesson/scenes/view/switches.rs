//! The panel below the stage in the scene about a network partition. The learner picks a lock and up to two faults, and
//! the results fill a table. The scene lists its runs in the order of that table, row by row.
//!
//! The other scenes with switches reuse this module's switch, goals and table cells.

use domain::outcome::{Summary, TickOutcome};
use leptos::prelude::*;

use super::controls::{MAIN_BUTTON, actions, heading, intro};
use super::{dock, result};
use crate::lesson::scenes::data::SceneRunData;
use crate::lesson::scenes::state::{ScenePhase, SceneState};
use crate::ui::icons::Icon;
use crate::ui::outcome::Chip;
use crate::ui::rebuilt;

/// The number of columns in the table. The run in `row` and `column` has the index `row * LOCK_COUNT + column`.
const LOCK_COUNT: usize = 2;
const GOALS: [(TickOutcome, &str); 2] =
    [(TickOutcome::Twice, "Get it paid twice"), (TickOutcome::Never, "Leave it unpaid")];
const ROWS: [(PartitionFaults, &str); 4] = [
    (PartitionFaults { is_cut: false, is_dead: false }, "healthy"),
    (PartitionFaults { is_cut: false, is_dead: true }, "dead"),
    (PartitionFaults { is_cut: true, is_dead: false }, "cut off"),
    (PartitionFaults { is_cut: true, is_dead: true }, "cut off, and dead"),
];

#[derive(Clone, Copy, PartialEq, Eq)]
struct PartitionFaults {
    is_cut: bool,
    is_dead: bool,
}

pub(super) fn dock(state: SceneState, phase: ScenePhase) -> AnyView {
    let shown_run = state.single_run();
    let shown_index = state.scene(|scene| scene.runs.iter().position(|run| Some(run) == shown_run.as_ref()));
    let is_complete = state.scene(|scene| state.learner.read().is_complete(scene));
    let has_cut = shown_index.is_some_and(|shown_index| ROWS[shown_index / LOCK_COUNT].0.is_cut);
    let story = story(state, shown_run.filter(|_| phase == ScenePhase::Done), is_complete && has_cut);
    let buttons = match phase {
        ScenePhase::Watch => dock::playing(state, None),
        _ => form(state, shown_index.unwrap_or(0), is_complete),
    };
    let continue_buttons =
        (is_complete && phase != ScenePhase::Watch).then(|| actions(state, result::continue_buttons(state)));
    view! {
        <div class="nights">
            {story}
            {table(state, shown_index)}
            <div class="nights-play">{(!is_complete).then(|| goals(state))}{buttons}{continue_buttons}</div>
        </div>
    }
    .into_any()
}

/// The ending of the run on the stage, and the introduction before a run or once the switches have chosen another.
pub(super) fn story(state: SceneState, ended_run: Option<SceneRunData>, is_complete: bool) -> AnyView {
    let has_ended = ended_run.is_some();
    rebuilt(
        move || has_ended && state.player.last() > 0,
        move |is_shown| match ended_run.clone().filter(|_| is_shown) {
            Some(run) => ending(state, run, is_complete),
            None => intro(state),
        },
    )
}

/// Keeps the stage on the opening frame of the run that the switches select.
pub(super) fn preview_selected_run(state: SceneState, script: impl Fn() -> Option<String> + 'static) {
    let set_stage = move |script: &Option<String>| {
        let opening = state.scene(|scene| {
            let index = scene.runs.iter().position(|run| Some(&run.script) == script.as_ref())?;
            scene.runs[..=index].iter().rev().find_map(|run| run.opening.clone())
        });
        if let Some(opening) = opening {
            state.player.update(opening);
        }
    };
    Effect::watch(script, move |script, _, _| untrack(|| set_stage(script)), false);
}

/// Says why the run ended as it did, and adds the scene's conclusion once it is complete.
pub(super) fn ending(state: SceneState, run: SceneRunData, is_complete: bool) -> AnyView {
    let (head, conclusion) = match is_complete {
        true => state.scene(|scene| (heading("", &scene.headline), scene.after.clone())),
        false => (heading("What happened", &run.label), String::new()),
    };
    view! { <div>{head}<div id="lede" class="lede" inner_html=format!("<p>{}</p>{conclusion}", run.after)></div></div> }
        .into_any()
}

fn outcome(state: SceneState, run: &SceneRunData) -> Option<Summary> {
    state.learner.read().results.get(&run.script)?.result.outcome.clone()
}

fn goals(state: SceneState) -> AnyView {
    let goal = |(wanted, title): (TickOutcome, &str)| {
        let is_reached = state.scene(|scene| {
            scene.runs.iter().any(|run| outcome(state, run).is_some_and(|summary| summary.outcome == wanted))
        });
        goal(title, is_reached)
    };
    view! { <ul class="nights-goals">{GOALS.map(goal)}</ul> }.into_any()
}

/// One item in a list of goals.
pub(super) fn goal(title: &str, is_reached: bool) -> AnyView {
    let (icon, label) = if is_reached { ("check", "Reached: ") } else { ("flag", "Your goal: ") };
    view! { <li class:reached=is_reached><Icon name=icon /><span class="sr">{label}</span>{title.to_owned()}</li> }
        .into_any()
}

/// The switches begin as in the run with this index.
fn form(state: SceneState, index: usize, is_complete: bool) -> AnyView {
    let lock_index = RwSignal::new(index % LOCK_COUNT);
    let (faults, _) = ROWS[index / LOCK_COUNT];
    let is_cut = RwSignal::new(faults.is_cut);
    let is_dead = RwSignal::new(faults.is_dead);
    let script = move || {
        let chosen = PartitionFaults { is_cut: is_cut.get(), is_dead: is_dead.get() };
        let row = ROWS.iter().position(|(faults, _)| *faults == chosen)?;
        state.scene(|scene| Some(scene.runs.get(row * LOCK_COUNT + lock_index.get())?.script.clone()))
    };
    preview_selected_run(state, script);
    let locks = lock_names(state).into_iter().enumerate().map(|(column, name)| {
        let is_pressed = move || (lock_index.get() == column).to_string();
        view! { <button type="button" aria-pressed=is_pressed on:click=move |_| lock_index.set(column)>{name}</button> }
    });
    view! {
        <form class="acts with-scripts" method="post" action=state.address()>
            <span class="seg" role="group" aria-label="Lock">{locks.collect_view()}</span>
            {switch("Cut A off", is_cut)}
            {switch("Crash A", is_dead)}
            <button class=if is_complete { "btn" } else { MAIN_BUTTON } name="open" value=script><Icon name="play" />"Run the night"</button>
        </form>
    }
    .into_any()
}

pub(super) fn switch(label: &str, is_on: RwSignal<bool>) -> AnyView {
    view! {
        <button type="button" class="btn" role="switch" aria-checked=move || is_on.get().to_string() on:click=move |_| is_on.set(!is_on.get())>
            <i class="lab-toggle"></i>{label.to_owned()}
        </button>
    }
    .into_any()
}

fn lock_names(state: SceneState) -> Vec<String> {
    state.scene(|scene| scene.runs.iter().take(LOCK_COUNT).map(|run| run.label.clone()).collect())
}

fn table(state: SceneState, shown_index: Option<usize>) -> AnyView {
    let heads = lock_names(state).into_iter().map(|name| view! { <th scope="col">{name}</th> });
    let rows = ROWS.into_iter().enumerate().map(|(row, (_, name))| {
        let cells = (row * LOCK_COUNT..(row + 1) * LOCK_COUNT).map(|index| {
            let content = state.scene(|scene| scene.runs.get(index).map(|run| cell(state, run)));
            view! { <td aria-current=current(state, shown_index == Some(index))>{content}</td> }
        });
        view! { <tr><th scope="row">{name}</th>{cells.collect_view()}</tr> }.into_any()
    });
    view! {
        <form method="post" action=state.address()>
            <table aria-label="Your runs">
                <thead><tr><th scope="col">"A is"</th>{heads.collect_view()}</tr></thead>
                <tbody>{rows.collect_view()}</tbody>
            </table>
        </form>
    }
    .into_any()
}

/// Marks the cell of the open run, for as long as that run is on the stage.
pub(super) fn current(state: SceneState, is_open: bool) -> impl Fn() -> Option<&'static str> + use<> {
    move || (is_open && state.player.last() > 0).then_some("true")
}

/// Without scripts the switches cannot work, so an empty cell starts its run.
pub(super) fn cell(state: SceneState, run: &SceneRunData) -> AnyView {
    let script = run.script.clone();
    match outcome(state, run) {
        Some(summary) => {
            view! { <button name="watch" value=script title="Watch again">{Chip::of(&summary).view()}</button> }
                .into_any()
        }
        None => view! {
            <span class="muted with-scripts">"no result yet"</span>
            <button class="link without-scripts" name="open" value=script>"Run it"</button>
        }
        .into_any(),
    }
}
