//! The file of `aegis app test --html`. It has its styles and icons in it and runs no script, so that it opens anywhere.
//! The chips and timelines are those of the lab's pages.

use domain::application::{ReportSection, Trial};
use film::timeline::Timeline;
use leptos::prelude::*;

use crate::run::components::app_result::{AppSentences, AppSummary};
use crate::run::data::AppResult;
use crate::timeline;
use crate::ui::frame::SYMBOLS;
use crate::ui::html::escaped;
use crate::ui::outcome::Chip;
use crate::ui::with_code;

const TOKENS: &str = include_str!("../../../style/base/tokens.css");
/// In the order of their layers.
const STYLES: [&str; 7] = [
    include_str!("../../../style/base/elements.css"),
    include_str!("../../../style/base/replicas.css"),
    include_str!("../../../style/base/utilities.css"),
    include_str!("../../../style/controls/panels.css"),
    include_str!("../../../style/controls/outcome.css"),
    include_str!("../../../style/components/timeline.css"),
    include_str!("../../../style/pages/application.css"),
];

#[derive(Default)]
pub struct ReportPage {
    pub name: String,
    pub conclusion: String,
    /// What limits the conclusion.
    pub notes: Vec<String>,
    pub settings: Vec<(&'static str, String)>,
    pub rows: Vec<ReportRow>,
    /// The faults that the command did not select.
    pub unselected: Vec<Trial>,
}

pub struct ReportRow {
    pub trial: Trial,
    pub section: ReportSection,
    /// Whether this result fails the test.
    pub has_failed: bool,
    pub result: AppResult,
    pub timeline: Option<Timeline>,
}

pub fn document(page: ReportPage) -> String {
    Owner::new().with(|| shell(page).to_html())
}

fn shell(page: ReportPage) -> AnyView {
    let title = escaped(&format!("Test of {} · Aegis", page.name));

    view! {
        <!DOCTYPE html>
        <html lang="en">
            <head>
                <meta charset="utf-8" />
                <meta name="viewport" content="width=device-width, initial-scale=1" />
                <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'" />
                <title inner_html=title></title>
                <style inner_html=style()></style>
            </head>
            <body><svg class="defs" aria-hidden="true" inner_html=SYMBOLS></svg>{main(page)}</body>
        </html>
    }
    .into_any()
}

/// The lab's pages choose their theme with a script. Here, the dark tokens follow the reader's system.
fn style() -> String {
    let dark_rule = TOKENS.split_once(r#"[data-theme="dark"]"#).and_then(|(_, rest)| rest.split_once('}'));
    let dark_tokens = dark_rule.map(|(tokens, _)| tokens).unwrap_or_default();
    format!("{TOKENS}@media (prefers-color-scheme: dark) {{ :root{dark_tokens}}} }}\n{}", STYLES.concat())
}

fn main(page: ReportPage) -> AnyView {
    let ReportPage { name, conclusion, notes, settings, mut rows, unselected } = page;
    let notes = notes.iter().map(|note| view! { <p>{with_code(note)}</p> }).collect_view();
    let settings = settings.into_iter().map(|(name, value)| view! { <dt>{name}</dt><dd>{value}</dd> }).collect_view();

    rows.sort_by_key(|row| !row.has_failed);
    let failures = rows.iter().filter(|row| row.has_failed).map(failure_link).collect_view();
    let sections = ReportSection::ALL.map(|kind| {
        let rows = rows.extract_if(.., |row| row.section == kind).collect();
        section(kind, rows, if kind == ReportSection::NotTried { &unselected } else { &[] })
    });

    view! {
        <main class="app-report application">
            <h1>{format!("Test of {name}")}</h1>
            <div class="panel app-advice">
                <p class="app-conclusion">{with_code(&conclusion)}</p>
                {failures}
                {notes}
                <dl class="app-settings">{settings}</dl>
            </div>
            {sections}
            <p class="muted">
                "Each timeline shows the ticks around the worst strike, for one item if the job has several. Commands, \
                 output and the values in requests are left out, because they can hold secrets."
            </p>
        </main>
    }
    .into_any()
}

fn failure_link(row: &ReportRow) -> AnyView {
    let (href, result) = (format!("#{}", row.trial.name()), row.result.clone());
    view! { <p><a href=href>{row.trial.title()}</a>" "<AppSummary result /></p> }.into_any()
}

fn section(kind: ReportSection, rows: Vec<ReportRow>, unselected: &[Trial]) -> Option<AnyView> {
    if rows.is_empty() && unselected.is_empty() {
        return None;
    }

    let names = Vec::from_iter(unselected.iter().map(|trial| trial.name())).join(", ");
    let unselected = (!names.is_empty()).then(|| view! { <p class="panel app-fault">"Not selected: "{names}</p> });
    Some(
        view! {
            <section>
                <h2>{kind.title()}</h2>
                <p class="ink2">{kind.detail()}</p>
                {rows.into_iter().map(fault).collect_view()}
                {unselected}
            </section>
        }
        .into_any(),
    )
}

fn fault(row: ReportRow) -> AnyView {
    let ReportRow { trial, has_failed, result, timeline, .. } = row;

    view! {
        <article id=trial.name() class="panel app-fault">
            <header>
                <h3>{trial.title()}" "<code>{trial.name()}</code></h3>
                {has_failed.then(|| Chip::Failed.view_with_label("Fails the test".to_owned()))}
                <AppSummary result=result.clone() />
            </header>
            <p class="muted">{trial.detail()}"."</p>
            <AppSentences result />
            {timeline.map(|timeline| timeline::still(timeline, None))}
        </article>
    }
    .into_any()
}
