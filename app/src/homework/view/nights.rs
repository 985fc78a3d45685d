//! The six nights of `your-lock`, whose results appear as they finish, and the seventh, which follows a guess.

use domain::outcome::TickOutcome;
use leptos::prelude::*;

use crate::homework::data::{Night, NightResult};
use crate::homework::session::Session;
use crate::ui::icons::Icon;
use crate::ui::{client, memo, outcome, reactive, with_code};

/// Each guess with the reply to it.
const GUESSES: [(&str, &str); 4] = [
    ("Once, because A renews its lease", "No, a paused process renews nothing."),
    (
        "Once, because A’s token is no longer valid",
        "No, only Redis checks that token, and A pays without asking Redis.",
    ),
    ("Once, because of the done mark", "No, A is already past the line that checks it."),
    ("Twice", "That’s right."),
];

/// The key of the guess in the tab's storage. It keeps the ending open for a learner who comes back from a replay.
const GUESS_KEY: &str = "guess/your-lock";

pub(super) fn six(session: Session) -> AnyView {
    let rows = Night::GRADED.map(|night| {
        let find = move |all: &[NightResult]| all.iter().find(|result| result.night == night).cloned();
        let result = memo(move || match &*session.grading.read() {
            Some(grading) => find(&grading.nights),
            None => find(&session.results.read().shown.as_ref()?.nights),
        });
        reactive(move || row(night, result.get(), session.is_grading.get()))
    });
    let note = move || (session.is_outdated.get() && !session.is_grading.get()).then_some(" (before your changes)");
    view! {
        <section class="panel lock-nights">
            <header class="panel-h"><h2>"Six bad nights, with each tick to be paid exactly once"{reactive(note)}</h2></header>
            {rows}
        </section>
    }
    .into_any()
}

fn row(night: Night, result: Option<NightResult>, is_grading: bool) -> AnyView {
    let status = match &result {
        Some(result) => outcome::of_night(
            night,
            result.is_passed,
            result.outcome.or((result.payments > 1).then_some(TickOutcome::Twice)),
        ),
        None if is_grading => view! { <span class="oc fix-busy">"Waiting"</span> }.into_any(),
        None => view! { <span class="muted">"Not run"</span> }.into_any(),
    };
    let finding = result.as_ref().map(|result| view! { <p>{with_code(&result.finding)}</p> });
    let watch = result.and_then(|result| result.run).map(|run| {
        let label = format!("Watch night {}", night.number());
        view! { <a class="btn btn-s" href=format!("/runs/{run}?play=1") aria-label=label><Icon name="play" />"Watch"</a> }
    });
    view! {
        <div class="night">
            <div><b>{format!("{}. {}", night.number(), night.title())}</b><p class="ink2">{night.rule()}</p>{finding}</div>
            <div>{status}{watch}</div>
        </div>
    }
    .into_any()
}

fn storage() -> Option<web_sys::Storage> {
    window().session_storage().ok()?
}

/// Radio buttons keep the result hidden until the guess, without a script.
pub(super) fn seventh(result: &NightResult, proved_html: String, footer: AnyView) -> AnyView {
    let earlier = RwSignal::new(None::<String>);
    Effect::new(move |_| earlier.set(storage().and_then(|storage| storage.get_item(GUESS_KEY).ok()?)));
    let guesses = GUESSES.map(|(guess, reply)| {
        let was_chosen = move || earlier.read().as_deref() == Some(guess);
        let remember = move |_| _ = storage().map(|storage| storage.set_item(GUESS_KEY, guess));
        view! {
            <label class="check"><input type="radio" name="guess" checked=was_chosen on:change=remember />{guess}</label>
            <p class="b">{reply}</p>
        }
    });
    view! {
        <div class="seventh" on:change=|_| client::reveal(".seventh")>
            <div class="hw-part" role="radiogroup" aria-labelledby="h-seventh" aria-live="polite">
                <div id="h-seventh">
                    <b class="b">"There is a seventh night. "</b>
                    "A holds your lock, and is about to pay when it freezes for longer than its lease. Somebody fires the \
                     unpaid tick again on B, and the bank checks nothing. How often is the tick paid?"
                </div>
                {guesses}
            </div>
            <div class="seventh-told" id="h-told">
                {row(result.night, Some(result.clone()), false)}
                <div class="hw-part">
                    <p>
                        "Your scripts did nothing wrong. Their random token protects the key, but it is no fencing token: \
                         even if A showed it to the bank, the bank could not tell which of two tokens is newer."
                    </p>
                    <h2 class="hw-level b">"What you proved"</h2>
                    <div inner_html=proved_html></div>
                </div>
                {footer}
            </div>
        </div>
    }
    .into_any()
}
