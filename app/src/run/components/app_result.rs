//! The verdict on one run of a user's application. The run's page and the table at `/app` both show it.

use leptos::prelude::*;

use crate::run::data::AppResult;
use crate::ui::outcome::{self, Chip};
use crate::ui::with_code;

#[component]
pub(crate) fn AppSummary(result: AppResult) -> impl IntoView {
    if let Some(chip) = result.chip {
        return chip.with_notes("oc-line", &result.details);
    }

    match result.outcome {
        Some(summary) => outcome::with_details(&summary, &result.details),
        None if result.is_inconclusive => Chip::Inconclusive.view(),
        None => view! { <span class="og-none">{result.summary}</span> }.into_any(),
    }
}

#[component]
pub(crate) fn AppSentences(result: AppResult) -> impl IntoView {
    let remarks = result.remarks.into_iter().map(|remark| view! { <p class="app-remark ink2">{remark}</p> });
    view! { <p class="app-remark">{with_code(&result.sentences)}</p>{remarks.collect_view()} }.into_any()
}
