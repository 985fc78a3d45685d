//! The form around every kind of answer, with its "Grade" button.

use leptos::ev::SubmitEvent;
use leptos::prelude::*;

use crate::homework::data::AnswerKind;
use crate::homework::session::ExerciseSession;
use crate::ui::{reactive, words};

/// Wraps the inputs of an answer (`body`) in the form that submits them.
pub(super) fn answer_form(session: ExerciseSession, body: AnyView, footer_start: AnyView) -> AnyView {
    let first_unplayed_part = move || match &session.task.read_value().answer_kind {
        AnswerKind::Stage { parts, .. } => {
            parts.iter().position(|part| !session.form_answer.read().moves.contains_key(&part.name))
        }
        AnswerKind::Code | AnswerKind::Stories(_) | AnswerKind::Lock(_) => None,
    };
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        match untrack(first_unplayed_part) {
            Some(index) => session.grading_error.set(Some(format!("Solve part {} on the stage first.", index + 1))),
            None => session.submit(),
        }
    };
    let saved_label = move || session.saved_ms.get().map(|ms| format!("Draft saved {} UTC", words::whole_second(ms)));
    let is_disabled = move || session.is_grading.get().then_some("true");
    let has_shortcut = matches!(session.task.read_value().answer_kind, AnswerKind::Code | AnswerKind::Lock(_));
    let action = format!("{}#h-result", session.path());
    // With autocomplete, the browser's Back button would fill in the choices of an older draft.
    view! {
        <form class="panel" aria-label="Your answer" method="post" action=action id="h-form" autocomplete="off" on:submit=submit>
            <p id="h-other" hidden=move || !session.hides_draft.get()>
                "This answer replaces your draft as soon as you change or grade it. "
                <a href=session.path()>"Back to your draft"</a>
            </p>
            {body}
            <p class="bad" id="h-error" role="alert">
                {reactive(move || session.grading_error.get().or(session.save_error.get()))}
            </p>
            <footer class="ed-f">
                {footer_start}
                <span class="num grow" id="h-kept">{reactive(saved_label)}</span>
                <button class="btn without-scripts" name="do" value="keep" formnovalidate>"Save the draft"</button>
                <button class="btn btn-main" name="do" value="grade" id="h-grade" aria-disabled=is_disabled>
                    "Grade"{has_shortcut.then(|| view! { <kbd class="hide-s">"Ctrl ↵"</kbd> })}
                </button>
            </footer>
        </form>
    }
    .into_any()
}
