//! The help dialog: keyboard shortcuts, the legend of the timeline, and a short glossary.

use domain::guard::Guard;
use leptos::prelude::*;

use crate::run::state::view::figures;
use crate::ui::icons::Icon;
use crate::ui::words;

const KEYS: [(&str, &str); 20] = [
    ("f", "next tick"),
    ("1 … 9", "select a replica, and step it if the lab runs by hand; in the lesson, answer a question"),
    ("z", "undo the last move"),
    ("p", "pause the selected replica (SIGSTOP)"),
    ("c", "resume the selected replica (SIGCONT)"),
    ("k", "crash the selected replica (SIGKILL)"),
    ("s", "start the selected replica again"),
    ("x", "cancel the selected replica's job"),
    ("r", "remove the selected replica"),
    ("← →", "one change back or forward; one event while the drawer is open"),
    ("Home", "go to the start of the run"),
    ("End", "go to the end of the run, and follow new events"),
    ("Space", "play or stop the picture"),
    ("+ −", "zoom the timeline"),
    ("← ↑ → ↓", "on the matrix: move between cells"),
    ("1 2 3 4", "on the matrix: guess once, late, twice or never"),
    ("Ctrl ↵", "in homework: grade your answer"),
    ("Esc Tab", "in homework: leave the editor (Tab alone indents)"),
    ("t", "switch between light and dark"),
    ("?", "this help; Escape closes it"),
];

/// The timeline's legend: an SVG sample of each symbol, and its meaning. The samples use the timeline's CSS classes.
const MARKS: [(&str, &str); 7] = [
    (
        r#"<rect y="1" width="26" height="10" rx="2.5" class="f-a"/><rect y="1" width="26" height="10" rx="2.5" fill="url(#ha)"/>"#,
        "a replica is running the job, and the store names it as the holder",
    ),
    (
        r#"<rect x=".75" y="1.75" width="24.5" height="8.5" rx="2" class="hollow s-a"/><rect x=".75" y="1.75" width="24.5" height="8.5" rx="2" fill="url(#oa)"/>"#,
        "a replica is running the job, but the store does not name it as the holder",
    ),
    (
        r#"<rect y="2" width="26" height="8" class="frost"/><rect y="2" width="26" height="8" fill="url(#fr)"/>"#,
        "the replica is paused",
    ),
    (
        r#"<path d="M1 6H25" class="wait s-b"/><circle cx="8" cy="6" r="3" class="busy s-b"/><circle cx="20" cy="6" r="3" class="busy s-b"/>"#,
        "a replica waits for the lock; each ring is one “busy” reply",
    ),
    (
        r#"<rect x="1" y="1" width="24" height="10" class="lk s-b"/><path d="M1 10.5H25" class="lk-base s-b"/>"#,
        "a replica holds the lock, according to the store",
    ),
    (
        r#"<path d="M8 1l5 5-5 5-5-5z" class="f-b s-b"/><path d="M20 1l5 5-5 5-5-5z" class="hollow s-a"/><path d="M17.500 8.500l5-5" class="open s-a"/>"#,
        "a payment that the bank accepted (filled) or did not accept (hollow)",
    ),
    (
        r#"<rect y="1" width="26" height="10" class="viol-f"/><rect y="1" width="26" height="10" fill="url(#vi)"/>"#,
        "a violation: two replicas are running the job at once",
    ),
];

/// Returns the definitions that the help dialog gives for settings and metrics.
fn terms() -> impl Iterator<Item = (&'static str, &'static str)> {
    let checks = Guard::ALL.map(|guard| (film::guard_title(Some(guard)), words::guard_text(guard)));
    let others =
        [("Renew the lease", words::RENEW), ("Keep the lock at least", words::KEEP), ("Takeover", figures::TAKEOVER)];
    checks.into_iter().chain(others)
}

/// Renders the help dialog. `frame.js` opens and closes it.
pub(crate) fn dialog() -> AnyView {
    let keys = KEYS.map(|(key, action)| view! { <dt><kbd>{key}</kbd></dt><dd>{action}</dd> }.into_any());
    view! {
        <dialog class="help" id="help" aria-labelledby="help-h">
            <header class="panel-h">
                <h2 id="help-h">"Keys and marks"</h2>
                <span class="grow"></span>
                <button class="btn btn-quiet btn-s btn-ic" id="help-x" aria-label="Close">
                    <Icon name="x" />
                </button>
            </header>
            <div class="help-b"><dl class="keys">{keys}</dl><MarksAndTerms /></div>
        </dialog>
    }
    .into_any()
}

#[component]
fn MarksAndTerms() -> impl IntoView {
    let marks = MARKS.map(|(svg, meaning)| {
        view! { <li><svg viewBox="0 0 26 12" aria-hidden="true" inner_html=svg></svg>{meaning}</li> }.into_any()
    });
    let terms = terms().map(|(term, meaning)| view! { <dt>{term}</dt><dd>{meaning}</dd> }.into_any());
    view! {
        <div class="help-m">
            <p class="ink2">
                "On the timeline, bars show who is running the job, blocks show who holds the lock, and diamonds are payments."
            </p>
            <ul class="swatches">{marks}</ul>
            <p><a href="/lesson/glossary">"The glossary explains all other words."</a></p>
            <dl class="terms">{terms.collect_view()}</dl>
        </div>
    }
    .into_any()
}
