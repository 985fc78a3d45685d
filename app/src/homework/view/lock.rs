//! The page of `your-lock`: the three scripts and the settings in one column, and the nights in the other.

use domain::strategy::your_lock::Script;
use leptos::prelude::*;

use super::answer::answer_form;
use super::editor::CodeArea;
use super::{Outcome, heading, hints, stories};
use crate::homework::data::Field;
use crate::homework::session::Session;

pub(super) fn page(session: Session, settings: Vec<Field>) -> AnyView {
    let task = session.task.get_value();
    let editors = Script::ALL.map(|script| editor(session, script));
    let settings = settings.into_iter().map(|field| stories::pick(session, field)).collect_view();
    view! {
        <div class="hw hw-lock">
            <article class="hw-t">
                {heading(session)}
                <div class="hw-d" inner_html=task.description_html></div>
                {answer_form(session, editors.into_any(), settings.into_any())}
            </article>
            <div class="hw-w"><Outcome session />{hints(task.hints)}</div>
            <div class="hw-t">
                <p><a class="hw-step" href="?text=starter">"Start again from your latest answers to the three exercises"</a></p>
                <div class="hw-d" inner_html=task.reference_html></div>
            </div>
        </div>
    }
    .into_any()
}

fn editor(session: Session, script: Script) -> AnyView {
    let name = script.name();
    view! {
        <header class="panel-h">
            <h2 class="grow"><label for=format!("h-{name}")><code>{name}</code></label></h2>
            <a class="hw-step" href=format!("/homework/{name}")>"Its exercise"</a>
        </header>
        <CodeArea session area=NodeRef::new() script />
    }
    .into_any()
}
