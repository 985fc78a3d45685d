//! Shows a scene's test as Java code. While the test's runs play, a marker points to the next statement.

use leptos::prelude::*;

use crate::lesson::scenes::state::SceneState;
use crate::stage::marks::{classes, header};
use crate::ui::{highlight, reactive};

pub(super) fn running(state: SceneState) -> AnyView {
    let beat = move || state.player.show.read().cuts.get(state.player.at.get()).map(|cut| cut.beat);
    let code = reactive(move || listing(&state.learner.read().statements, beat()));
    view! { <div class="st-card test-code">{header("file", "The test", ().into_any())}{code}</div> }.into_any()
}

/// `beat` is the one that the stage shows, if there is a stage.
pub(super) fn listing(statements: &[(usize, String)], beat: Option<usize>) -> AnyView {
    let next = beat.and_then(|shown| statements.iter().position(|(beat, _)| *beat > shown));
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
