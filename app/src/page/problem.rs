//! The error page: who caused the problem, what happened, and what to do.

use leptos::prelude::*;

use crate::data::PageProblem;
use crate::stage::view::words;

pub(crate) fn page(problem: PageProblem) -> AnyView {
    view! {
        <main id="main" class="plain">
            <p class="muted">{words::whose(problem.whose)}</p>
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
