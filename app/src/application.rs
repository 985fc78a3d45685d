//! The page `/app`: what each fault does to the application that `aegis serve --app` names. Its buttons are a plain
//! form. While runs are under way, the page asks for their results.

pub mod gallery;
#[cfg(feature = "ssr")]
pub mod report;

use domain::application::{ReportSection, Trial};
use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use crate::run::components::app_result::{AppSentences, AppSummary};
use crate::run::data::AppResult;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::client::sleep;
use crate::ui::icons::Icon;
use crate::ui::{advice_text, memo, reactive};

const POLL_MS: i32 = 1000;
const COLUMNS: [&str; 4] = ["Fault", "Outcome", "What happened", "Run"];

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ApplicationPage {
    pub name: String,
    /// The replicas, the store and the period, in words.
    pub settings: String,
    pub rows: Vec<FaultRow>,
    pub advice: Vec<String>,
    /// The first sentences of `advice`, which stand above the table.
    pub answer: Vec<String>,
    /// Why the latest runs could not begin.
    pub problem: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FaultRow {
    pub trial: Trial,
    pub section: ReportSection,
    pub applies: bool,
    pub is_running: bool,
    /// The latest result.
    pub shown: Option<AppResult>,
    pub run: Option<String>,
    /// Set while the result is one that `aegis app test` has left in the data folder.
    pub recorded: Option<RecordedResult>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RecordedResult {
    /// The file's name without its extension.
    pub stem: String,
    /// When the run began, ready to show.
    pub time: String,
}

impl ApplicationPage {
    fn running_count(&self) -> usize {
        self.rows.iter().filter(|row| row.is_running).count()
    }
}

#[island]
pub(crate) fn Application(first: ApplicationPage) -> impl IntoView {
    let title = format!("Does {} run its job exactly once?", first.name);
    let intro =
        format!("Each run starts {}. The lab then causes one fault, and the bank counts the payments.", first.settings);
    let page = RwSignal::new(first);
    let is_unreachable = RwSignal::new(false);
    Effect::new(move |_| leptos::task::spawn_local(poll(page, is_unreachable)));
    let is_busy = memo(move || page.read().running_count() > 0);
    let status = move || match page.read().running_count() {
        _ if is_unreachable.get() => "The server is not responding. Trying again …".to_owned(),
        0 => String::new(),
        1 => "One run is under way. It follows the real clock, so it can take a few minutes.".to_owned(),
        count => format!("{count} runs are under way. They follow the real clock, so they can take a few minutes."),
    };
    let row = move |initial: FaultRow| {
        let row =
            memo(move || page.read().rows.iter().find(|row| row.trial == initial.trial).unwrap_or(&initial).clone());
        view! { <FaultRowView row is_busy /> }
    };
    let section_rows = move |section: ReportSection| {
        let rows = move || Vec::from_iter(page.read().rows.iter().filter(|row| row.section == section).cloned());
        let has_rows = memo(move || !rows().is_empty());
        view! {
            <tbody>
                {reactive(move || has_rows.get().then(|| divider(section, COLUMNS.len())))}
                <For each=rows key=|row| row.trial.name() children=row />
            </tbody>
        }
    };
    let column_headers = COLUMNS.map(|name| view! { <th scope="col">{name}</th> });
    let answer = memo(move || page.read().answer.clone());
    let notes = memo(move || page.with(|page| page.advice.iter().skip(page.answer.len()).cloned().collect::<Vec<_>>()));
    view! {
        <main id="main" class="mx-page application">
            <form method="post" action="/app">
                <header class="mx-intro">
                    <div class="grow"><h1>{title}</h1><p>{intro}</p></div>
                    <a class="btn without-scripts" href="/app">"Check now"</a>
                    <button class="btn btn-main" disabled=is_busy>"Run all faults"</button>
                </header>
                <p class="app-status" role="status">{reactive(status)}</p>
                {reactive(move || {
                    page.read().problem.clone().map(|text| view! { <p class="mx-notice app-remark" role="alert">{text}</p> })
                })}
                {reactive(move || advice_panel("What the test found", answer.get()))}
                <section class="panel og-box" aria-label="Outcomes by fault">
                    <table class="og">
                        <thead><tr>{column_headers}</tr></thead>
                        {ReportSection::ALL.map(section_rows).collect_view()}
                    </table>
                </section>
                {reactive(move || advice_panel("What this means", notes.get()))}
            </form>
        </main>
    }
    .into_any()
}

/// The row that heads a section of the results.
fn divider(section: ReportSection, columns: usize) -> AnyView {
    view! { <tr class="og-divider"><td colspan=columns><span><b>{section.title()}</b>" "{section.detail()}</span></td></tr> }
        .into_any()
}

async fn poll(page: RwSignal<ApplicationPage>, is_unreachable: RwSignal<bool>) {
    while page.read_untracked().running_count() > 0 {
        sleep(POLL_MS).await;
        let newest = http::json("GET", "/api/app", RequestBody::Empty).await;
        let has_failed = newest.is_err();
        if let Ok(newest) = newest {
            page.set(newest);
        }
        is_unreachable.set(has_failed);
    }
}

#[component]
fn FaultRowView(row: Memo<FaultRow>, is_busy: Memo<bool>) -> impl IntoView {
    let FaultRow { trial, applies, .. } = row.get_untracked();
    let outcome = move || match row.get() {
        FaultRow { is_running: true, .. } => view! { <span class="mx-busy runs">"Running"</span> }.into_any(),
        FaultRow { shown: None, .. } => view! { <span class="og-none">"not run yet"</span> }.into_any(),
        FaultRow { shown: Some(result), .. } => view! { <AppSummary result /> }.into_any(),
    };
    let finished_row = move || Some(row.get()).filter(|row| !row.is_running);
    let sentences = move || finished_row()?.shown.map(|result| view! { <AppSentences result /> });
    let date = move || finished_row()?.recorded.map(|run| view! { <small>{format!("Tested on {}", run.time)}</small> });
    let link = move || {
        let FaultRow { run, recorded, .. } = finished_row()?;
        let (href, title) = match recorded {
            Some(RecordedResult { stem, time }) => {
                (format!("/matrix/recorded/{stem}"), Some(format!("Open the run of {time}")))
            }
            None => (format!("/runs/{}", run?), None),
        };
        Some(view! { <a class="btn" href=href title=title><Icon name="play" />"Watch the run"</a> })
    };
    let button = applies.then(|| {
        let label = format!("Run {}", trial.name());
        view! { <button class="btn" name="fault" value=trial.name() aria-label=label disabled=is_busy>"Run"</button> }
    });
    view! {
        <tr class="current">
            <th scope="row">{trial.title()}" "<code>{trial.name()}</code><small>{trial.detail()}</small></th>
            <td><span class="og-outcome">{reactive(outcome)}</span></td>
            <td class="ink2">{reactive(sentences)}{reactive(date)}</td>
            <td><div class="og-buttons">{button}{reactive(link)}</div></td>
        </tr>
    }
    .into_any()
}

fn advice_panel(title: &'static str, sentences: Vec<String>) -> Option<AnyView> {
    if sentences.is_empty() {
        return None;
    }
    let sentences = sentences.into_iter().map(|sentence| view! { <p>{advice_text(&sentence)}</p> });
    Some(view! { <section class="panel app-advice"><h2>{title}</h2>{sentences.collect_view()}</section> }.into_any())
}

/// The page of a server that was started without an application.
#[cfg(feature = "ssr")]
pub(crate) fn without_application() -> AnyView {
    let commands = "aegis app example my-app\naegis app check my-app\naegis serve --app my-app";
    view! {
        <main id="main" class="plain application">
            <h1>"Test your own scheduler"</h1>
            <p>
                "The lab can start copies of your own application, and kill, pause and disconnect them. Your job makes \
                 one HTTP request, and this page shows whether each tick ran exactly once."
            </p>
            <p>
                "A web page must not choose which program runs on your machine, so you name the application when you \
                 start the lab. These commands try it with a small example:"
            </p>
            <pre class="code" tabindex="0" role="group" aria-label="Commands">{commands}</pre>
            <p><code>"docs/own-scheduler.md"</code>" explains how to connect your own application."</p>
        </main>
    }
    .into_any()
}
