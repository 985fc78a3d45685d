//! The panel that shows whether each guard (such as a fencing token check) would reject a stale or duplicate write.

use leptos::prelude::*;
use locks::guard::Guard;

use super::view_state::view_state;
use crate::run::state::view::guard_panel::{GuardDecision, GuardPanel, guard_panel};
use crate::ui::hue;

#[component]
pub(super) fn Guards() -> impl IntoView {
    let state = view_state();
    let guard_panel = Memo::new(move |_| {
        let (schedule, now) = (state.schedule.get(), state.now.get());
        state.with(|stage| guard_panel(stage, &schedule, now))
    });
    let title = move || {
        guard_panel.read().as_ref().map_or("What each guard would do", |guard_panel| &guard_panel.title).to_owned()
    };
    // Without an effect to show, say which schedule has none. The counters above cover all of them.
    let note = move || guard_panel.read().as_ref().map_or_else(|| state.schedule.get(), |panel| panel.note.clone());
    let guards = std::iter::once(None).chain(Guard::ALL.map(Some));
    view! {
        <section class="panel" aria-label="Guards">
            <header class="panel-h">
                <h2>{title}</h2>
                <span class="grow"></span>
                <span class="src">{note}</span>
            </header>
            <dl class="ladder">{guards.map(|guard| view! { <GuardLine guard_panel guard /> }).collect_view()}</dl>
        </section>
    }
    .into_any()
}

#[component]
fn GuardLine(guard_panel: Memo<Option<GuardPanel>>, guard: Option<Guard>) -> impl IntoView {
    let row = move || guard_panel.read().as_ref()?.rows.iter().find(|row| row.guard == guard).cloned();
    let diamond = move || {
        let hue = guard_panel.read().as_ref().map_or('n', |guard_panel| hue(&guard_panel.replica));
        let fill = match row().map(|row| row.decision) {
            Some(GuardDecision::Accepts) => "does-f",
            Some(GuardDecision::Rejects) => "does-s",
            Some(GuardDecision::Unknown) | None => "does-g",
        };
        format!("{fill} f-{hue} s-{hue}")
    };
    let text = move || {
        let Some(row) = row() else { return "no late or duplicate effect yet".to_owned() };
        let decision = match row.decision {
            GuardDecision::Accepts => "accepts: ",
            GuardDecision::Rejects => "rejects: ",
            GuardDecision::Unknown => "",
        };
        format!("{decision}{}{}", row.why, if row.set { " (set)" } else { "" })
    };
    view! {
        <div class=move || if row().is_some_and(|row| row.set) { "rung b" } else { "rung" }>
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
