//! The statement that takes a lease, cut down to its few lines. Its last line is the answer to the scene's prediction.

use film::StoreKind;
use leptos::prelude::*;

use super::questions;
use crate::lesson::scenes::state::{ScenePhase, SceneState};
use crate::ui::{memo, reactive};

/// Shown only while the lock is a row.
pub(super) fn view(state: SceneState) -> AnyView {
    let is_open = memo(move || state.phase() == ScenePhase::Predict && questions::open_prediction(state).is_some());
    let is_row = memo(move || {
        state.player.animation.read().tracks.first().is_some_and(|track| track.config.store == StoreKind::LeaseRow)
    });
    reactive(move || {
        let mut lines = state.scene(|scene| scene.statement.clone());
        let last = lines.pop().filter(|_| is_row.get())?;
        let last = if is_open.get() { "   AND ( ? )".to_owned() } else { last };
        let html = format!("{}\n<mark>{last}</mark>", lines.join("\n"));
        Some(view! { <pre class="statement" class:open=is_open.get() inner_html=html></pre> })
    })
}
