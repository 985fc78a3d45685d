//! The help dialog: keyboard shortcuts, and a short glossary.

use domain::guard::Guard;
use leptos::prelude::*;

use crate::run::state::view::counters;
use crate::ui::icons::Icon;
use crate::ui::words;

const KEYS: [(&str, &str); 19] = [
    ("f", "next tick"),
    ("1 … 9", "select a replica, and step it if the lab runs by hand; in the lesson, answer a question"),
    ("z", "undo the last move"),
    ("p", "pause the selected replica (SIGSTOP)"),
    ("c", "resume the selected replica (SIGCONT)"),
    ("k", "crash the selected replica (SIGKILL)"),
    ("s", "start the selected replica again"),
    ("x", "cancel the selected replica's job"),
    ("r", "remove the selected replica"),
    ("← →", "step by one change, or by one event while the drawer is open (unless its timeline has the focus)"),
    ("Home", "go to the start of the run"),
    ("End", "go to the end of the run, and follow new events"),
    ("Space", "play or pause the stage"),
    ("← ↑ → ↓", "on the matrix: move between cells"),
    ("1 2 3 4", "on the matrix: guess once, late, twice or never"),
    ("Ctrl ↵", "in homework: grade your answer"),
    ("Esc Tab", "in homework: leave the editor (Tab alone indents)"),
    ("t", "switch between light and dark"),
    ("?", "this help; Escape closes it"),
];

/// Returns the definitions that the help dialog gives for settings and metrics.
fn terms() -> impl Iterator<Item = (&'static str, &'static str)> {
    let checks = Guard::ALL.map(|guard| (film::guard_title(Some(guard)), words::guard_text(guard)));
    let others = [
        ("Renew the lease", words::RENEW_HELP),
        ("Keep the lock at least", words::LOCK_AT_LEAST_HELP),
        ("Takeover", counters::TAKEOVER_TOOLTIP),
    ];
    checks.into_iter().chain(others)
}

/// Renders the help dialog. `frame.js` opens and closes it.
pub(crate) fn dialog() -> AnyView {
    let keys = KEYS.map(|(key, action)| view! { <dt><kbd>{key}</kbd></dt><dd>{action}</dd> }.into_any());
    view! {
        <dialog class="help" id="help" aria-labelledby="help-h">
            <header class="panel-h">
                <h2 id="help-h">"Keys and terms"</h2>
                <span class="grow"></span>
                <button class="btn btn-quiet btn-s btn-ic" id="help-x" aria-label="Close">
                    <Icon name="x" />
                </button>
            </header>
            <div class="help-b"><dl class="keys">{keys}</dl><Terms /></div>
        </dialog>
    }
    .into_any()
}

#[component]
fn Terms() -> impl IntoView {
    let terms = terms().map(|(term, meaning)| view! { <dt>{term}</dt><dd>{meaning}</dd> }.into_any());
    view! {
        <div class="help-m">
            <p><a href="/lesson/glossary">"The glossary explains all other words."</a></p>
            <dl class="terms">{terms.collect_view()}</dl>
        </div>
    }
    .into_any()
}
