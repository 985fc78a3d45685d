//! The panel below the stage in the scene with many replicas. The learner turns the lock and the idempotency key on and
//! off, and the results fill a table.
//!
//! The scene lists its runs in this order: only the lock (the run that the learner predicts), only the key, both,
//! neither, and a control run in which no replica is late.

use leptos::prelude::*;

use super::controls::{MAIN_BUTTON, QUIET_BUTTON, actions, submit};
use super::switches::{cell, current, goal, preview_selected_run, story, switch};
use super::{dock, result};
use crate::lesson::scenes::data::SceneRunData;
use crate::lesson::scenes::state::{ScenePhase, SceneState};
use crate::ui::icons::Icon;

/// A row of the table.
#[derive(Clone, Copy)]
struct FleetRow {
    has_lock: bool,
    has_key: bool,
    /// The index of its run in the scene.
    run: usize,
}

const ROWS: [FleetRow; 4] = [
    FleetRow { has_lock: false, has_key: false, run: 3 },
    FleetRow { has_lock: false, has_key: true, run: 1 },
    FleetRow { has_lock: true, has_key: false, run: PREDICTED_RUN },
    FleetRow { has_lock: true, has_key: true, run: 2 },
];
const PREDICTED_RUN: usize = 0;
const CONTROL_RUN: usize = 4;

pub(super) fn dock(state: SceneState, phase: ScenePhase) -> AnyView {
    let shown_run = state.single_run();
    let shown_index = state.scene(|scene| scene.runs.iter().position(|run| Some(run) == shown_run.as_ref()));
    let is_complete = state.scene(|scene| state.learner.read().is_complete(scene));
    let mut ended_run = shown_run.filter(|_| phase == ScenePhase::Done);
    if let Some(run) = ended_run.as_mut().filter(|_| shown_index == Some(PREDICTED_RUN) && !is_complete)
        && let Some(correction) = state.scene(|scene| result::correction(scene, &state.learner.read()))
    {
        run.after = format!("{correction} {}", run.after);
    }
    let story = story(state, ended_run, is_complete && shown_index != Some(CONTROL_RUN));
    let buttons = match phase {
        ScenePhase::Watch => dock::playing(state, None),
        _ if is_complete => form(state, shown_index, "btn", result::continue_buttons(state)),
        _ => {
            let goal = view! { <ul class="nights-goals">{goal("Run each setting to fill the table", false)}</ul> };
            (goal, form(state, shown_index, MAIN_BUTTON, Vec::new())).into_any()
        }
    };
    view! { <div class="nights">{story}{table(state, shown_index)}<div class="nights-play">{buttons}</div></div> }
        .into_any()
}

fn run_at(state: SceneState, index: usize) -> SceneRunData {
    state.scene(|scene| scene.runs.get(index).cloned()).unwrap_or_default()
}

/// The switches begin as in the run that is shown.
fn form(state: SceneState, shown_index: Option<usize>, class: &'static str, mut last_row: Vec<AnyView>) -> AnyView {
    let row = ROWS.into_iter().find(|row| Some(row.run) == shown_index);
    let has_lock = RwSignal::new(row.is_none_or(|row| row.has_lock));
    let has_key = RwSignal::new(row.is_some_and(|row| row.has_key));
    let script = move || {
        let row = ROWS.into_iter().find(|row| row.has_lock == has_lock.get() && row.has_key == has_key.get())?;
        Some(run_at(state, row.run).script)
    };
    preview_selected_run(state, script);
    last_row.push(submit(QUIET_BUTTON, "open", &run_at(state, CONTROL_RUN).script, "What if nobody is late?"));
    view! {
        <form class="acts with-scripts" method="post" action=state.address()>
            {switch("Lock", has_lock)}
            {switch("Idempotency key", has_key)}
            <button class=class name="open" value=script><Icon name="play" />"Run the night"</button>
        </form>
        {actions(state, last_row)}
    }
    .into_any()
}

fn table(state: SceneState, shown_index: Option<usize>) -> AnyView {
    let rows = ROWS.map(|row| {
        let run = run_at(state, row.run);
        let jobs = state.learner.read().results.get(&run.script).and_then(|stored| Some(stored.result.tally?.jobs));
        view! {
            <tr>
                <th scope="row">{run.label.clone()}</th>
                <td class="nights-jobs">{jobs.map_or_else(|| "–".to_owned(), |jobs| jobs.to_string())}</td>
                <td aria-current=current(state, shown_index == Some(row.run))>{cell(state, &run)}</td>
            </tr>
        }
        .into_any()
    });
    view! {
        <form method="post" action=state.address()>
            <table aria-label="Your runs">
                <thead><tr><th scope="col">"With"</th><th scope="col">"Jobs run"</th><th scope="col">"Payments"</th></tr></thead>
                <tbody>{rows}</tbody>
            </table>
        </form>
    }
    .into_any()
}
