//! The verdict on one run of a user's application. The run's page and the table at `/app` both show it.

use leptos::prelude::*;

use crate::run::data::{AppResult, Tone};
use crate::ui::icons::Icon;

#[component]
pub(crate) fn AppSummary(result: AppResult) -> impl IntoView {
    let (class, icon) = match result.tone {
        Tone::Good => ("app-word", "check"),
        Tone::Bad => ("app-word viol", "oct"),
        Tone::Open => ("app-word ink2", "minus"),
    };
    view! { <b class=class><Icon name=icon small=true />{result.summary}</b> }.into_any()
}

#[component]
pub(crate) fn AppSentences(result: AppResult) -> impl IntoView {
    let remarks = result.remarks.into_iter().map(|remark| view! { <p class="app-remark ink2">{remark}</p> });
    view! { <p class="app-remark">{result.sentences}</p>{remarks.collect_view()} }.into_any()
}
