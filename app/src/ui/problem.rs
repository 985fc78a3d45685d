//! The error page: who caused the problem, what happened, and what to do.

use domain::event::Blame;
use leptos::prelude::*;

use super::words;

/// Why a page cannot be shown.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[error("{title}: {detail}")]
pub struct PageProblem {
    /// What happened, in a few words.
    pub title: String,
    /// Details, and what to do.
    pub detail: String,
    /// Who caused the problem, such as the reader or the lab.
    pub whose: Blame,
}

pub(crate) fn page(problem: PageProblem) -> AnyView {
    view! {
        <main id="main" class="plain">
            <p class="muted">{words::blame_heading(problem.whose)}</p>
            <h1>{problem.title}</h1>
            <p class="ink2">{problem.detail}</p>
            <p class="row">
                <a class="btn btn-main" href="">
                    "Try again"
                </a>
                <a class="btn" href="/">
                    "Start page"
                </a>
            </p>
        </main>
    }
    .into_any()
}
