//! The instruction panel for an activity. It shows the task with hints, and a save button once the task is solved.

use leptos::prelude::*;

use super::controls::{MAIN, QUIET, actions, button, heading, prose, rebuilt, submit};
use super::{questions, stepping};
use crate::lesson::scenes::data::{Activity, Question, SceneData};
use crate::lesson::scenes::state::SceneState;

pub(super) fn activity(state: SceneState) -> AnyView {
    let SceneData { id, title, html, activity, .. } = state.scene(SceneData::clone);
    let quiz = if let Some(Activity::Quiz(questions)) = activity { Some(quiz(state, questions)) } else { None };
    let has_hints = quiz.is_none();
    let hints = Memo::new(move |_| state.learned.read().hints.clone());
    let status = move || match hints.get() {
        Some(hints) => has_hints.then(|| stepping::open_hints(&hints)).into_any(),
        None => view! {
            <p class="reply">"You have done what this task asks for."</p>
            {actions(state, vec![submit(MAIN, "finish", &id, "Keep this result")])}
        }
        .into_any(),
    };
    view! { {heading("Your turn", &title)} {prose(&html)} {quiz} <div role="status">{status}</div> }.into_any()
}

/// Renders the quiz one question at a time. Skipped questions are asked again at the end.
fn quiz(state: SceneState, questions: Vec<Question>) -> AnyView {
    let (count, questions) = (questions.len(), StoredValue::new(questions));
    let is_right = move |index: &usize| questions.with_value(|all| state.learned.read().is_right(&all[*index]));
    let next_open = move |from: usize| (from..count).chain(0..from).find(|index| !is_right(index));
    let current = RwSignal::new(next_open(0).unwrap_or_default());
    let section = NodeRef::<leptos::html::Div>::new();
    let go_on = move || {
        current.update(|index| *index = untrack(|| next_open(*index + 1)).unwrap_or(*index));
        _ = section.get_untracked().map(|section| section.focus());
    };
    let below = move |is_right| match is_right {
        true => actions(state, next_open(0).map(|_| button(MAIN, "Next question", go_on)).into_iter().collect()),
        false => actions(state, vec![button(QUIET, "Skip this question", go_on)]),
    };
    let question = move |state| {
        let question = questions.with_value(|all| all.get(current.get()).cloned()).unwrap_or_default();
        questions::with_replies(state, question, Box::new(below))
    };
    let score =
        move || format!("Question {} of {count} · {} right", current.get() + 1, (0..count).filter(is_right).count());
    view! {
        <div class="quiz" tabindex="-1" node_ref=section>
            <p class="dock-k">{score}</p>
            {rebuilt(move || current.get(), question)}
        </div>
    }
    .into_any()
}
