//! Metrics computed from the event log, such as the number of overlapping critical sections. Each violation links to
//! the event that proves it.

use leptos::prelude::*;

use super::view_state::view_state;
use crate::run::state::RunState;
use crate::run::state::view::figures::{self, Figure};
use crate::ui::icons::Icon;

/// Renders the run's metrics as of the playhead. A line of text above them names the period that they cover.
#[component]
pub(super) fn Figures() -> impl IntoView {
    let state = view_state();
    // The verdict on an application leaves out its start, so these counters would contradict it.
    if state.peek(RunState::has_only_calls) || state.peek(RunState::is_of_application) {
        return ().into_any();
    }
    let [scope, pending, duplicates] =
        [figures::scope, figures::pending, figures::duplicates].map(|text| Memo::new(move |_| state.with(text)));
    let figures = Memo::new(move |_| state.with(figures::figures));
    let violation = |text: String| view! { <span class="viol"><Icon name="oct" small=true />{text}</span> };
    view! {
        <div class="figures">
            <p class="since">
                {move || scope.get()}
                {move || pending.get().map(|text| view! { <span>{text}</span> })}
                {move || duplicates.get().map(violation)}
            </p>
            <Tally label="Verdict so far, judged from the log" figures />
        </div>
    }
    .into_any()
}

/// Renders a row of metrics. The length of `figures` must stay constant.
#[component]
pub(super) fn Tally(label: &'static str, #[prop(into)] figures: Signal<Vec<Figure>>) -> impl IntoView {
    let count = figures.read_untracked().len();
    let item = |index: usize| view! { <TallyItem figure=Memo::new(move |_| figures.read()[index].clone()) /> };
    view! { <dl class="tally" aria-label=label>{(0..count).map(item).collect_view()}</dl> }.into_any()
}

#[component]
fn TallyItem(figure: Memo<Figure>) -> impl IntoView {
    let state = view_state();
    let value = move || figure.read().value.clone();
    let event = move || figure.read().event;
    let link_title = move || event().map(|seq| format!("Show event #{seq}, the most recent occurrence"));
    let show = move |_| event().into_iter().for_each(|seq| state.show_event(seq));
    view! {
        <div class:harm=move || figure.read().harm title=move || Some(figure.read().title).filter(|text| !text.is_empty())>
            <dt>{move || figure.read().name}</dt>
            <dd>
                {move || figure.read().harm.then(|| view! { <Icon name="oct" small=true /> })}
                <Show when=move || event().is_some() fallback=move || value>
                    <button class="link num" title=link_title on:click=show>{value}</button>
                </Show>
            </dd>
        </div>
    }
    .into_any()
}
