//! The page of the exercise `your-lock`: editors for the three scripts, the settings, and the results of the test runs.

use domain::strategy::your_lock::Script;
use leptos::prelude::*;

use super::answer::answer_form;
use super::editor::CodeArea;
use super::{beside_editor, code_block, stories};
use crate::homework::data::SelectField;
use crate::homework::form_answer::FormAnswer;
use crate::homework::session::ExerciseSession;

pub(super) fn page(session: ExerciseSession, settings: Vec<SelectField>) -> AnyView {
    let editors = view! { <div class="ed-b hw-lock">{Script::ALL.map(|script| editor(session, script))}</div> };
    let settings = settings.into_iter().map(|field| stories::select_field(session, field)).collect_view();
    let restart = view! {
        <p><a class="hw-step" href="?text=starter">"Start again from your passing answers to exercises 1 to 3"</a></p>
    };
    beside_editor(session, answer_form(session, editors.into_any(), settings.into_any()), restart.into_any())
}

fn editor(session: ExerciseSession, script: Script) -> AnyView {
    let name = script.name();
    view! {
        <header class="panel-h">
            <h2 class="grow"><label for=format!("h-{name}")><code>{name}</code></label></h2>
            <a class="hw-step" href=format!("/homework/{name}")>"Go to the exercise for "{name}</a>
        </header>
        <CodeArea session script />
    }
    .into_any()
}

/// An answer that cannot be changed.
pub(super) fn summary(settings: &[SelectField], form_answer: &FormAnswer) -> AnyView {
    let settings =
        settings.iter().map(|field| format!("{}: {}.", field.label, form_answer.label(field).unwrap_or_default()));
    let scripts = Script::ALL.map(Script::name).map(|name| {
        let code = form_answer.scripts.get(name).map_or("", |script| script.trim_end());
        view! { <p class="hw-part"><code>{name}</code></p>{code_block(name, "lua", code)} }
    });
    view! { <p class="hw-part b">{settings.collect::<Vec<_>>().join(" ")}</p>{scripts} }.into_any()
}
