//! The questions of a lesson scene: a prediction before the first run, and a "key question" that interrupts playback.

use leptos::html;
use leptos::prelude::*;

use super::controls::{MAIN, QUIET, actions, heading, hint, prose, reveal, submit};
use crate::lesson::scenes::data::{Choice, Question, SceneData};
use crate::lesson::scenes::state::SceneState;

/// Renders the scene's description and the button that starts the next run. Also asks for a prediction, unless the
/// learner has already made one or seen a result.
pub(super) fn predict(state: SceneState) -> AnyView {
    let (scene, learned) = (state.scene(SceneData::clone), state.learned.read());
    let run = learned.next_run(&scene).cloned().unwrap_or_default();
    let is_open = |question: &Question| !learned.answers.contains_key(&question.id) && !learned.has_result(&scene);
    let start = match scene.prediction.clone().filter(is_open) {
        Some(question) => prediction(state, question, &scene, &run.stage),
        None => actions(state, vec![submit(MAIN, "open", &run.stage, &format!("Run: {}", run.label))]),
    };
    (heading("Before it runs", &scene.title), prose(&scene.html), start).into_any()
}

fn prediction(state: SceneState, question: Question, scene: &SceneData, stage: &str) -> AnyView {
    let Question { id, html, several, choices, .. } = question;
    let choices = choices.into_iter().map(|Choice { value, html, note, .. }| {
        view! {
            <label class="opt">
                <input type=if several { "checkbox" } else { "radio" } name="choice" value=value required=!several />
                <span><b inner_html=html></b> <small inner_html=note></small></span>
            </label>
        }
        .into_any()
    });
    let html = if several { format!("{html} Choose one or more.") } else { html };
    let note = match (scene.runs.len(), &scene.predicted_run) {
        (runs @ 2.., None) => format!("The answer comes after {runs} runs."),
        _ => "A wrong guess costs nothing.".to_owned(),
    };
    view! {
        <form id="prediction" method="post" action=state.address()>
            <fieldset>
                <legend inner_html=html></legend>
                <div class="opts">{choices.collect_view()}</div>
            </fieldset>
            <input type="hidden" name="predict" value=id />
        </form>
        <form class="acts" method="post" action=state.address()>
            <button class=MAIN form="prediction" name="open" value=stage.to_owned()>"Keep my answer and run"</button>
            {submit(QUIET, "open", stage, "Run without an answer")}
            <span class="note">{note}</span>
        </form>
    }
    .into_any()
}

pub(super) fn stop(state: SceneState) -> AnyView {
    let key = state.scene(|scene| scene.key.clone()).unwrap_or_default();
    let (run, help) = (state.run_id().unwrap_or_default(), key.hint.clone());
    let below = move |is_right| match is_right {
        true => actions(state, vec![submit(MAIN, "go_on", &run, "See what happens")]),
        false => hint("A hint", &help),
    };
    view! { <p class="dock-k">"Stopped for you"</p> {with_replies(state, key, Box::new(below))} }.into_any()
}

/// Renders a question that gives feedback on each answer. `below` renders the content under the feedback, and is told
/// whether the answer was correct.
pub(super) fn with_replies(
    state: SceneState,
    question: Question,
    below: Box<dyn Fn(bool) -> AnyView + Send>,
) -> AnyView {
    let Question { id, html, choices, after, .. } = question.clone();
    let chosen = Memo::new(move |_| state.learned.read().chosen(&question).first().copied().cloned());
    let is_right = Memo::new(move |_| chosen.get().is_some_and(|choice| choice.right));
    let reply = move || {
        let html = match chosen.get()? {
            choice if choice.right && choice.note.is_empty() => format!("Right. {after}"),
            choice if choice.right => choice.note,
            choice => format!("<b>Try again.</b> {}", choice.note),
        };
        Some(view! { <p class="reply" inner_html=html></p> })
    };
    // Scroll the feedback into view, because it may be off screen on a phone.
    let replied = NodeRef::<html::Div>::new();
    Effect::new(move |before: Option<()>| {
        chosen.track();
        if let (Some(()), Some(replied)) = (before, replied.get_untracked()) {
            reveal(replied.into());
        }
    });
    let options = (1..).zip(choices).map(|(number, choice)| option(number, choice, chosen)).collect_view();
    view! {
        <form method="post" action=state.address()>
            <h2 inner_html=html></h2>
            <input type="hidden" name="predict" value=id />
            <div class="opts">{options}</div>
        </form>
        <div class="replied" node_ref=replied>
            <div role="status">{reply}</div>
            {move || below(is_right.get())}
        </div>
    }
    .into_any()
}

fn option(number: usize, choice: Choice, chosen: Memo<Option<Choice>>) -> AnyView {
    let (value, html) = (choice.value.clone(), choice.html.clone());
    let is_pressed = move || (chosen.read().as_ref() == Some(&choice)).to_string();
    view! {
        <button class="opt" name="choice" value=value aria-pressed=is_pressed>
            <kbd aria-hidden="true">{number}</kbd>
            <b inner_html=html></b>
        </button>
    }
    .into_any()
}
