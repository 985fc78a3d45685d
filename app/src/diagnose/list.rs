//! The pages that list all causes of a symptom.

use leptos::prelude::*;

use super::answers::Answers;
use super::causes::{self, Cause};
use super::{NOT_IN_EFFECT, Symptom};

pub(crate) fn page(symptom: Symptom) -> AnyView {
    let choices = Symptom::ALL.map(|one| {
        view! { <a href=one.path() aria-current=(one == symptom).then_some("page")>{one.title()}</a> }
    });
    let contents = Cause::all(symptom).map(|cause| {
        view! { <li><a href=format!("{}#{}", symptom.path(), cause.anchor())>{cause.title()}</a></li> }
    });
    view! {
        <main id="main" class="plain diagnose">
            <h1>"What went wrong with your job?"</h1>
            <nav class="seg" aria-label="Symptom">{choices.collect_view()}</nav>
            <div inner_html=causes::opening(symptom)></div>
            <p><a class="btn btn-main btn-l" href=Answers::new(symptom).address()>"Find the cause with a few questions"</a></p>
            <details class="diagnose-contents"><summary>"All causes by name"</summary><ol>{contents.collect_view()}</ol></details>
            <p class="ink2">
                "The most common causes come first, going by the public reports that we counted (model-labelled, and \
                 not a random sample). Before you run the Aegis commands below, "<a href="/app">"connect your application"</a>"."
            </p>
            <ol>{Cause::all(symptom).map(|cause| panel(cause, false)).collect_view()}</ol>
            <p><a class="btn btn-main" href="/lesson/guide">"Get code for your own job"</a></p>
        </main>
    }
    .into_any()
}

/// The cause that [`NOT_IN_EFFECT`] leads to, by itself and unfolded, for a learner who comes from the finale.
pub(crate) fn before_shipping() -> AnyView {
    let cause = Cause::all(Symptom::Twice).find(|cause| NOT_IN_EFFECT.ends_with(&cause.anchor()));
    view! {
        <main id="main" class="plain diagnose">
            <p><a href=crate::lesson::finale::PATH>"Back to the finale"</a></p>
            <h1>"Before you ship it"</h1>
            <p class="ink2">"A misconfigured lock does nothing, and reports no error. Here’s how to check yours."</p>
            <ol>{cause.map(|cause| panel(cause, true))}</ol>
            <p><a class="btn btn-main" href="/lesson/guide">"Get code for your own job"</a></p>
        </main>
    }
    .into_any()
}

fn panel(cause: Cause, is_unfolded: bool) -> AnyView {
    view! { <li class="panel" id=cause.anchor()><h2>{cause.title()}</h2>{cause.text(is_unfolded)}</li> }.into_any()
}
