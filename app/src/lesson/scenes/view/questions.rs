//! The questions of a lesson scene: a prediction before it runs, and a "key question" at which it stops.

use leptos::html;
use leptos::prelude::*;

use super::controls::{MAIN_BUTTON, QUIET_BUTTON, actions, body, heading, hint, reveal, submit};
use crate::lesson::scenes::data::{Choice, Question, SceneData};
use crate::lesson::scenes::state::SceneState;
use crate::ui::{memo, reactive};

/// Asks for a prediction, which also starts the scene. If there is none to make, offers only the start.
pub(super) fn predict(state: SceneState) -> AnyView {
    let (scene, learner) = (state.scene(SceneData::clone), state.learner.read());
    let script = scene.runs.first().map(|run| run.script.clone()).unwrap_or_default();
    let earlier_runs = scene.runs.iter().filter(|run| learner.results.contains_key(&run.script));
    let earlier_runs =
        earlier_runs.map(|run| submit(QUIET_BUTTON, "watch", &run.script, &format!("Your earlier run: {}", run.label)));
    let buttons = |start| actions(state, [start].into_iter().chain(earlier_runs).collect());
    let Some(question) = open_prediction(state) else {
        let title = if scene.opens.is_some() { "First, watch it work." } else { "Run it when you’re ready." };
        let content = buttons(submit(MAIN_BUTTON, "open", &script, "Run it"));
        return (heading("Before it runs", title), body(content)).into_any();
    };
    let content = view! {
        {choices(state, &question, Some(("open", script.clone())))}
        <div class="dock-foot">
            <p class="dock-text">"Your guess starts the run."</p>
            {buttons(submit(QUIET_BUTTON, "open", &script, "Just run it"))}
        </div>
    };
    (heading("Before it runs", &question.html), body(content)).into_any()
}

/// The answers to a question that is not judged at once. `action` is a field that is sent with the answer.
pub(super) fn choices(state: SceneState, question: &Question, action: Option<(&'static str, String)>) -> AnyView {
    let options = (1..).zip(question.choices.clone()).map(|(number, Choice { value, html, note, .. }): (usize, _)| {
        view! {
            <button class="opt" name="choice" value=value>
                <kbd aria-hidden="true">{number}</kbd>
                <span><b inner_html=html></b><small inner_html=note></small></span>
            </button>
        }
        .into_any()
    });
    view! {
        <form method="post" action=state.address() aria-labelledby="dock-h">
            <input type="hidden" name="predict" value=question.id.clone() />
            {action.map(|(name, value)| view! { <input type="hidden" name=name value=value /> })}
            <div class="opts">{options.collect_view()}</div>
        </form>
    }
    .into_any()
}

/// The scene's prediction, unless it is too late for that.
pub(super) fn open_prediction(state: SceneState) -> Option<Question> {
    let learner = state.learner.read();
    let question = state.scene(|scene| scene.prediction.clone().filter(|_| !learner.has_result(scene)));
    question.filter(|question| !learner.answers.contains_key(&question.id))
}

/// Adds the learner's prediction to the dock's label.
pub(super) fn with_guess(state: SceneState, label: &str) -> String {
    let question = state.scene(|scene| scene.prediction.clone()).unwrap_or_default();
    match &state.learner.read().chosen(&question)[..] {
        [] => label.to_owned(),
        chosen => format!("{label} · you guessed {}", quoted(chosen.iter().copied(), "and")),
    }
}

pub(super) fn quoted<'a>(choices: impl Iterator<Item = &'a Choice>, conjunction: &str) -> String {
    choices.map(|choice| format!("“{}”", choice.html)).collect::<Vec<_>>().join(&format!(" {conjunction} "))
}

/// Renders the dock of a stopped scene: the button that injects the fault, the decision, or the key question.
pub(super) fn stop(state: SceneState) -> AnyView {
    if let Some(strike_label) = state.scene(|scene| scene.strike_label.clone()) {
        let button = submit(MAIN_BUTTON, "go_on", &state.run_id().unwrap_or_default(), &strike_label);
        return (
            heading(&with_guess(state, "Stopped here"), "Now it’s your move."),
            body(actions(state, vec![button])),
        )
            .into_any();
    }
    if let Some(decision) = state.scene(|scene| scene.decision().cloned()) {
        let form = choices(state, &decision, state.run_id().map(|run| ("go_on", run)));
        return (heading("You decide", &decision.html), body(form)).into_any();
    }
    let key_question = state.scene(|scene| scene.key_question.clone()).unwrap_or_default();
    let (run, hint_html) = (state.run_id().unwrap_or_default(), key_question.hint.clone());
    let render_buttons = move |is_right| match is_right {
        true => actions(state, vec![submit(MAIN_BUTTON, "go_on", &run, "See what happens")]),
        false => {
            actions(state, vec![hint("A hint", &hint_html), submit(QUIET_BUTTON, "skip", &run, "Skip the question")])
        }
    };
    with_replies(state, Signal::stored("Stopped here for you".to_owned()), key_question, Box::new(render_buttons))
}

/// Renders a question that gives feedback on each answer. `render_buttons` renders the content beside the feedback, and
/// is told whether the answer was correct.
pub(super) fn with_replies(
    state: SceneState,
    label: Signal<String>,
    question: Question,
    render_buttons: Box<dyn Fn(bool) -> AnyView + Send>,
) -> AnyView {
    let Question { id, html, choices, after, .. } = question.clone();
    let chosen = memo(move || state.learner.read().chosen(&question).first().copied().cloned());
    let is_right = memo(move || chosen.get().is_some_and(|choice| choice.right));
    let reply = move || {
        let html = match chosen.get()? {
            choice if choice.right && choice.note.is_empty() => format!("Right. {after}"),
            choice if choice.right => choice.note,
            choice => format!("<b>Not quite.</b> {}", choice.note),
        };
        Some(view! { <p class="reply" inner_html=html></p> })
    };
    // Scroll the feedback into view, because it may be off screen on a phone.
    let reply_element = NodeRef::<html::Div>::new();
    Effect::new(move |previous_run: Option<()>| {
        chosen.track();
        if let (Some(()), Some(reply_element)) = (previous_run, reply_element.get_untracked()) {
            reveal(reply_element.into());
        }
    });
    let options = (1..).zip(choices).map(|(number, choice)| option(number, choice, chosen)).collect_view();
    let content = view! {
        <form class="judged" data-right=is_right method="post" action=state.address() aria-labelledby="dock-h">
            <input type="hidden" name="predict" value=id />
            <div class="opts">{options}</div>
        </form>
        <div class="dock-foot" node_ref=reply_element>
            <div role="status">{reactive(reply)}</div>
            {reactive(move || render_buttons(is_right.get()))}
        </div>
    };
    (move || heading(&label.get(), &html), body(content)).into_any()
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
