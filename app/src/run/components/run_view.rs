//! The top-level view of one run, live or stored: all panels, the settings bar, notices and the context menu.

use leptos::prelude::*;

use super::announce::Announce;
use super::caption::CaptionBar;
use super::card::Cards;
use super::drive::drive;
use super::heading::RunHeading;
use super::inspector::Inspector;
use super::keys;
use super::lock::LockColumn;
use super::menu::Menu;
use super::notice::Notices;
use super::run_bar::RunBar;
use super::steps::Steps;
use super::timeline::TimelinePanel;
use super::tools::ToolBar;
use super::view_state::ViewState;
use crate::run::data::{Heading, RunPage};
use crate::ui::client;
use crate::ui::lab_words::lab_words;

/// The id of the element that the browser hydrates.
const ROOT: &str = "stage";

/// Render a run to HTML, followed by the serialized data that the browser needs for hydration.
#[cfg(feature = "ssr")]
pub(crate) fn render(page: RunPage) -> String {
    let data = crate::run::data::embed(&page);
    let class = match page.heading {
        Heading::Homework { .. } => "root told",
        Heading::Application(_) => "root of-app",
        _ => "root",
    };
    let stage = run_view(page).to_html();
    format!("<div id=\"{ROOT}\" class=\"{class}\">{stage}</div>{data}")
}

/// Hydrate the run view, if this page has one.
#[cfg(feature = "hydrate")]
pub fn hydrate() {
    use wasm_bindgen::JsCast;
    let Some(root) = document().get_element_by_id(ROOT).and_then(|root| root.dyn_into().ok()) else { return };
    match crate::run::data::embedded() {
        Some(page) => leptos::mount::hydrate_from(root, move || run_view(page)).forget(),
        None => leptos::logging::error!(
            "cannot read the page's run data, because the HTML and the WebAssembly differ in version: reload the page"
        ),
    }
}

fn run_view(page: RunPage) -> AnyView {
    let (at, heading) = (page.at, page.heading.clone());
    let is_sandbox = matches!(heading, Heading::Homework { .. });
    let has_lock = !page.stage.is_of_application();
    let can_rename = page.owner;
    let steps = page.owner && page.live && page.stage.is_gated();
    let state = ViewState::new(page);
    provide_context(state);
    Effect::new(move |_| {
        drive(state);
        keys::listen(state);
        let is_known = |name: &String| state.peek(|stage| stage.catalog.iter().any(|schedule| schedule.name == *name));
        if let Some(schedule) = client::query_parameter("schedule").filter(is_known) {
            state.schedule.set(schedule);
        }
        // `?at=` in the URL overrides the initial event that the server chose.
        if let Some(seq) = client::query_parameter("at").and_then(|seq| seq.parse().ok()).or(at) {
            state.seek(seq);
        }
    });
    view! {
        {has_lock.then(|| view! { <RunBar /> })}
        {(!is_sandbox).then(|| view! { <ToolBar can_rename /> })}
        <div class="stage">
            <Notices />
            <RunHeading heading />
            {lab_words(|word| has_lock || ["slot", "inside", "effect", "sink"].contains(&word))}
            <CaptionBar />
            {steps.then(|| view! { <Steps /> })}
            <div class="col">
                <Cards />
            </div>
            {has_lock.then(|| view! { <LockColumn /> })}
            <TimelinePanel />
            <Inspector is_sandbox />
        </div>
        <Menu />
        <Announce />
    }
    .into_any()
}
