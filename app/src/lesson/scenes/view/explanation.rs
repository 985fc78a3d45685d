//! The popover with a step's explanation. It shows a spoiler warning until the learner has completed the step.

use leptos::prelude::*;

use super::controls::prose;
use super::scene_state;
use crate::ui::memo;

const ID: &str = "explanation";

#[component]
pub(super) fn Explanation() -> impl IntoView {
    let state = scene_state();
    let is_complete = memo(move || state.is_complete());
    view! {
        <section id=ID class="panel read explanation" popover="auto" aria-label="Explanation">
            <header>
                <h2>"Explanation"</h2>
                <button class="btn btn-s" popovertarget=ID popovertargetaction="hide" autofocus>"Close"</button>
            </header>
            <details open=is_complete>
                <summary hidden=is_complete>"This gives away the results of runs that you have not seen. Read it anyway"</summary>
                {state.page(|page| prose(&page.explanation))}
            </details>
        </section>
    }
    .into_any()
}

pub(super) fn opener(class: &'static str, text: &'static str) -> AnyView {
    view! { <button type="button" class=class popovertarget=ID>{text}</button> }.into_any()
}

pub(super) fn is_open() -> bool {
    matches!(document().query_selector(&format!("#{ID}:popover-open")), Ok(Some(_)))
}
