//! The form in which the learner builds a test: a bug, a fault between two lines of the listing, and what must hold.
//!
//! A *gap* is a place between two lines at which the fault can be injected.

use leptos::prelude::*;

use super::controls::{MAIN_BUTTON, QUIET_BUTTON, body, heading, radios, submit, submit_on_change};
use super::test_code;
use crate::lesson::scenes::data::{Choice, RadioGroup, TestForm};
use crate::lesson::scenes::state::SceneState;
use crate::stage::badges::{badge, header};
use crate::ui::icons::Icon;
use crate::ui::{highlight, memo, reactive};

const FORM_ID: &str = "test";

pub(super) fn form(state: SceneState) -> AnyView {
    let test = memo(move || state.learner.read().test.clone());
    let Some(initial) = test.get_untracked() else { return ().into_any() };
    let lines = memo(move || test.get().map(|test| test.lines));
    let listing = move || {
        lines.track();
        test.read_untracked().as_ref().map(listing)
    };
    let file = move || test.get().map(|test| highlight::html("toml", &test.file));
    view! {
        <form id=FORM_ID class="panel stage test-form" method="post" action=state.address() on:change=submit_on_change>
            <div class="test-picks">
                {radios("1. Give the lock a bug", &initial.bug)}
                {radios("2. Pick a fault for A", &initial.strike)}
            </div>
            <fieldset class="test-place">
                <legend>"3. Put the fault between two lines"</legend>
                <div class="st-card c-a">
                    <header>{badge("A")}<b>"Replica A"</b></header>
                    <div class="st-listing">{reactive(listing)}</div>
                </div>
            </fieldset>
            <div class="test-picks">{radios("4. Say what must hold", &initial.promise)}</div>
            <div class="st-card test-code test-file">
                {header("file", "Your test", submit(QUIET_BUTTON, "save", "test", "Save as file"))}
                {reactive(move || test_code::listing(&state.learner.read().statements, None))}
                <details>
                    <summary>"Show it as a scenario file"</summary>
                    <pre tabindex="0" role="group" aria-label="Your test as a scenario file" inner_html=file></pre>
                </details>
            </div>
        </form>
    }
    .into_any()
}

/// The dock: the goal, and the button that runs the test.
pub(super) fn dock() -> AnyView {
    let content = view! {
        <p class="acts">
            <button class=MAIN_BUTTON form=FORM_ID name="test" value="run"><Icon name="play" />"Run my test"</button>
            <button class="btn without-scripts" form=FORM_ID>"Update the code"</button>
        </p>
    };
    (heading("Your turn", "Change the choices so that the test fails only with the bug."), body(content)).into_any()
}

fn listing(test: &TestForm) -> AnyView {
    let gap_before = |anchor| {
        let index = test.below.iter().position(|below| *below == anchor)?;
        Some(gap_radio(&test.gap, test.gap.choices.get(index)?))
    };
    let line = |number: String, text: &str| {
        let code = highlight::html("java", text);
        view! { <div class="st-line"><span class="st-gutter">{number}</span><code inner_html=code></code></div> }
    };
    let lines = test.lines.iter().zip(1..).map(|(listing_line, number): (_, u32)| {
        (listing_line.anchor.and_then(|anchor| gap_before(Some(anchor))), line(number.to_string(), &listing_line.text))
            .into_any()
    });
    (lines.collect_view(), gap_before(None), line(String::new(), "}")).into_any()
}

fn gap_radio(group: &RadioGroup, choice: &Choice) -> AnyView {
    view! {
        <label class="test-gap">
            <input type="radio" name=group.field.clone() value=choice.value.clone() checked=choice.value == group.chosen />
            <span inner_html=choice.html.clone()></span>
        </label>
    }
    .into_any()
}
