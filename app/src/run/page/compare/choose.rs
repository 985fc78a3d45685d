//! The list from which the reader chooses the second run of a comparison.

use leptos::prelude::*;

use super::{compare_href, run_link};
use crate::run::data::{ComparedRun, RunLine};
use crate::run::page::short_id;
use crate::run::state::setup_period;
use crate::ui::words;

/// Renders `/runs/compare?run=ID`, which lists the stored runs that `first` can be compared with.
pub(crate) fn page(first: &ComparedRun, stored: &[RunLine]) -> AnyView {
    let choices: Vec<_> = stored.iter().filter(|run| run.id != first.id).map(|run| choice(first, run)).collect();
    let list = if choices.is_empty() {
        view! {
            <p class="ink2">
                "No other run is stored. To store your live run, choose “This run” in the lab, and then “End the run”."
            </p>
            <p><a class="btn btn-main" href="/lab">"Open the lab"</a></p>
        }
        .into_any()
    } else {
        view! { <ul class="panel picks">{choices}</ul> }.into_any()
    };
    view! {
        <main id="main" class="plain">
            <h1>"Compare with which run?"</h1>
            <p>
                "The first run is " {run_link(first)} ", "
                {setup_period::titled(&first.state.setup_periods)} "."
            </p>
            {list}
        </main>
    }
    .into_any()
}

fn choice(first: &ComparedRun, second: &RunLine) -> AnyView {
    view! {
        <li>
            <a href=compare_href(&first.id, &second.id)>{second.title.clone()}</a>
            <code class="muted">{short_id(&second.id)}</code>
            <span>{setup_period::with_titles(&second.strategy)}</span>
            <span class="num muted">{words::date(second.began_ms)}</span>
        </li>
    }
    .into_any()
}
