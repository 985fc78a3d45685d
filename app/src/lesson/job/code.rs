//! The code of the recommended recipe: tabs for the languages, and a numbered step for each file and for the test.

use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use crate::lesson::scenes::data::{Choice, RadioGroup};
use crate::ui::{copy, reactive};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RecipeCode {
    pub languages: RadioGroup,
    pub job: RecipeStep,
    /// What the code leaves to the learner.
    pub notes_html: String,
    /// The helper, tables and libraries that the job needs, and the commands that test it.
    pub others: Vec<RecipeStep>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RecipeStep {
    /// Its place among the steps, from 1.
    pub number: usize,
    /// Says what to do with the text.
    pub title: String,
    /// Says what the text is for.
    pub help_html: String,
    pub text: String,
    /// The same text, highlighted.
    pub html: String,
}

/// The tabs are radio buttons of the page's form, so they work without scripts. They are built once, to keep the focus.
pub(super) fn panel(code: Memo<RecipeCode>) -> AnyView {
    let RadioGroup { field, choices, chosen } = code.get_untracked().languages;
    let tabs = choices.into_iter().map(|Choice { value, html, .. }| {
        view! { <label><input class="sr" type="radio" name=field.clone() checked=value == chosen value=value />{html}</label> }
            .into_any()
    });
    let steps = move || {
        let RecipeCode { job, others, .. } = code.get();
        let step_with_number = |number| match others.iter().find(|other| other.number == number) {
            Some(other) => step(other.clone(), "btn", "Copy"),
            None => step(job.clone(), "btn btn-main", "Copy the job"),
        };
        (1..others.len() + 2).map(step_with_number).collect_view()
    };
    view! {
        <section class="panel recipe">
            <div class="recipe-head">
                <h2>"What to do"</h2>
                <div class="seg no-print" role="radiogroup" aria-label="Language">{tabs.collect_view()}</div>
            </div>
            <ol>{reactive(steps)}</ol>
            <div class="recipe-notes" inner_html=move || code.read().notes_html.clone()></div>
        </section>
    }
    .into_any()
}

fn step(
    RecipeStep { title, help_html, text, html, .. }: RecipeStep,
    class: &'static str,
    label: &'static str,
) -> AnyView {
    let button = copy::copy_button(class, label, &title, text);
    let heading = title.clone();
    view! {
        <li class="recipe-step">
            <h3>{heading}</h3>
            <p inner_html=help_html></p>
            {button}
            <pre role="group" aria-label=title><code inner_html=html></code></pre>
        </li>
    }
    .into_any()
}
