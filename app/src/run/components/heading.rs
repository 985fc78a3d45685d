//! What stands above and below the stage of a run that the reader cannot change.

use domain::grading::Night;
use leptos::prelude::*;

use super::app_result::{AppSentences, AppSummary};
use super::button::{appearance, button};
use super::menu::{Menu, picker};
use super::view_state::ViewState;
use crate::run::heading::{NightFinding, RunHeading, Subject};
use crate::ui::icons::Icon;
use crate::ui::{advice_text, with_code};

pub(super) fn title(heading: &RunHeading, title: AnyView) -> AnyView {
    let (href, text) = heading.back_link.clone();
    view! { <div class="run-title"><a href=href><Icon name="right" />{text}</a><h1>{title}</h1></div> }.into_any()
}

pub(super) fn header(state: ViewState, heading: &RunHeading) -> AnyView {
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

/// The verdict on an application's whole run or on a night, and what helps against a finding.
pub(super) fn findings(state: ViewState, heading: RunHeading) -> AnyView {
    let row = |title: &'static str, content: AnyView| {
        view! { <div class="run-finding"><h2 class="lab-kicker">{title}</h2>{content}</div> }
    };
    let verdict = match heading.subject {
        Subject::Application { result, .. } => Some(row(
            "The whole run",
            view! { <AppSummary result=(*result).clone() /><div><AppSentences result=*result /></div> }.into_any(),
        )),
        Subject::Night(finding) => {
            Some(row(if finding.explanation.is_empty() { "The rule" } else { "Why" }, night_footer(state, finding)))
        }
        _ => None,
    };
    let advice = heading.advice.map(|advice| row("What helps", view! { <p>{advice_text(&advice)}</p> }.into_any()));
    (verdict, advice).into_any()
}

fn night_footer(state: ViewState, NightFinding { night, explanation, failure_seq, .. }: NightFinding) -> AnyView {
    let text = with_code(if explanation.is_empty() { night.rule() } else { &explanation });
    let jump_button = failure_seq
        .map(|seq| button("btn-s with-scripts", || appearance("", "Where it went wrong"), move || state.seek(seq)));
    let after_run_path = format!("/after/{}", state.id.get_untracked());
    let (next_suffix, label) = match night {
        Night::BusyLock => ("#h-report".to_owned(), "To the result".to_owned()),
        Night::LongPause | Night::LostReplyWithKey => ("#h-told".to_owned(), "What you proved".to_owned()),
        Night::LostReply => (after_run_path, "The same night with a key".to_owned()),
        _ => (after_run_path, format!("On to night {}", night.number() + 1)),
    };
    let next_href = format!("/homework/your-lock{next_suffix}");
    view! { <div class="night-foot"><p>{text}</p>{jump_button}<a class="btn btn-s btn-main" href=next_href>{label}</a></div> }
        .into_any()
}
