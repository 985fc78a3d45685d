//! The page that lists the user's actions ("moves") in a step-by-step run and offers to replay them.

use leptos::prelude::*;

use crate::run::data::MovesPage;

/// Renders the page at `/lab/moves`.
pub(crate) fn page(MovesPage { setup, moves, view, lines }: MovesPage) -> AnyView {
    let shown_setup = if setup.trim().is_empty() { "# the default" } else { setup.trim() }.to_owned();
    let lines = lines.into_iter().map(|line| {
        let is_replica_name = line.chars().all(char::is_alphanumeric);
        view! { <li><code>{if is_replica_name { format!("step {line}") } else { line }}</code></li> }.into_any()
    });
    view! {
        <main id="main" class="plain moves">
            <h1>"A list of moves"</h1>
            <p class="ink2">
                "These moves were made by hand in the lab. Play them to repeat that run on real stores, \
                 with the time that passed between them, and then continue it yourself."
            </p>
            <PlayForm setup moves view />
            <h2>"Set-up"</h2>
            <pre class="code" tabindex="0" role="group" aria-label="Set-up">{shown_setup}</pre>
            <h2>"Moves"</h2>
            <ol class="prose">{lines.collect_view()}</ol>
        </main>
    }
    .into_any()
}

#[component]
fn PlayForm(setup: String, moves: String, view: String) -> impl IntoView {
    view! {
        <form method="post" action="/lab/moves">
            <input type="hidden" name="setup" value=setup />
            <input type="hidden" name="do" value=moves />
            <input type="hidden" name="view" value=view />
            <p class="row">
                <button class="btn btn-main">"Play the moves in the lab"</button>
                <span class="muted">"This starts a new run. Your current run is saved on the Runs page."</span>
            </p>
        </form>
    }
    .into_any()
}
