//! The components of a lesson step's page. Every change is a form submission, so the page also works without
//! JavaScript.

mod activity;
mod controls;
mod costs;
mod dock;
mod editor;
mod explanation;
mod picture;
mod questions;
mod result;
pub(crate) mod step_bar;
mod stepping;
mod table;

use leptos::html;
use leptos::prelude::*;

use super::data::{Activity, ScenePage};
use super::player;
use super::state::{Phase, SceneState};
use crate::ui::client::{self, http};
use controls::rebuilt;
use dock::Dock;
use explanation::Explanation;
use table::Table;

pub(crate) fn scene_page(page: ScenePage) -> AnyView {
    let step = page.step;
    let state = SceneState::new(page);
    provide_context(state);
    Effect::new(move |_| player::start(state));
    let has_activity = Memo::new(move |_| state.scene(|scene| scene.activity.is_some()));
    client::on_change("/api/lesson/events", has_activity, move || state.refresh());
    let steps = Memo::new(move |_| state.learned.read().steps.clone());
    let submit = move |event: web_sys::SubmitEvent| {
        let fields = http::form_fields(&event);
        // Do not intercept the "Save as file" button, because its response is a file download.
        if fields.iter().all(|(name, _)| name != "save") {
            event.prevent_default();
            state.send(fields);
        }
    };
    view! {
        {move || step_bar::step_bar(&steps.read(), Some(step))}
        <div class="lesson-scenes" on:submit=submit data-busy=move || state.is_busy.get()>
            <Columns />
            <Explanation />
        </div>
    }
    .into_any()
}

#[component]
fn Columns() -> impl IntoView {
    let state = scene_state();
    let scene = Memo::new(move |_| state.learned.read().scene.clone());
    let run = Memo::new(move |_| state.run_id());
    // On a phone, the run's diagram replaces the text. This flag is set when the learner asks to see the text.
    let wants_text = RwSignal::new(false);
    let columns = NodeRef::<html::Div>::new();
    Effect::new(move |before: Option<()>| {
        let (scene, _) = (scene.get(), run.get());
        let (Some(()), Some(columns)) = (before, columns.get_untracked()) else { return };
        wants_text.set(false);
        if let Ok(history) = window().history() {
            _ = history.replace_state_with_url(&wasm_bindgen::JsValue::NULL, "", Some(&format!("?scene={scene}")));
        }
        if client::is_narrow() {
            request_animation_frame(move || columns.scroll_into_view());
        }
    });
    let class = move || match (run.read().is_some(), wants_text.get()) {
        (false, _) => "scene",
        (true, false) => "scene runs",
        (true, true) => "scene runs text",
    };
    view! {
        <div class=class node_ref=columns>
            <div class="scene-text">{intro(state)} <Table /></div>
            <div class="scene-stage">
                <button class="btn btn-s only-phone" on:click=move |_| wants_text.update(|wants| *wants = !*wants)>
                    {move || if wants_text.get() { "Hide text and table" } else { "Show text and table" }}
                </button>
                {rebuilt(move || state.scene(|scene| scene.activity.as_ref().map(std::mem::discriminant)), stage)}
                <Dock />
            </div>
            <p class="sr" role="status">{Memo::new(move |_| announcement(state))}</p>
        </div>
    }
    .into_any()
}

fn intro(state: SceneState) -> AnyView {
    let (title, question, intro) = state.page(|page| (page.title.clone(), page.question.clone(), page.intro.clone()));
    view! {
        <div class="read">
            <h1>{title}</h1>
            <p class="question" inner_html=question></p>
            <div class="prose" inner_html=intro></div>
        </div>
    }
    .into_any()
}

/// Renders the main panel: the run's diagram, the scenario editor or the cost table.
fn stage(state: SceneState) -> AnyView {
    match state.scene(|scene| scene.activity.clone()) {
        None => picture::picture(state),
        Some(Activity::Editor { example, strategies }) => editor::editor(state, example, strategies),
        Some(Activity::Matrix) => (move || costs::costs(&state.learned.read().costs)).into_any(),
        Some(Activity::Quiz(_)) => ().into_any(),
    }
}

/// Returns the text to announce to screen readers. Captions are announced only while playback is paused or stepped by
/// hand.
fn announcement(state: SceneState) -> String {
    let caption = || state.frame(|frame| frame.caption.clone());
    let text = match state.phase() {
        Phase::Watch if state.is_paused.get() => caption(),
        Phase::Step => caption(),
        Phase::Stop => Some("Playback is paused for a question.".to_owned()),
        Phase::Keep => state.frame(|frame| format!("The run is over. The bank: {}.", frame.bank.status_text)),
        Phase::Predict | Phase::Watch | Phase::Retry | Phase::Activity => None,
    };
    text.unwrap_or_default()
}

fn scene_state() -> SceneState {
    expect_context::<SceneState>()
}
