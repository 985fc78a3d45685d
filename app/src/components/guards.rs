//! The panel that shows whether each guard (such as a fencing token check) would reject a stale or duplicate write.

use leptos::prelude::*;
use locks::guard::Guard;

use super::view_state::view_state;
use crate::stage::view::hue;
use crate::stage::view::ladder::{Decision, Ladder, ladder};

#[component]
pub(super) fn Guards() -> impl IntoView {
    let state = view_state();
    let ladder = Memo::new(move |_| {
        let (schedule, now) = (state.schedule.get(), state.now.get());
        state.with(|stage| ladder(stage, &schedule, now))
    });
    let title = move || ladder.read().as_ref().map_or("What each guard would do", |ladder| &ladder.title).to_owned();
    let guards = std::iter::once(None).chain(Guard::LADDER.map(Some));
    view! {
        <section class="panel" aria-label="Guards">
            <header class="panel-h">
                <h2>{title}</h2>
                <span class="grow"></span>
                <span class="src">{move || ladder.read().as_ref().map(|ladder| ladder.note.clone())}</span>
            </header>
            <dl class="ladder">{guards.map(|guard| view! { <GuardLine ladder guard /> }).collect_view()}</dl>
        </section>
    }
    .into_any()
}

#[component]
fn GuardLine(ladder: Memo<Option<Ladder>>, guard: Option<Guard>) -> impl IntoView {
    let rung = move || ladder.read().as_ref()?.rungs.iter().find(|rung| rung.guard == guard).cloned();
    let diamond = move || {
        let hue = ladder.read().as_ref().map_or('n', |ladder| hue(&ladder.replica));
        let fill = match rung().map(|rung| rung.decision) {
            Some(Decision::Accepts) => "does-f",
            Some(Decision::Rejects) => "does-s",
            Some(Decision::Unknown) | None => "does-g",
        };
        format!("{fill} f-{hue} s-{hue}")
    };
    let text = move || {
        let Some(rung) = rung() else { return "no late or duplicate effect yet".to_owned() };
        let decision = match rung.decision {
            Decision::Accepts => "accepts: ",
            Decision::Rejects => "rejects: ",
            Decision::Unknown => "",
        };
        format!("{decision}{}{}", rung.why, if rung.set { " (set)" } else { "" })
    };
    view! {
        <div class=move || if rung().is_some_and(|rung| rung.set) { "rung b" } else { "rung" }>
            <svg viewBox="0 0 16 16" class=diamond aria-hidden="true">
                <path d="M8 1.5 14.5 8 8 14.5 1.5 8z"></path>
                <path d="M4.8 11.2 11.2 4.8"></path>
            </svg>
            <dt class="mono">{guard.map_or_else(|| "none".to_owned(), |guard| guard.to_string())}</dt>
            <dd>{text}</dd>
        </div>
    }
    .into_any()
}
