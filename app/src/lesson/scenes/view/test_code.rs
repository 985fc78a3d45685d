//! Shows a scene's test as Java code. While the test's runs play, a marker points to the next statement.

use leptos::prelude::*;

use crate::lesson::scenes::state::SceneState;
use crate::stage::badges::{classes, header};
use crate::ui::{highlight, reactive};

pub(super) fn running(state: SceneState) -> AnyView {
    let sync_point = move || state.player.animation.read().steps.get(state.player.at.get()).map(|step| step.sync_point);
    let code = reactive(move || listing(&state.learner.read().statements, sync_point()));
    view! { <div class="st-card test-code">{header("file", "The test", ().into_any())}{code}</div> }.into_any()
}

/// `sync_point` is the one that the stage shows, if there is a stage.
pub(super) fn listing(statements: &[(usize, String)], sync_point: Option<usize>) -> AnyView {
    let next = sync_point.and_then(|shown| statements.iter().position(|(sync_point, _)| *sync_point > shown));
    let body = statements.iter().enumerate().map(|(index, (_, text))| line(&format!("  {text}"), next == Some(index)));
    view! { <div class="st-listing">{line("@Test void lockHolds() {", false)}{body.collect_view()}{line("}", false)}</div> }
        .into_any()
}

fn line(text: &str, is_next: bool) -> AnyView {
    let marker = is_next.then(|| view! { <i class="st-marker" role="img" aria-label="Next line"></i> });
    view! {
        <div class=classes("st-line", [("here", is_next)])>
            <span class="st-gutter">{marker}</span>
            <code inner_html=highlight::html("java", text)></code>
        </div>
    }
    .into_any()
}
