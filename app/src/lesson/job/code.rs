//! The code of the recommended recipe: tabs for the languages, and a numbered step for each file, the start and the test.

use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use crate::lesson::address_form::AddressForm;
use crate::lesson::scenes::data::{Choice, RadioGroup};
use crate::ui::icons::Icon;
use crate::ui::{copy, reactive};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RecipeCode {
    pub languages: RadioGroup,
    /// Empty if the job needs no code, or we have none for it.
    pub steps: Vec<RecipeStep>,
    /// The address of the whole project. `None` while its name or schedule is missing.
    pub download: Option<String>,
    /// What the code leaves to the learner.
    pub notes_html: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RecipeStep {
    /// Says what to do with the text.
    pub title: String,
    /// Says what the text is for.
    pub help_html: String,
    pub text: String,
    /// The same text, highlighted.
    pub html: String,
    pub is_job: bool,
}

/// The tabs are radio buttons of the page's form, so they work without scripts. They are built once, to keep the focus.
pub(super) fn panel(code: Memo<RecipeCode>, form: AddressForm) -> AnyView {
    let RadioGroup { field, choices, chosen } = code.get_untracked().languages;
    let tabs = choices.into_iter().map(|Choice { value, html, .. }| {
        view! { <label><input class="sr" type="radio" name=field.clone() checked=value == chosen value=value />{html}</label> }
            .into_any()
    });
    let download = move || {
        code.get()
            .download
            .map(|href| view! { <a class="btn no-print" href=href download=""><Icon name="file" />"Download"</a> })
    };
    let is_out_of_date = move || form.is_out_of_date();

    view! {
        <section class="panel recipe" hidden=move || code.read().steps.is_empty()>
            <div class="recipe-head">
                <h2>"What to do"</h2>
                <div class="seg no-print" role="radiogroup" aria-label="Language">{tabs.collect_view()}</div>
                <span inert=is_out_of_date>{reactive(download)}</span>
            </div>
            <ol inert=is_out_of_date>{reactive(move || code.get().steps.into_iter().map(step).collect_view())}</ol>
            <div class="recipe-notes" inner_html=move || code.read().notes_html.clone()></div>
        </section>
    }
    .into_any()
}

pub(crate) fn step(RecipeStep { title, help_html, text, html, is_job }: RecipeStep) -> AnyView {
    let (class, label) = if is_job { ("btn btn-main", "Copy the job") } else { ("btn", "Copy") };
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
