//! The tabs of a step. Each keeps its scene's result. Extras and the explanation are in a menu at the end, and so are
//! the openers, for a learner who wants to see one again.

use leptos::prelude::*;

use super::{explanation, scene_state};
use crate::lesson::scenes::data::{LearnerState, RelatedExercise, SceneData};
use crate::lesson::scenes::state::{ScenePhase, SceneState};
use crate::stage::badges::capitalized;
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

const MENU_ID: &str = "extras";

#[component]
pub(super) fn Tabs() -> impl IntoView {
    let state = scene_state();
    let scenes = state.page(|page| page.scenes.clone());
    let (extras, required): (Vec<_>, Vec<_>) = scenes.into_iter().partition(|scene| scene.is_extra);
    let (openers, required): (Vec<_>, Vec<_>) = required.into_iter().partition(|scene| scene.opens.is_some());
    let extra_ids: Vec<String> = extras.iter().map(|scene| scene.id.clone()).collect();
    let is_in_extra = memo(move || extra_ids.contains(&state.learner.read().scene));
    let selected = memo(move || state.learner.read().scene.clone());
    Effect::new(move |_| {
        selected.track();
        request_animation_frame(scroll_to_current_tab);
    });
    let is_finished = memo(move || state.is_complete());
    let has_extras = !extras.is_empty();
    let menu_label =
        move || if is_in_extra.get() { state.scene(|scene| scene.title.clone()) } else { "More".to_owned() };
    view! {
        <form class="scene-tabs" method="post" action=state.address() aria-label="Scenes">
            {required.into_iter().map(|scene| tab(state, scene)).collect_view()}
            <button type="button" class="scene-tab more" popovertarget=MENU_ID aria-current=move || is_in_extra.get().to_string()>
                <b><span>{reactive(menu_label)}</span><Icon name="down" small=true /></b>
            </button>
            <div id=MENU_ID class="panel scene-menu" popover="auto" on:click=|_| close_menu()>
                {explanation::opener("scene-tab", "Read the explanation, with its sources")}
                {reactive(move || is_finished.get().then(|| exercises(state)))}
                {openers.into_iter().map(|scene| tab(state, scene)).collect_view()}
                {has_extras.then(|| view! { <p class="muted">"You don’t need these to finish the step."</p> })}
                {extras.into_iter().map(|scene| tab(state, scene)).collect_view()}
            </div>
        </form>
    }
    .into_any()
}

fn exercises(state: SceneState) -> AnyView {
    let link = |RelatedExercise { path, title, minutes }| {
        view! { <a class="scene-tab" href=path><b>{title}</b><small>{format!("Homework, {minutes} min")}</small></a> }
    };
    state.page(|page| page.exercises.clone()).into_iter().map(link).collect_view().into_any()
}

/// On a phone the tabs scroll sideways.
fn scroll_to_current_tab() {
    let found = [".scene-tabs", ".scene-tabs > [aria-current=true]"].map(|css| document().query_selector(css));
    if let [Ok(Some(tabs)), Ok(Some(tab))] = found {
        let center_x = |element: &web_sys::Element| {
            let area = element.get_bounding_client_rect();
            area.left().midpoint(area.right())
        };
        tabs.set_scroll_left(tabs.scroll_left() + (center_x(&tab) - center_x(&tabs)) as i32);
    }
}

/// Closes the menu once the click has had its effect, unless that has opened the explanation on top of it.
fn close_menu() {
    request_animation_frame(|| {
        let menu = document().get_element_by_id(MENU_ID).filter(|_| !explanation::is_open());
        _ = menu.map(|menu| wasm_bindgen::JsCast::unchecked_into::<web_sys::HtmlElement>(menu).hide_popover());
    });
}

fn tab(state: SceneState, scene: SceneData) -> AnyView {
    let title = scene.title.clone();
    let opener = StoredValue::new(state.page(|page| page.opener_of(&scene.id).cloned()));
    let is_route_stop = state.page(|page| page.shortcuts.iter().any(|shortcut| shortcut.from == scene.id));
    let scene = StoredValue::new(scene);
    let is_selected = move |scene: &SceneData| state.learner.read().scene == scene.id;
    let is_current = memo(move || is_selected(&scene.read_value()) || opener.read_value().iter().any(is_selected));
    // The tab begins with its opener, until the learner has seen that. The short route leaves openers out.
    let part = memo(move || {
        let unseen_opener =
            opener.get_value().filter(|opener| !is_route_stop && !state.learner.read().is_complete(opener));
        unseen_opener.unwrap_or_else(|| scene.get_value())
    });
    let id = move || {
        let part = part.read();
        if is_selected(&part) { scene.read_value().id.clone() } else { part.id.clone() }
    };
    let status = memo(move || {
        let part = part.read();
        status(&part, &state.learner.read(), is_selected(&part).then(|| state.phase()))
    });
    let status = move || {
        let (icon, text) = status.get();
        (icon.map(|name| view! { <Icon name small=true /> }), view! { <span>{text}</span> })
    };
    view! {
        <button class="scene-tab" name="scene" value=id aria-current=move || is_current.get().to_string()>
            <b>{title}</b>
            <small>{reactive(status)}</small>
        </button>
    }
    .into_any()
}

/// The icon and the text below a tab's title. `phase` is given for the selected tab.
fn status(scene: &SceneData, learner: &LearnerState, phase: Option<ScenePhase>) -> (Option<&'static str>, String) {
    let is_complete = learner.is_complete(scene);
    let result = scene.runs.first().and_then(|run| learner.results.get(&run.script)).map(|stored| &stored.result);
    let only_result = result.filter(|_| scene.runs.len() == 1 && !scene.is_hands_on());
    let text = match (phase, only_result) {
        _ if !scene.subtitle.is_empty() => scene.subtitle.clone(),
        (_, Some(result)) if is_complete => capitalized(&result.words),
        _ if is_complete && scene.is_hands_on() => "Solved".to_owned(),
        _ if is_complete && scene.activity.is_some() => "Done".to_owned(),
        _ if is_complete => format!("{} runs compared", scene.runs.len()),
        (Some(ScenePhase::Watch), _) => "Running".to_owned(),
        (Some(ScenePhase::Stopped), _) => "Stopped for you".to_owned(),
        (Some(ScenePhase::Activity), _) => "Your turn".to_owned(),
        _ if scene.is_hands_on() => "Try it yourself".to_owned(),
        _ if scene.activity.is_some() => "Not done yet".to_owned(),
        _ => "Not run yet".to_owned(),
    };
    (is_complete.then_some("check"), text)
}
