//! The page of a step (`/lesson/{n}`).

use leptos::prelude::*;

use super::glossary;
use crate::lesson::scenes;
use crate::lesson::scenes::data::ScenePage;

pub(super) fn main(page: ScenePage) -> AnyView {
    let step = page.step;
    let terms = course::lesson::step(step).map(|step| glossary::popovers(step.text));
    view! { <main id="main" class="lesson" data-step=step>{scenes::ROOT.render(page)} {terms}</main> }.into_any()
}

/// Renders a lesson step as an HTML fragment.
pub fn fragment(page: ScenePage) -> String {
    Owner::new().with(|| scenes::ROOT.render(page).to_html())
}
