//! The caption bar: a one-sentence summary of the run's state, next to the six metrics of the run's verdict.

use leptos::prelude::*;

use super::figures::Figures;
use super::view_state::view_state;
use crate::run::state::view::caption::{self, StrategyNote};
use crate::ui::icons::Icon;

#[component]
pub(crate) fn CaptionBar() -> impl IntoView {
    let state = view_state();
    let caption = Memo::new(move |_| {
        let (schedule, now) = (state.schedule.get(), state.now.get());
        state.with(|stage| caption::caption(stage, &schedule, now))
    });
    let chip = Memo::new(move |_| caption.read().chip);
    let note = Memo::new(move |_| state.with(caption::strategy_note));
    // The counters beside the caption cover all schedules, so the caption says which one it is about.
    let has_several = Memo::new(move |_| state.with(|stage| stage.catalog.len() > 1));
    let subject =
        move || has_several.get().then(|| view! { <code class="about">{format!("{}: ", state.schedule.get())}</code> });
    let class = move || if chip.get().is_some() { "caption harm wide" } else { "caption wide" };
    view! {
        <section class=class aria-label="Current situation">
            <div class="said">
                {move || chip.get().map(|word| view! { <span class="viol-chip"><Icon name="oct" />{word}</span> })}
                <p>{subject}<b>{move || caption.read().what.clone()}</b>{move || format!(" {}", caption.read().why)}</p>
                {move || note.get().map(|note| view! { <StrategyLine note /> })}
            </div>
            <Figures />
        </section>
    }
    .into_any()
}

#[component]
fn StrategyLine(note: StrategyNote) -> impl IntoView {
    view! {
        <p class="how" title=note.text>
            {note.outlasts_lease.then(|| view! { <b>"The work outlasts the lease, and the lease is not renewed. "</b> })}
            <code>{note.name}</code>
            ": "
            {note.is_broken.then(|| view! { <b>"broken on purpose. "</b> })}
            {note.text}
        </p>
    }
    .into_any()
}
