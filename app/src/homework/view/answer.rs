//! The form around every kind of answer, with its "Grade" button.

use leptos::ev::SubmitEvent;
use leptos::prelude::*;

use crate::homework::data::AnswerKind;
use crate::homework::session::{ExerciseSession, error_message};
use crate::ui::{reactive, words};

/// Wraps the inputs of an answer (`body`) in the form that submits them.
pub(super) fn answer_form(session: ExerciseSession, body: AnyView, footer_start: AnyView) -> AnyView {
    if let Some(name) = session.earlier_name.get_value() {
        return read_only_form(session, name, body, footer_start);
    }

    let first_unplayed_part = move || match &session.task.read_value().answer_kind {
        AnswerKind::Stage { parts, .. } => {
            parts.iter().position(|part| !session.draft.form_answer.read().moves.contains_key(&part.name))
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
    let draft = session.draft;
    let saved_label = move || draft.saved_ms.get().map(|ms| format!("Draft saved {} UTC", words::whole_second(ms)));
    let newest_replaced = move || draft.replaced.read().first().map(|line| line.id);
    let replaced_before = untrack(newest_replaced);
    let replaced_notice = move || {
        let id = newest_replaced().filter(|id| Some(*id) != replaced_before)?;
        let href = format!("{}?replaced={id}", session.path());
        Some(view! { "The draft was also changed elsewhere, and that text is kept. "<a href=href>"See it"</a> })
    };
    let is_disabled = move || session.is_grading.get().then_some("true");
    let has_shortcut = matches!(session.task.read_value().answer_kind, AnswerKind::Code | AnswerKind::Lock(_));
    let action = format!("{}#h-result", session.path());
    // With autocomplete, the browser's Back button would fill in the choices of an older draft.
    view! {
        <form class="panel" aria-label="Your answer" method="post" action=action id="h-form" autocomplete="off" on:submit=submit>
            <input type="hidden" name="revision" value=move || draft.revision.get().to_string() />
            {body}
            <p id="h-conflict" role="status">{reactive(replaced_notice)}</p>
            <p class="bad" id="h-error" role="alert">{reactive(move || errors(session))}</p>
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

/// The form has no revision, so the server keeps the draft that this answer replaces.
fn read_only_form(session: ExerciseSession, name: String, body: AnyView, footer_start: AnyView) -> AnyView {
    view! {
        <form class="panel" aria-label="An earlier answer" method="post" action=session.path() id="h-form">
            <p id="h-other">
                <span class="grow">{format!("This is {name}. ")}<a href=session.path()>"Back to your draft"</a></span>
                <button class="btn btn-main" name="do" value="keep" formnovalidate>"Continue from here"</button>
            </p>
            {body}
            <input type="hidden" name="text" value=session.draft.text.get_untracked() />
            <footer class="ed-f">{footer_start}</footer>
        </form>
    }
    .into_any()
}

/// Why the answer is not saved, and why it is not graded.
pub(super) fn errors(session: ExerciseSession) -> Option<String> {
    let not_saved = session.draft.problem.read().as_ref().map(|notice| error_message("Not saved", notice));
    let all: Vec<String> = not_saved.into_iter().chain(session.grading_error.get()).collect();
    (!all.is_empty()).then(|| all.join(" "))
}
