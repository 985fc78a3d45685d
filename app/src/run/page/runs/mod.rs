//! `/runs`: the list of stored runs. Opening, exporting and comparing runs work without JavaScript; filtering,
//! importing and deleting need it.

use leptos::prelude::*;

use crate::run::data::RunLine;
use crate::ui::reactive;

mod filter;
mod state;
mod table;

use state::RunList;
use table::RunTable;

#[island]
pub(crate) fn RunsView(runs: Vec<RunLine>) -> impl IntoView {
    let list = RunList::new(runs);
    view! {
        <main id="main" class="plain">
            <ListHeader list />
            <p class="ink2">
                "This page lists your past runs from this browser. You can also import files written by Export or "
                <code>"aegis run --record"</code> ". Anyone who knows the address of a run can watch it. Open a run to name it."
            </p>
            <p class="runs-status" role="status" tabindex="-1" node_ref=list.status_line>
                {reactive(move || list.status.get())}
            </p>
            <Show when=move || !list.runs.read().is_empty() fallback=NoRuns><Filter list /><RunTable list /></Show>
        </main>
    }
    .into_any()
}

#[component]
fn ListHeader(list: RunList) -> impl IntoView {
    let import = move |event| list.import(event_target(&event));
    view! {
        <header class="runs-h">
            <h1>"Runs"</h1>
            <span class="grow"></span>
            <Show when=move || { list.runs.read().len() > 1 }>
                <button class="btn" form="compare">"Compare two"</button>
            </Show>
            <input class="sr" type="file" id="import" accept=".json,application/json" on:change=import />
            <label class="btn" for="import">"Import a run"</label>
        </header>
    }
    .into_any()
}

#[component]
fn Filter(list: RunList) -> impl IntoView {
    let count = move || {
        let runs = list.runs.read();
        let matching = runs.iter().filter(|run| filter::matches(run, &list.filter.read())).count();
        (matching < runs.len()).then(|| format!("{matching} of {} runs", runs.len()))
    };
    let edit = move |event| list.filter.set(event_target_value(&event));
    view! {
        <p class="field with-scripts">
            <label for="filter">"Filter"</label>
            <input class="pick" id="filter" type="search" autocomplete="off" placeholder="fault, lock, outcome or date" on:input=edit />
            <span class="ink2 num" role="status">{reactive(count)}</span>
        </p>
    }
    .into_any()
}

#[component]
fn NoRuns() -> impl IntoView {
    view! {
        <p class="ink2">"No run is stored yet. To store a run, choose “End the run” under “This run” in the lab."</p>
        <p><a class="btn btn-main" href="/lab">"Open the lab"</a></p>
    }
    .into_any()
}
