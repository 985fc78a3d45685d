//! The components of a page with scenes. Everything that can be pressed is a form that also works without scripts.

mod dock;
mod picture;
mod table;

use leptos::html;
use leptos::prelude::*;

use super::data::ScenePage;
use super::player;
use super::state::{Moment, SceneState};
use crate::client;
use dock::Dock;
use picture::Picture;
use table::Table;

pub(crate) fn scene_page(page: ScenePage) -> AnyView {
    let intro = page.intro.clone();
    let state = SceneState::new(page);
    provide_context(state);
    Effect::new(move |_| player::start(state));
    let moment = Memo::new(move |_| state.moment());
    // On a phone, the picture takes the place of the text while something runs.
    let wants_text = RwSignal::new(false);
    let scene = NodeRef::<html::Div>::new();
    Effect::new(move |before: Option<Moment>| {
        let now = moment.get();
        wants_text.set(false);
        let begins = before.is_some_and(|before| before != now) && now != Moment::Stop;
        if let (true, true, Some(scene)) = (begins, client::is_narrow(), scene.get_untracked()) {
            scene.scroll_into_view();
        }
        now
    });
    let class = move || match (moment.get(), wants_text.get()) {
        (Moment::Predict, _) => "scene",
        (_, false) => "scene runs",
        (_, true) => "scene runs text",
    };
    view! {
        <div class=class node_ref=scene>
            <div class="scene-text">
                <div class="read" inner_html=intro></div>
                <Table />
            </div>
            <div class="scene-stage">
                <button class="btn btn-s only-phone" on:click=move |_| wants_text.update(|wants| *wants = !*wants)>
                    {move || if wants_text.get() { "Hide the text" } else { "Show the text" }}
                </button>
                <Picture />
                <Dock moment=moment />
            </div>
            <p class="sr" role="status">
                {move || announcement(state, moment.get())}
            </p>
        </div>
    }
    .into_any()
}

/// What a screen reader announces. The frames in between can be read in the picture.
fn announcement(state: SceneState, moment: Moment) -> String {
    match moment {
        Moment::Predict | Moment::Watch => String::new(),
        Moment::Stop => "The picture has stopped. There is a question.".to_owned(),
        Moment::Keep => {
            state.frame(|frame| format!("The run is over. The bank: {}.", frame.bank.says)).unwrap_or_default()
        }
    }
}

pub(super) fn scene_state() -> SceneState {
    expect_context::<SceneState>()
}

/// The address to which the page's forms are sent.
pub(super) fn address(state: SceneState) -> String {
    format!("/lesson/{}", state.page(|page| page.step))
}
