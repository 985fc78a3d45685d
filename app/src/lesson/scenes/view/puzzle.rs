//! Puts a puzzle's board on a step's page. The board keeps its own state, and the page only adds the
//! introduction and the button to continue.

use leptos::prelude::*;

use super::controls::{actions, intro, prose};
use super::result;
use crate::lesson::scenes::state::SceneState;
use crate::run::components::board::{BoardHooks, board};

pub(super) fn puzzle(state: SceneState, id: &str) -> AnyView {
    let onward = move || actions(state, result::continue_buttons(state));
    let story = state.scene(|scene| prose(&scene.html));
    let hooks = BoardHooks {
        intro: Some(Callback::new(move |()| untrack(|| intro(state)))),
        on_solved: Callback::new(move |_| state.remote.refresh()),
        next_button: Callback::new(move |()| onward.into_any()),
    };
    view! { <div class="puzzle"><div class="without-scripts">{story}</div>{state.remote.alert()}{board(id, hooks)}</div> }.into_any()
}
