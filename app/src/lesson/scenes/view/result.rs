//! The panel shown after a run or activity. It presents the result and the buttons to continue.

use film::RunResult;
use leptos::prelude::*;

use super::controls::{MAIN, QUIET, actions, button, heading, prose, submit};
use super::{explanation, stepping};
use crate::lesson::scenes::data::{LearnerState, RunData, RunStatus, SceneData};
use crate::lesson::scenes::state::SceneState;
use crate::ui::icons::Icon;

pub(super) fn keep(state: SceneState) -> AnyView {
    let (scene, learned) = (state.scene(SceneData::clone), state.learned.read());
    let mut buttons = next(state, &scene, &learned);
    let top = match state.cell() {
        Some(cell) => {
            buttons.push(button(QUIET, "Watch again", move || state.rewind()));
            buttons.push(submit(QUIET, "open", &cell.stage, "Run again"));
            let result = learned.results.get(&cell.stage).cloned().unwrap_or_default().result;
            (headline(state.run_label(), result), prose(&cell.after)).into_any()
        }
        None => {
            buttons.extend(scene.runs.first().map(|run| submit(QUIET, "open", &run.stage, "Run again")));
            heading("Saved in your table", &scene.title)
        }
    };
    let conclusion =
        learned.is_complete(&scene).then(|| view! { <div class="conclusion">{prose(&scene.after)}</div> }.into_any());
    let is_predicted_run = |cell: RunData| scene.predicted_run.as_ref().is_none_or(|stage| *stage == cell.stage);
    let has_verdict = learned.is_prediction_decided(&scene) && state.cell().is_none_or(is_predicted_run);
    (top, conclusion, has_verdict.then(|| verdict(&scene, &learned)), actions(state, buttons)).into_any()
}

pub(super) fn retry(state: SceneState) -> AnyView {
    let Some(RunStatus::Failed(why)) = state.status() else { return ().into_any() };
    let hints = state.learned.read().hints.as_ref().filter(|hints| hints.is_too_late).map(stepping::open_hints);
    let again = submit(MAIN, "open", &state.cell().unwrap_or_default().stage, "Run again");
    (heading("This run does not count", &why), hints, actions(state, vec![again])).into_any()
}

fn headline(label: Option<String>, result: RunResult) -> AnyView {
    let RunResult { words, note, is_harm } = result;
    view! {
        <p class="dock-k">"Result" {label.map(|label| format!(" · {label}"))}</p>
        <h2 class=if is_harm { "result bad" } else { "result" }>
            {is_harm.then(|| view! { <Icon name="oct" /> " " })} {sentence(&words)} " "
            <span class="ink2">{sentence(&note)}</span>
        </h2>
    }
    .into_any()
}

/// Tells the learner whether their prediction was right.
fn verdict(scene: &SceneData, learned: &LearnerState) -> AnyView {
    let predicted = scene.prediction.as_ref().filter(|question| learned.answers.contains_key(&question.id));
    let comparison = predicted.map(|question| {
        let verdict = if learned.is_right(question) {
            "You guessed right."
        } else if learned.is_partly_right(question) {
            "Your guess was partly right."
        } else {
            "You guessed differently."
        };
        let html = format!("<small>{}</small><b>{verdict}</b> {}", question.html, question.after);
        view! { <p class="reply" inner_html=html></p> }
    });
    comparison.into_any()
}

/// Renders the button to continue. It leads to the next run, scene or step, or to the lesson's final page.
fn next(state: SceneState, scene: &SceneData, learned: &LearnerState) -> Vec<AnyView> {
    if let Some(run) = learned.next_run(scene) {
        return vec![submit(MAIN, "open", &run.stage, &format!("Run: {}", run.label))];
    }
    let next_row = state.page(|page| {
        let later = page.scenes.iter().skip_while(|other| other.id != scene.id);
        let open = later.chain(&page.scenes).find(|other| !learned.is_complete(other))?;
        Some(submit(MAIN, "scene", &open.id, &format!("Next: {}", open.title)))
    });
    if let Some(button) = next_row {
        return vec![button];
    }
    let (href, text) = match learned.steps.iter().find(|step| step.number > state.page(|page| page.step)) {
        Some(step) => (format!("/lesson/{}", step.number), format!("Next step: {}", step.title)),
        None => ("/lesson/guide".to_owned(), "Decide for your own job".to_owned()),
    };
    vec![view! { <a class=MAIN href=href>{text}</a> }.into_any(), explanation::opener("btn", "Read the explanation")]
}

/// Capitalizes `words` and appends a full stop. Empty text stays empty.
fn sentence(words: &str) -> String {
    let mut letters = words.chars();
    letters.next().map(|first| format!("{}{}.", first.to_uppercase(), letters.as_str())).unwrap_or_default()
}
