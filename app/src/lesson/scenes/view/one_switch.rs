//! The panel below the stage in a scene with two runs and one switch. The learner watches the first run, and then turns
//! on the switch to start the second.

use leptos::prelude::*;

use super::controls::{MAIN_BUTTON, actions, intro};
use super::switches::{cell, current, ending, goal, preview_selected_run, switch};
use super::{dock, result};
use crate::lesson::scenes::data::{SceneRunData, SceneSwitch};
use crate::lesson::scenes::state::{ScenePhase, SceneState};
use crate::ui::icons::Icon;
use crate::ui::rebuilt;

pub(super) fn dock(state: SceneState, phase: ScenePhase) -> AnyView {
    let shown_run = state.single_run();
    let (runs, scene_switch) = state.scene(|scene| (scene.runs.clone(), scene.switch.clone().unwrap_or_default()));
    let shown_index = runs.iter().position(|run| Some(run) == shown_run.as_ref());
    let is_complete = state.scene(|scene| state.learner.read().is_complete(scene));
    let is_on = RwSignal::new(shown_index == Some(1));
    let mut ended_run = shown_run.filter(|_| phase == ScenePhase::Done);
    if let Some(run) = ended_run.as_mut().filter(|_| !is_complete)
        && let Some(correction) = state.scene(|scene| result::correction(scene, &state.learner.read()))
    {
        run.after = format!("{correction} {}", run.after);
    }
    let switch_html = scene_switch.html.clone();
    let story = rebuilt(
        move || (state.player.last() > 0, is_on.get()),
        move |(is_on_stage, is_on)| match ended_run.clone().filter(|_| is_on_stage) {
            Some(run) => ending(state, run, is_complete && is_on),
            None if is_on => view! { <div id="lede" class="lede" inner_html=switch_html.clone()></div> }.into_any(),
            None => intro(state),
        },
    );
    let buttons = match phase {
        ScenePhase::Watch => dock::playing(state, None),
        _ if is_complete => {
            (form(state, &scene_switch, is_on, true), actions(state, result::continue_buttons(state))).into_any()
        }
        _ => form(state, &scene_switch, is_on, false),
    };
    view! { <div class="nights">{story}{table(state, &runs, shown_index)}<div class="nights-play">{buttons}</div></div> }
        .into_any()
}

fn form(
    state: SceneState,
    SceneSwitch { label, .. }: &SceneSwitch,
    is_on: RwSignal<bool>,
    is_complete: bool,
) -> AnyView {
    let script = move || state.scene(|scene| Some(scene.runs.get(usize::from(is_on.get()))?.script.clone()));
    preview_selected_run(state, script);
    let shows_switch = state.scene(|scene| state.learner.read().has_result(scene));
    let task =
        if shows_switch { format!("Switch on “{label}”, and run it again") } else { "Run one tick".to_owned() };
    let has_no_result = move || script().is_some_and(|script| !state.learner.read().results.contains_key(&script));
    view! {
        {(!is_complete).then(|| view! { <ul class="nights-goals">{goal(&task, false)}</ul> })}
        <form class="acts with-scripts" method="post" action=state.address()>
            {shows_switch.then(|| switch(label, is_on))}
            <button class=move || if has_no_result() { MAIN_BUTTON } else { "btn" } name="open" value=script><Icon name="play" />"Run the night"</button>
        </form>
    }
    .into_any()
}

fn table(state: SceneState, runs: &[SceneRunData], shown_index: Option<usize>) -> AnyView {
    let row = |(index, run): (usize, &SceneRunData)| {
        let is_current = current(state, shown_index == Some(index));
        view! { <tr><th scope="row">{run.label.clone()}</th><td aria-current=is_current>{cell(state, run)}</td></tr> }
            .into_any()
    };
    view! {
        <form method="post" action=state.address()>
            <table aria-label="Your runs"><tbody>{runs.iter().enumerate().map(row).collect_view()}</tbody></table>
        </form>
    }
    .into_any()
}
