//! A step's results table, with a row per scene and a cell per run. A result appears only after the learner has watched
//! the run.

use film::RunResult;
use leptos::prelude::*;

use super::{explanation, scene_state};
use crate::lesson::scenes::data::{LearnerState, Question, RunData, SceneData};
use crate::lesson::scenes::state::{Phase, SceneState};
use crate::ui::icons::Icon;

#[component]
pub(super) fn Table() -> impl IntoView {
    let state = scene_state();
    let rows = state.page(|page| page.scenes.clone()).into_iter().map(|scene| row(state, scene)).collect_view();
    let count = move || {
        let learned = state.learned.read();
        state.page(|page| {
            let done = page.scenes.iter().filter(|scene| learned.is_complete(scene)).count();
            format!("{done} of {} rows done", page.scenes.len())
        })
    };
    view! {
        <form class="found" method="post" action=state.address() aria-labelledby="found-h">
            <header>
                <h2 id="found-h">"What you found " <span class="muted">{count}</span></h2>
                {explanation::opener("btn btn-quiet btn-s", "Explanation")}
            </header>
            <ul class="found-rows">{rows}</ul>
        </form>
    }
    .into_any()
}

fn row(state: SceneState, scene: SceneData) -> AnyView {
    let SceneData { id, title, runs, .. } = scene.clone();
    let scene = StoredValue::new(scene);
    let is_current = move || scene.with_value(|scene| state.learned.read().scene == scene.id);
    let answers = Memo::new(move |_| scene.with_value(|scene| answers(scene, &state.learned.read())));
    let has_runs = !runs.is_empty();
    let cells = runs.into_iter().map(|run| cell(state, &id, run)).collect_view();
    view! {
        <li class=move || if is_current() { "found-row now" } else { "found-row" }>
            <button class="found-t" name="scene" value=id aria-current=move || is_current().to_string()>{title}</button>
            <p class="found-p" inner_html=move || answers.get()></p>
            {has_runs.then(|| view! { <div class="cells">{cells}</div> })}
        </li>
    }
    .into_any()
}

/// Returns a row's summary as HTML. For a scene, it lists the learner's prediction and answer. For an activity, it says
/// "done" or "not done".
fn answers(scene: &SceneData, learned: &LearnerState) -> String {
    if scene.activity.is_some() {
        return if learned.is_complete(scene) { "<b>✓ done</b>" } else { "not done" }.to_owned();
    }
    let given = |label: &str, question: Option<&Question>| {
        let chosen: Vec<&str> = learned.chosen(question?).iter().map(|choice| choice.html.as_str()).collect();
        (!chosen.is_empty()).then(|| format!("{label}: {}", chosen.join(", ")))
    };
    let label = match scene.prediction.as_ref().filter(|_| learned.is_prediction_decided(scene)) {
        None => "Guess",
        Some(guess) if learned.is_right(guess) => "Right guess",
        Some(guess) if learned.is_partly_right(guess) => "Partly right",
        Some(_) => "Wrong guess",
    };
    let answer = given("✓ At the stop", scene.key.as_ref().filter(|key| learned.is_right(key)));
    given(label, scene.prediction.as_ref()).into_iter().chain(answer).collect::<Vec<_>>().join(" · ")
}

/// Renders a run's cell in the results table. A click replays the run if it has a result. Otherwise it opens the lesson
/// scene that contains the run.
fn cell(state: SceneState, scene: &str, run: RunData) -> AnyView {
    let (scene, stage) = (scene.to_owned(), StoredValue::new(run.stage));
    let result = Memo::new(move |_| Some(state.learned.read().results.get(&stage.get_value())?.result.clone()));
    let moment = Memo::new(move |_| state.cell().filter(|cell| cell.stage == stage.get_value()).map(|_| state.phase()));
    let content = move || match (result.get(), moment.get()) {
        (Some(result), _) => result_view(result),
        (None, Some(Phase::Stop)) => view! { <b>"stopped"</b> }.into_any(),
        (None, Some(Phase::Watch | Phase::Step)) => view! { <b>"runs"</b> }.into_any(),
        (None, Some(Phase::Retry)) => view! { <b>"does not count"</b> }.into_any(),
        (None, _) => view! { <b class="muted">"not run"</b> }.into_any(),
    };
    view! {
        <button
            class="cell"
            name=move || if result.read().is_some() { "watch" } else { "scene" }
            value=move || if result.read().is_some() { stage.get_value() } else { scene.clone() }
            aria-current=move || moment.read().is_some().to_string()
        >
            <span>{run.label}</span>
            {content}
        </button>
    }
    .into_any()
}

fn result_view(RunResult { words, note, is_harm }: RunResult) -> AnyView {
    let (class, icon) = if is_harm { ("bad", "oct") } else { ("fine", "check") };
    view! { <b class=class><Icon name=icon small=true /> {words}</b> <small>{note}</small> }.into_any()
}
