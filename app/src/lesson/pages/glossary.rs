//! Renders the glossary page (`/lesson/glossary`) and the popovers that define terms inside the lesson text.

use leptos::prelude::*;

use super::content::{Lesson, Term};
use crate::ui::markup::term_id;

pub(super) fn main() -> AnyView {
    view! {
        <main id="main" class="plain gloss">
            <h1>"Glossary"</h1>
            <p><a href="/lesson">"To the lesson"</a></p>
            <dl>{Lesson::terms().iter().map(entry).collect_view()}</dl>
        </main>
    }
    .into_any()
}

fn entry(term: &Term) -> AnyView {
    // The other name is an anchor too, because it was the term's address.
    let other = term.other_name.clone().map(|name| {
        view! { <span class="muted" id=term_id(&name)>" (in commands and files: "<code>{name.clone()}</code>")"</span> }
    });
    view! { <dt id=term_id(&term.word)>{term.word.clone()}{other}</dt> <dd inner_html=term.html.clone()></dd> }
        .into_any()
}

/// Renders a popover for each glossary term in this Markdown text. Popovers work without JavaScript.
pub(super) fn popovers(text: &str) -> AnyView {
    let used = Lesson::terms().iter().filter(|term| text.contains(&format!("[[{}", term.word)));
    let popovers = used.map(|Term { word, html, .. }| {
        view! {
            <div id=format!("term-{}", term_id(word)) class="panel term-text" popover="auto" role="note" tabindex="-1" autofocus>
                <b>{word.clone()}</b>
                <p inner_html=html.clone()></p>
            </div>
        }
    });
    popovers.collect_view().into_any()
}
