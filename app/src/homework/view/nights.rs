//! Shows the test runs ("nights") of the exercise `your-lock`. The results of the six graded ones appear as they finish.
//! The ungraded ones appear after the learner has passed and has guessed their outcome.

use leptos::prelude::*;

use crate::homework::data::{Night, NightResult};
use crate::homework::session::ExerciseSession;
use crate::timeline;
use crate::ui::icons::Icon;
use crate::ui::{client, memo, outcome, reactive, with_code};

/// Each guess with the reply to it.
const GUESSES: [(&str, &str); 4] = [
    ("Once, because A renews its lease", "No, a paused process can’t renew anything."),
    (
        "Once, because A’s token is no longer valid",
        "No, only Redis checks that token, and A pays without asking Redis.",
    ),
    ("Once, because of the done mark", "No, A is already past the line that checks it."),
    ("Twice", "That’s right."),
];

/// The key of the guess in the tab's storage. It keeps the ending open for a learner who comes back from a replay.
const GUESS_KEY: &str = "guess/your-lock";

pub(super) fn graded(session: ExerciseSession) -> AnyView {
    let first_failed = move || {
        let results = session.results.read();
        results
            .shown
            .as_ref()?
            .nights
            .iter()
            .find(|result| !result.is_passed && result.night.is_graded())
            .map(|result| result.night)
    };
    let selected = RwSignal::new(untrack(first_failed));
    Effect::new(move |_| selected.set(first_failed().filter(|_| !session.is_grading.get())));
    let rows = Night::GRADED.map(|night| {
        let find_result = move |all: &[NightResult]| all.iter().find(|result| result.night == night).cloned();
        let result = memo(move || match &*session.grading.read() {
            Some(grading) => find_result(&grading.nights).map(NightResult::without_setting),
            None => find_result(&session.results.read().shown.as_ref()?.nights),
        });
        reactive(move || row(night, result.get(), session.is_grading.get(), selected))
    });
    let note = move || (session.is_outdated.get() && !session.is_grading.get()).then_some(" (before your changes)");
    view! {
        <section class="panel lock-nights">
            <header class="panel-h"><h2>"Six bad nights: each tick must be paid exactly once"{reactive(note)}</h2></header>
            {rows}
        </section>
    }
    .into_any()
}

/// A night with a run can be selected, and then shows its timeline.
fn row(night: Night, result: Option<NightResult>, is_grading: bool, selected: RwSignal<Option<Night>>) -> AnyView {
    let status = match &result {
        Some(result) => outcome::of_night(night, result.is_passed, result.outcome),
        None if is_grading => view! { <span class="oc fix-busy">"Waiting"</span> }.into_any(),
        None => view! { <span class="muted">"Not run"</span> }.into_any(),
    };
    let run = result.as_ref().and_then(|result| result.run.clone());
    let is_selected = memo(move || selected.get() == Some(night));
    let finding = result.map(|result| {
        // The finding of a night that has passed only retells its timeline.
        let is_folded = move || result.is_passed && is_selected.get();
        reactive(move || match is_folded() {
            true => {
                view! { <details><summary>"In words"</summary><p>{with_code(&result.finding)}</p></details> }.into_any()
            }
            false => view! { <p>{with_code(&result.finding)}</p> }.into_any(),
        })
    });
    let buttons = run.clone().map(|run| {
        let toggle = move |_| selected.set((!is_selected.get_untracked()).then_some(night));
        let key_suffix = if night == Night::LostReplyWithKey { " with the key" } else { "" };
        let [timeline_label, watch_label] = ["Timeline of night", "Watch night"].map(|label| format!("{label} {}{key_suffix}", night.number()));
        view! {
            <span class="row">
                <button type="button" class="btn btn-s with-scripts" aria-label=timeline_label aria-expanded=move || is_selected.get().to_string() on:click=toggle>
                    <Icon name="clock" />"Timeline"
                </button>
                <a class="btn btn-s" href=format!("/runs/{run}?play=1") aria-label=watch_label><Icon name="play" />"Watch"</a>
            </span>
        }
    });
    let picture = move || {
        let run = run.as_ref().filter(|_| is_selected.get())?;
        let picture = timeline::fetched(format!("/api/runs/{run}/timeline"), Some(format!("/runs/{run}")));
        Some(view! { <div class="night-timeline">{picture}</div> })
    };
    view! {
        <div class="night" class:selected=is_selected>
            <div><b>{format!("{}. {}", night.number(), night.title())}</b><p class="ink2">{night.rule()}</p></div>
            <div class="night-result">{status}{buttons}</div>
            <div class="night-finding">{finding}</div>
            {reactive(picture)}
        </div>
    }
    .into_any()
}

fn session_storage() -> Option<web_sys::Storage> {
    window().session_storage().ok()?
}

/// Radio buttons keep the result hidden until the guess, without a script.
pub(super) fn ungraded(results: &[NightResult], proved_html: String, footer: AnyView) -> AnyView {
    let selected = RwSignal::new(Some(Night::LostReply));
    let night_row = |night| {
        let result = results.iter().find(|result| result.night == night)?;
        Some(row(night, Some(result.clone()), false, selected))
    };
    let eighth_night = match night_row(Night::LostReply) {
        Some(without_key) => view! {
            <p class="hw-part">
                "The eighth night needs no pause and no crash. Both replicas get the tick, as in night 1, and one \
                 message is lost."
            </p>
            {without_key}{night_row(Night::LostReplyWithKey)}
        }
        .into_any(),
        None => view! { <p class="hw-part">"Grade your lock again to see an eighth night, in which the bank’s reply is lost."</p> }
            .into_any(),
    };
    let stored_guess = RwSignal::new(None::<String>);
    Effect::new(move |_| stored_guess.set(session_storage().and_then(|storage| storage.get_item(GUESS_KEY).ok()?)));
    let guesses = GUESSES.map(|(guess, reply)| {
        let was_chosen = move || stored_guess.read().as_deref() == Some(guess);
        let remember = move |_| _ = session_storage().map(|storage| storage.set_item(GUESS_KEY, guess));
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
                {night_row(Night::LongPause)}
                <p class="hw-part">
                    "Your scripts did nothing wrong. Their random token protects the key, but it is not a fencing \
                     token: even if A showed it to the bank, the bank could not tell which of two tokens is newer."
                </p>
                {eighth_night}
                <div class="hw-part">
                    <h2 class="hw-level b">"What you proved"</h2>
                    <div inner_html=proved_html></div>
                </div>
                {footer}
            </div>
        </div>
    }
    .into_any()
}
