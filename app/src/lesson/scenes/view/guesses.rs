//! A tab with a table of results. The table stays empty until the learner has guessed some of its cells.

use leptos::prelude::*;

use super::controls::{body, heading};
use super::questions;
use crate::lesson::scenes::state::{ScenePhase, SceneState};
use crate::ui::{memo, rebuilt};

/// While `data-guessed` is set, the style sheet shows only so many of the cells that have a `data-guess`.
pub(super) fn table(state: SceneState, html: String) -> AnyView {
    let guess_count = move || {
        let count = state.scene(|scene| state.learner.read().guess_count(scene));
        (state.phase() == ScenePhase::Activity).then_some(count)
    };
    view! { <div class="guessed" data-guessed=guess_count inner_html=html></div> }.into_any()
}

pub(super) fn dock(state: SceneState) -> AnyView {
    let count = memo(move || state.scene(|scene| state.learner.read().guess_count(scene)));
    let question = move |index: usize| {
        let guesses = state.scene(|scene| scene.guesses.clone());
        let Some(guess) = guesses.get(index).cloned() else { return ().into_any() };

        let label = match guesses.len() {
            1 => "Guess first".to_owned(),
            total => format!("Guess {} of {total}", index + 1),
        };
        let form = questions::choices(state, &guess, None);
        (heading(&label, &guess.html), body(form)).into_any()
    };
    // The pressed answer goes away with its question.
    Effect::watch(move || count.get(), |_, _, _| crate::ui::client::focus(".dock"), false);
    rebuilt(move || count.get(), question)
}

/// Answers the latest guess, as HTML.
pub(super) fn reply(state: SceneState) -> Option<String> {
    let learner = state.learner.read();
    let guess = state.scene(|scene| scene.guesses.get(learner.guess_count(scene).checked_sub(1)?).cloned())?;
    let verdict = match learner.is_right(&guess) {
        true => "You called it.".to_owned(),
        false => format!("The answer was {}.", questions::quoted(guess.right(), "or")),
    };
    Some(format!("{verdict} {}", guess.after))
}

/// The tab's story, and after the first guess the reply to the latest one.
pub(super) fn intro(state: SceneState) -> AnyView {
    let html = memo(move || reply(state).unwrap_or_else(|| state.scene(|scene| scene.html.clone())));
    view! { <div id="lede" class="lede" role="status" inner_html=move || html.get()></div> }.into_any()
}
