//! The dock of an activity: hints or the quiz, and a save button once the task is solved.

use leptos::prelude::*;

use super::controls::{MAIN_BUTTON, QUIET_BUTTON, actions, body, button, heading, open_hints, submit};
use super::questions;
use crate::lesson::scenes::data::{Activity, LearnerState, Question, SceneData};
use crate::lesson::scenes::state::SceneState;
use crate::ui::{memo, reactive, rebuilt};

pub(super) fn activity(state: SceneState) -> AnyView {
    let SceneData { id, title, activity, .. } = state.scene(SceneData::clone);
    if let Some(Activity::Quiz(questions)) = activity {
        return quiz(state, id, questions);
    }
    let hints = memo(move || state.learner.read().hints.clone());
    let status = move || match hints.get() {
        Some(hints) => open_hints(&hints),
        None => view! {
            <p class="reply">"You’ve done what this task asks for."</p>
            {actions(state, vec![submit(MAIN_BUTTON, "finish", &id, "Keep this result")])}
        }
        .into_any(),
    };
    (heading("Your turn", &title), body(view! { <div role="status">{reactive(status)}</div> })).into_any()
}

/// Renders the quiz one question at a time. Skipped questions are asked again at the end.
fn quiz(state: SceneState, task: String, questions: Vec<Question>) -> AnyView {
    let (count, questions, task) = (questions.len(), StoredValue::new(questions), StoredValue::new(task));
    let is_right =
        move |index: &usize| questions.with_value(|questions| state.learner.read().is_right(&questions[*index]));
    let next_unsolved = move |from: usize| (from..count).chain(0..from).find(|index| !is_right(index));
    let current_index = RwSignal::new(next_unsolved(0).unwrap_or_default());
    let section = NodeRef::<leptos::html::Div>::new();
    let show_next_question = move || {
        current_index.update(|index| *index = untrack(|| next_unsolved(*index + 1)).unwrap_or(*index));
        _ = section.get_untracked().map(|section| section.focus());
    };
    let buttons = move |is_right| {
        let next = match is_right {
            true => next_unsolved(0).map(|_| button(MAIN_BUTTON, "Next question", show_next_question)),
            false => Some(button(QUIET_BUTTON, "Skip this question", show_next_question)),
        };
        let class = if next_unsolved(0).is_some() { "btn" } else { MAIN_BUTTON };
        let is_passed = state.learner.read().hints.is_none();
        let finish = is_passed.then(|| submit(class, "finish", &task.get_value(), "Finish the quiz"));
        let review_link = questions.with_value(|questions| {
            links_to_missed_scenes(&state.learner.read(), &questions[current_index.get()..][..1])
        });
        actions(state, review_link.filter(|_| !is_right).into_iter().chain(next).chain(finish).collect())
    };
    let question = move |index: usize| {
        let question = questions.with_value(|questions| questions.get(index).cloned()).unwrap_or_default();
        let label = Signal::derive(move || {
            let score = questions.with_value(|questions| right_on_first_try(&state.learner.read(), questions));
            format!("Question {} of {count} · {score} right on the first try", index + 1)
        });
        questions::with_replies(state, label, question, Box::new(buttons))
    };
    view! { <div class="quiz" tabindex="-1" node_ref=section>{rebuilt(move || current_index.get(), question)}</div> }
        .into_any()
}

/// How the finished quiz went.
pub(super) fn score(learner: &LearnerState, questions: &[Question]) -> AnyView {
    let answered = questions.iter().filter(|question| learner.answers.contains_key(&question.id)).count();
    let text = format!("You got {} of {answered} right on the first try. ", right_on_first_try(learner, questions));
    view! { <p class="dock-text">{text}{links_to_missed_scenes(learner, questions)}</p> }.into_any()
}

fn right_on_first_try(learner: &LearnerState, questions: &[Question]) -> usize {
    questions.iter().filter(|question| learner.is_right(question) && !learner.has_missed(question)).count()
}

fn links_to_missed_scenes(learner: &LearnerState, questions: &[Question]) -> Option<AnyView> {
    let missed = questions.iter().filter(|question| learner.has_missed(question));
    let links: Vec<&str> = missed.map(|question| question.hint.as_str()).collect();
    let html = format!("Have another look at {}.", links.join(", "));
    (!links.is_empty()).then(|| view! { <span class="dock-text quiz-again" inner_html=html></span> }.into_any())
}
