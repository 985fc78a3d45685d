//! The components of a lesson step's page: from top to bottom the title with the tabs, the picture, and the dock,
//! which is the panel that says what to do now.
//!
//! Every change is a form submission, so the page also works without JavaScript.

mod activity;
mod command_orders;
pub(crate) mod controls;
mod costs;
mod dock;
mod editor;
mod explanation;
mod fleet;
mod guesses;
mod job_strip;
mod lease;
mod one_switch;
mod picture;
mod puzzle;
mod questions;
mod result;
mod scheduler_map;
mod statement;
pub(crate) mod step_bar;
mod switches;
mod tabs;
mod test_code;
mod test_form;

use leptos::prelude::*;

use super::data::ScenePage;
use super::state::{ScenePhase, SceneState};
use crate::stage::AddedCode;
use crate::ui::client::{self, http};
use crate::ui::{memo, reactive, rebuilt};
use dock::Dock;
use explanation::Explanation;
use tabs::Tabs;

#[island]
pub(crate) fn Scenes(page: ScenePage) -> impl IntoView {
    let state = SceneState::new(page);
    provide_context(state);
    provide_context(AddedCode(memo(move || state.scene(|scene| scene.added_code.clone()))));
    Effect::new(move |_| untrack(|| state.player.start()));
    state.remote.connect(move |learner, form| state.show_answer(learner, form), move || state.poll());
    let has_activity = memo(move || state.scene(|scene| scene.activity.is_some() && scene.puzzle().is_none()));
    client::on_change("/api/lesson/events", has_activity, move || state.remote.refresh());
    sync_scene_with_address(state);
    let submit = move |event: web_sys::SubmitEvent| {
        // A puzzle's board sends its own forms.
        if event.default_prevented() {
            return;
        }
        let fields = http::form_fields(&event);
        // Do not intercept the "Save as file" button, because its response is a file download.
        if fields.iter().all(|(name, _)| name != "save") {
            event.prevent_default();
            state.remote.send(fields);
        }
    };
    let open_puzzle = move || state.scene(|scene| scene.puzzle().map(str::to_owned));
    let below_story = move |puzzle: Option<String>| match puzzle {
        Some(id) => puzzle::puzzle(state, &id),
        None => view! { {picture::picture(state)} <Dock /> }.into_any(),
    };
    let phase_name = memo(move || state.phase().css_name().to_owned());
    view! {
        <div class="story" on:submit=submit>{story(state)} <Tabs /></div>
        <div class="scene-layout" on:submit=submit data-moment=phase_name data-busy=move || state.remote.is_busy()>
            {rebuilt(open_puzzle, below_story)}
            <p class="sr" role="status">{memo(move || announcement(state))}</p>
            <Explanation />
        </div>
    }
    .into_any()
}

/// Gives each scene an entry in the browser's history, so that a reload and the back button return to it.
fn sync_scene_with_address(state: SceneState) {
    let scene = memo(move || state.learner.read().scene.clone());
    let route = if state.page(|page| page.shortcuts.is_empty()) { "" } else { "&route=short" };
    Effect::new(move |previous_scene: Option<String>| {
        let current_scene = scene.get();
        let previous_scene = previous_scene.unwrap_or_else(|| current_scene.clone());
        // After Back was pressed twice, the scene in between shows while the request for the last one is under way.
        if state.remote.is_busy() {
            return previous_scene;
        }
        let scene_in_address = client::query_parameter("scene");
        if current_scene != previous_scene && scene_in_address.as_ref() != Some(&current_scene) {
            if scene_in_address.is_none() {
                client::replace_address(&format!("?scene={previous_scene}{route}"));
            }
            client::push_address(&format!("?scene={current_scene}{route}"));
        }
        current_scene
    });
    let follow_address = move |_| {
        let needs_request =
            |scene_in_address: &String| untrack(|| *scene_in_address != scene.get() || state.remote.is_busy());
        if let Some(scene_in_address) = client::query_parameter("scene").filter(needs_request) {
            state.remote.send(vec![("scene".to_owned(), scene_in_address)]);
        }
    };
    Effect::new(move |_| _ = window_event_listener_untyped("popstate", follow_address));
}

/// On a phone, the stage takes the place of the story and the tabs once a run has begun. "Text" brings them back.
fn story(state: SceneState) -> AnyView {
    let steps = memo(move || state.learner.read().steps.clone());
    let route = memo(move || state.shortcut().map(|shortcut| shortcut.stop));
    // The scene of the short route that the learner saw last. After a reload, that is the step's first one.
    let last_stop = Memo::new(move |previous: Option<&Option<String>>| {
        let first = || state.page(|page| page.shortcuts.first().map(|shortcut| shortcut.from.clone()));
        state.shortcut().map(|shortcut| shortcut.from).or_else(|| previous.cloned().unwrap_or_else(first))
    });
    let way_back = move || {
        let href = format!("?scene={}&route=short", last_stop.get().filter(|_| route.get().is_none())?);
        Some(view! { <a class="story-route" href=href>"Back to the short route"</a> })
    };
    let step_bar = move || {
        let route = route.get();
        state.page(|page| step_bar::step_bar(&steps.read(), Some(page.step), route.zip(Some(&page.route_stops[..]))))
    };
    view! {
        <h1 class="sr">{state.page(|page| page.title.clone())}</h1>
        {reactive(step_bar)}
        {reactive(way_back)}
        <label class="text-switch"><input type="checkbox" class="sr" />"Text"</label>
        {job_strip::strip(state)}
    }
    .into_any()
}

fn announcement(state: SceneState) -> &'static str {
    match state.phase() {
        ScenePhase::Stopped => "The run has stopped for you.",
        ScenePhase::Done if state.status().is_some() => "The run is over.",
        _ => "",
    }
}

fn scene_state() -> SceneState {
    expect_context::<SceneState>()
}
