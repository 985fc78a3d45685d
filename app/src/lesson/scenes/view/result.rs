//! The dock after a run or activity: the conclusion, and the buttons to go on.

use film::PictureKind;
use leptos::prelude::*;

use super::controls::{MAIN_BUTTON, NEXT_BUTTON, QUIET_BUTTON, actions, body, button, heading, open_hints, submit};
use super::{activity, explanation, guesses, questions};
use crate::lesson::scenes::data::{Activity, LearnerState, RelatedExercise, SceneData, StrategyIntro};
use crate::lesson::scenes::state::SceneState;
use crate::stage::player::PlayMode;
use crate::stage::run_status::RunStatus;
use crate::ui::html::escaped;

pub(super) fn conclusion(state: SceneState) -> AnyView {
    let (scene, learner) = (state.scene(SceneData::clone), state.learner.read());
    let text = |html: &str| view! { <div class="dock-text" inner_html=html.to_owned()></div> }.into_any();
    let Some(run) = &learner.run else {
        let (head, score) = match &scene.activity {
            Some(Activity::Tradeoffs(_) | Activity::AppTests(_)) => {
                (head_with_reply("What to take away", &scene.headline, guesses::reply(state)), None)
            }
            Some(Activity::Quiz(questions)) => {
                (heading("Done", &scene.title), Some(activity::score(&learner, questions)))
            }
            _ => (heading("Done", &scene.title), None),
        };
        return (head, body((text(&scene.after), score, actions(state, next_buttons(state))))).into_any();
    };
    let again_button = button(QUIET_BUTTON, "Watch again", move || state.player.rewind(PlayMode::Reading));
    if let Some(shown) = state.single_run() {
        let buttons = vec![submit(MAIN_BUTTON, "scene", &scene.id, "Back to all runs"), again_button];
        return (heading("One run by itself", &shown.label), body((text(&shown.after), actions(state, buttons))))
            .into_any();
    }
    let is_test = scene.picture == PictureKind::Test;
    let change_test_button = |class| submit(class, "test", "show", "Change my test");
    if let Some(hints) = learner.hints.as_ref().filter(|_| is_test) {
        let content = (open_hints(hints), actions(state, vec![change_test_button(MAIN_BUTTON), again_button]));
        return (heading("What happened", "This test doesn’t tell the two locks apart yet."), body(content)).into_any();
    }
    let mut buttons = next_buttons(state);
    buttons.extend(scene.follow_up.iter().map(|(id, label)| submit("btn", "scene", id, label)));
    buttons.push(again_button);
    match learner.test.as_ref().filter(|_| is_test) {
        Some(test) => {
            buttons.extend([submit("btn", "save", &test.script, "Save as file"), change_test_button(QUIET_BUTTON)])
        }
        None if scene.decision().is_some() => buttons.push(submit(QUIET_BUTTON, "open", &run.script, "Decide again")),
        None => buttons.push(submit(QUIET_BUTTON, "open", &run.script, "Run again")),
    }
    let reply = correction(&scene, &learner).or_else(|| Some(scene.decision()?.after.clone()));
    let head = head_with_reply(&questions::with_guess(state, "What happened"), &scene.headline, reply);
    (head, body((strategy_intro(state), text(&scene.after), actions(state, buttons)))).into_any()
}

/// `reply` answers the learner's guess, as HTML.
fn head_with_reply(label: &str, title: &str, reply: Option<String>) -> AnyView {
    view! {
        <div class="dock-side">{heading(label, title)}{reply.map(|html| view! { <p class="correction" inner_html=html></p> })}</div>
    }
    .into_any()
}

pub(super) fn retry(state: SceneState) -> AnyView {
    let (Some(RunStatus::Failed(why)), Some(run)) = (state.status(), state.learner.read().run.clone()) else {
        return ().into_any();
    };
    if state.is_saved() {
        let mut buttons = next_buttons(state);
        buttons.push(submit("btn", "open", &run.script, "Run again"));
        let text =
            view! { <p class="dock-text">"You have finished this scene, but its run is not on this server."</p> };
        return (heading("Done", &state.scene(|scene| scene.headline.clone())), body((text, actions(state, buttons))))
            .into_any();
    }

    let again_button = submit(MAIN_BUTTON, "open", &run.script, "Run again");
    (heading("This run doesn’t count", &escaped(&why)), body(actions(state, vec![again_button]))).into_any()
}

/// Answers the learner's prediction, as HTML.
pub(super) fn correction(scene: &SceneData, learner: &LearnerState) -> Option<String> {
    let question = scene.prediction.as_ref().filter(|question| learner.answers.contains_key(&question.id))?;
    Some(match learner.is_right(question) {
        true => "You called it.".to_owned(),
        false => format!("The answer was {}. {}", questions::quoted(question.right(), "or"), question.after),
    })
}

/// The introduction of the scene's strategy, if it has one.
fn strategy_intro(state: SceneState) -> Option<AnyView> {
    let StrategyIntro { command, choose, beware } = state.scene(|scene| scene.profile.clone())?;
    let view = view! {
        <div class="profile">
            <div><h3>"The command that decides"</h3><pre inner_html=command></pre></div>
            <div><h3>"Choose it when"</h3><p inner_html=choose></p></div>
            <div><h3>"Watch out"</h3><p inner_html=beware></p></div>
        </div>
    };
    Some(view.into_any())
}

fn next_buttons(state: SceneState) -> Vec<AnyView> {
    let mut buttons = continue_buttons(state);
    buttons.extend(next_scene(state).is_none().then(|| explanation::opener(QUIET_BUTTON, "Explanation")));
    buttons
}

/// The button to continue. After the step's last scene, also a link to its first exercise.
pub(super) fn continue_buttons(state: SceneState) -> Vec<AnyView> {
    if let Some(next) = state.shortcut() {
        return vec![view! { <a class=NEXT_BUTTON href=next.path>{format!("Next: {}", next.title)}</a> }.into_any()];
    }
    let exercise = state.page(|page| page.exercises.first().cloned()).filter(|_| next_scene(state).is_none());
    let exercise = exercise.map(|RelatedExercise { path, title, minutes }| {
        view! { <a class="btn" href=path title=title>{format!("Homework, {minutes} min")}</a> }.into_any()
    });
    [next_button(state)].into_iter().chain(exercise).collect()
}

/// Leads to the next open scene, or else to the next step or the finale.
fn next_button(state: SceneState) -> AnyView {
    if let Some(scene) = next_scene(state) {
        let is_on_same_tab = state.scene(|selected| selected.opens.as_ref() == Some(&scene.id));
        let title = state.page(|page| page.tab_title(&scene).to_owned());
        let label = if is_on_same_tab { "Now it’s your turn".to_owned() } else { format!("Next: {title}") };
        return submit(NEXT_BUTTON, "scene", &scene.id, &label);
    }
    let number = state.page(|page| page.step);
    let step = state.learner.read().steps.iter().find(|step| step.number > number).cloned();
    step.map(|step| view! { <a class=NEXT_BUTTON href=step.path()>{format!("Next: {}", step.title)}</a> }).into_any()
}

/// The first other scene that the step still needs, counted from the selected one.
fn next_scene(state: SceneState) -> Option<SceneData> {
    let learner = state.learner.read();
    let is_other = |scene: &&SceneData| scene.id != learner.scene;
    state.page(|page| {
        let mut others = page.scenes.iter().skip_while(is_other).chain(&page.scenes).filter(is_other);
        others.find(|scene| !scene.is_extra && !learner.is_complete(scene)).cloned()
    })
}
