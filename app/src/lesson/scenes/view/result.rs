//! The dock after a run or activity: the conclusion, and the buttons to go on.

use film::Picture;
use leptos::prelude::*;

use super::controls::{MAIN, QUIET, actions, body, button, heading, submit};
use super::{explanation, questions, stepping};
use crate::lesson::scenes::data::{LearnerState, Profile, SceneData};
use crate::lesson::scenes::state::SceneState;
use crate::theatre::player::Pace;
use crate::theatre::screening::RunStatus;
use crate::ui::html::escaped;

pub(super) fn keep(state: SceneState) -> AnyView {
    let (scene, learned) = (state.scene(SceneData::clone), state.learned.read());
    let text = |html: &str| view! { <div class="dock-text" inner_html=html.to_owned()></div> }.into_any();
    let Some(run) = &learned.run else {
        return (
            heading("Done", &scene.title),
            body((text(&scene.after), actions(state, next(state, &scene, &learned)))),
        )
            .into_any();
    };
    let again = button(QUIET, "Watch again", move || state.player.rewind(Pace::Reading));
    if run.runs.len() < scene.runs.len() {
        let shown = scene.runs.iter().find(|one| one.script == run.script).cloned().unwrap_or_default();
        let buttons = vec![submit(MAIN, "scene", &scene.id, "Back to all runs"), again];
        return (heading("One run by itself", &shown.label), body((text(&shown.after), actions(state, buttons))))
            .into_any();
    }
    let is_test = scene.picture == Picture::Test;
    let change = |class| submit(class, "test", "show", "Change my test");
    if let Some(hints) = learned.hints.as_ref().filter(|_| is_test) {
        let content = (stepping::open_hints(hints), actions(state, vec![change(MAIN), again]));
        return (heading("What happened", "This test doesn’t tell the two locks apart yet."), body(content)).into_any();
    }
    let mut buttons = next(state, &scene, &learned);
    buttons.push(again);
    match is_test {
        true => buttons.extend([submit("btn", "save", "test", "Save as file"), change(QUIET)]),
        false => buttons.push(submit(QUIET, "open", &run.script, "Run again")),
    }
    buttons.extend(switch(state));
    let head = view! {
        <div class="dock-side">
            {heading(&questions::with_guess(state, "What happened"), &scene.headline)}
            {correction(&scene, &learned).map(|html| view! { <p class="correction" inner_html=html></p> })}
        </div>
    };
    (head, body((profile(state), text(&scene.after), actions(state, buttons)))).into_any()
}

pub(super) fn retry(state: SceneState) -> AnyView {
    let (Some(RunStatus::Failed(why)), Some(run)) = (state.status(), state.learned.read().run.clone()) else {
        return ().into_any();
    };
    let hints = state.learned.read().hints.as_ref().filter(|hints| hints.is_too_late).map(stepping::open_hints);
    let again = submit(MAIN, "open", &run.script, "Run again");
    (heading("This run doesn’t count", &escaped(&why)), body((hints, actions(state, vec![again])))).into_any()
}

/// Answers the learner's prediction, as HTML.
fn correction(scene: &SceneData, learned: &LearnerState) -> Option<String> {
    let question = scene.prediction.as_ref().filter(|question| learned.answers.contains_key(&question.id))?;
    Some(match learned.is_right(question) {
        true => "You called it.".to_owned(),
        false => format!("The answer was {}. {}", questions::quoted(question.right(), "or"), question.after),
    })
}

/// The introduction of the scene's strategy, if it has one.
pub(super) fn profile(state: SceneState) -> Option<AnyView> {
    let Profile { command, choose, beware } = state.scene(|scene| scene.profile.clone())?;
    let view = view! {
        <div class="profile">
            <div><h3>"The command that decides"</h3><pre inner_html=command></pre></div>
            <div><h3>"Choose it when"</h3><p inner_html=choose></p></div>
            <div><h3>"Watch out"</h3><p inner_html=beware></p></div>
        </div>
    };
    Some(view.into_any())
}

/// The switch between the scenes that share the selected scene's tab.
pub(super) fn switch(state: SceneState) -> Option<AnyView> {
    let (selected, tab) = state.scene(|scene| Some((scene.id.clone(), scene.switch.clone()?.tab)))?;
    let option = |scene: &SceneData| {
        let label = scene.switch.clone().filter(|switch| switch.tab == tab)?.label;
        let is_pressed = (scene.id == selected).to_string();
        Some(view! { <button name="scene" value=scene.id.clone() aria-pressed=is_pressed>{label}</button> })
    };
    let options: Vec<_> = state.page(|page| page.scenes.iter().filter_map(option).collect());
    Some(view! { <span class="seg switch" role="group" aria-label="Fault">{options}</span> }.into_any())
}

/// Renders the button to continue. It leads to the next scene or step, or to the lesson's last page.
fn next(state: SceneState, scene: &SceneData, learned: &LearnerState) -> Vec<AnyView> {
    let next_scene = state.page(|page| {
        let later = page.scenes.iter().skip_while(|other| other.id != scene.id);
        let open = later.chain(&page.scenes).find(|other| !other.is_extra && !learned.is_complete(other))?;
        let title =
            open.switch.as_ref().filter(|_| open.tab() == scene.tab()).map_or(&open.title, |switch| &switch.label);
        Some(submit(MAIN, "scene", &open.id, &format!("Next: {title}")))
    });
    if let Some(button) = next_scene {
        return vec![button];
    }
    let (href, text) = match learned.steps.iter().find(|step| step.number > state.page(|page| page.step)) {
        Some(step) => (format!("/lesson/{}", step.number), format!("Next step: {}", step.title)),
        None => ("/lesson/guide".to_owned(), "Next: your own job".to_owned()),
    };
    vec![view! { <a class=MAIN href=href>{text}</a> }.into_any(), explanation::opener("btn", "Read the explanation")]
}
