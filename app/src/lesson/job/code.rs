//! The code of the recommended recipe: tabs for the languages, its files, and the command that tests it.

use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use crate::lesson::scenes::data::{Choice, Picks};
use crate::ui::icons::Icon;
use crate::ui::{client, reactive};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Code {
    pub languages: Picks,
    pub job: Listing,
    /// What the code leaves to the learner.
    pub notes_html: String,
    /// The helper, tables and libraries that the job needs, and the commands that test it.
    pub others: Vec<Listing>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Listing {
    /// Says what to do with the text.
    pub title: String,
    pub text: String,
    /// The same text, highlighted.
    pub html: String,
}

/// The tabs are radio buttons of the page's form, so they work without scripts. They are built once, to keep the focus.
pub(super) fn panel(code: Memo<Code>) -> AnyView {
    let Picks { field, choices, chosen } = code.get_untracked().languages;
    let tabs = choices.into_iter().map(|Choice { value, html, .. }| {
        view! { <label><input class="sr" type="radio" name=field.clone() checked=value == chosen value=value />{html}</label> }
            .into_any()
    });
    let others = move || code.get().others.into_iter().map(other).collect_view();
    view! {
        <section class="panel recipe no-print" aria-label="The code">
            <div class="recipe-head">
                <div class="seg" role="radiogroup" aria-label="Language">{tabs.collect_view()}</div>
                <span>{reactive(move || code.read().job.title.clone())}</span>
                {reactive(move || copy_button("btn btn-main", "Copy the job", code.read().job.clone()))}
            </div>
            {reactive(move || text(code.get().job))}
            <div class="recipe-notes" inner_html=move || code.read().notes_html.clone()></div>
            {reactive(others)}
        </section>
    }
    .into_any()
}

fn other(listing: Listing) -> AnyView {
    view! {
        <div class="recipe-head"><h3>{listing.title.clone()}</h3>{copy_button("btn", "Copy", listing.clone())}</div>
        {text(listing)}
    }
    .into_any()
}

fn text(Listing { title, html, .. }: Listing) -> AnyView {
    view! { <pre role="group" aria-label=title><code inner_html=html></code></pre> }.into_any()
}

/// The button appears only where the browser offers its clipboard.
fn copy_button(class: &'static str, label: &'static str, Listing { title, text, .. }: Listing) -> AnyView {
    let is_offered = RwSignal::new(false);
    Effect::new(move |_| is_offered.set(client::has_clipboard()));
    let is_copied = RwSignal::new(false);
    let copy = move |_| {
        client::copy_to_clipboard(&text);
        is_copied.set(true);
    };
    view! {
        <button type="button" class=class hidden=move || !is_offered.get() on:click=copy on:blur=move |_| is_copied.set(false)>
            <Icon name="file" />
            <span aria-live="polite">{reactive(move || if is_copied.get() { "Copied" } else { label })}</span>
            <span class="sr">{format!(": {title}")}</span>
        </button>
    }
    .into_any()
}
