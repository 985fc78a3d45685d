//! The form in which the learner builds a test: a bug, a fault between two lines of the listing, and what must hold.

use leptos::prelude::*;

use super::controls::{MAIN, QUIET, radios, submit, submit_on_change};
use crate::lesson::scenes::data::{Choice, Picks, TestForm};
use crate::lesson::scenes::state::SceneState;
use crate::theatre::marks::{badge, header};
use crate::ui::highlight;
use crate::ui::icons::Icon;

pub(super) const ID: &str = "test";

pub(super) fn form(state: SceneState) -> AnyView {
    let test = Memo::new(move |_| state.learned.read().test.clone());
    let Some(first) = test.get_untracked() else { return ().into_any() };
    let lines = Memo::new(move |_| test.get().map(|test| test.lines));
    let listing = move || {
        lines.track();
        test.read_untracked().as_ref().map(listing)
    };
    let file = move || test.get().map(|test| highlight::html("toml", &test.file));
    view! {
        <form id=ID class="panel theatre test-form" method="post" action=state.address() on:change=submit_on_change>
            <input type="hidden" name="test" value="show" />
            <div class="test-picks">
                {radios("1. Pick the bug that the lock has", &first.bug)}
                {radios("2. What happens to A?", &first.strike)}
            </div>
            <fieldset class="test-place">
                <legend>"3. Between which lines?"</legend>
                <div class="st-card c-a">
                    <header>{badge("A")}<b>"Replica A"</b></header>
                    <div class="st-listing">{listing}</div>
                </div>
            </fieldset>
            <div class="test-picks">{radios("4. What must hold?", &first.promise)}</div>
            <div class="st-card test-file">
                {header("file", "my-test.toml", submit(QUIET, "save", "test", "Save as file"))}
                <pre tabindex="0" role="group" aria-label="Your test as a scenario file" inner_html=file></pre>
            </div>
        </form>
    }
    .into_any()
}

/// The buttons for the dock.
pub(super) fn buttons() -> AnyView {
    view! {
        <p class="acts">
            <button class=MAIN form=ID name="test" value="run"><Icon name="play" />"Run my test against both locks"</button>
            <button class="btn without-scripts" form=ID>"Update the file"</button>
        </p>
    }
    .into_any()
}

fn listing(test: &TestForm) -> AnyView {
    let gap_before = |anchor| {
        let index = test.below.iter().position(|below| *below == anchor)?;
        Some(gap(&test.gap, test.gap.choices.get(index)?))
    };
    let line = |number: String, text: &str| {
        let code = highlight::html("java", text);
        view! { <div class="st-line"><span class="st-gutter">{number}</span><code inner_html=code></code></div> }
    };
    let lines = test.lines.iter().zip(1..).map(|(one, number): (_, u32)| {
        (one.anchor.and_then(|anchor| gap_before(Some(anchor))), line(number.to_string(), &one.text)).into_any()
    });
    (lines.collect_view(), gap_before(None), line(String::new(), "}")).into_any()
}

fn gap(picks: &Picks, choice: &Choice) -> AnyView {
    view! {
        <label class="test-gap">
            <input type="radio" name=picks.field.clone() value=choice.value.clone() checked=choice.value == picks.chosen />
            <span inner_html=choice.html.clone()></span>
        </label>
    }
    .into_any()
}
