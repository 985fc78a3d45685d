//! What stands above and below the stage of a run that the reader cannot change.

use leptos::prelude::*;

use super::app_result::{AppSentences, AppSummary};
use super::menu::{Menu, picker};
use super::view_state::ViewState;
use crate::run::heading::{Heading, Subject};
use crate::ui::icons::Icon;
use crate::ui::with_code;

pub(super) fn title(heading: &Heading, title: AnyView) -> AnyView {
    let (href, text) = heading.back.clone();
    view! { <div class="run-title"><a href=href><Icon name="right" />{text}</a><h1>{title}</h1></div> }.into_any()
}

pub(super) fn header(state: ViewState, heading: &Heading) -> AnyView {
    let facts = heading.facts.iter().cloned().map(|(name, value)| view! { <div><dt>{name}</dt><dd>{value}</dd></div> });
    view! {
        <header class="run-head">
            {title(heading, state.title.into_any())}
            <dl class="run-facts">{facts.collect_view()}</dl>
            {picker(state, Menu::ThisRun, "btn lab-pick with-scripts", "This run".into_any())}
        </header>
    }
    .into_any()
}

/// The verdict on an application's whole run, and what helps against a finding.
pub(super) fn findings(heading: Heading) -> AnyView {
    let row = |title: &'static str, content: AnyView| {
        view! { <div class="run-finding"><h2 class="lab-kicker">{title}</h2>{content}</div> }
    };
    let verdict = match heading.subject {
        Subject::Application { result, .. } => Some(row(
            "The whole run",
            view! { <AppSummary result=(*result).clone() /><div><AppSentences result=*result /></div> }.into_any(),
        )),
        _ => None,
    };
    let advice = heading.advice.map(|advice| row("What helps", view! { <p>{with_code(&advice)}</p> }.into_any()));
    let night = heading.night.map(|(has_held, text)| {
        row(if has_held { "Rule kept" } else { "Rule broken" }, view! { <p>{with_code(&text)}</p> }.into_any())
    });
    (verdict, night, advice).into_any()
}
