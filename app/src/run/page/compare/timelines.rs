//! The timelines of two compared runs. Each counts its time from its first tick.

use film::timeline::{Alignment, Timeline};
use leptos::prelude::*;

use super::outcome_of;
use crate::run::data::ComparedRun;
use crate::run::state::setup_period;
use crate::timeline::{TimelineRow, Timelines};
use crate::ui::memo;

/// Runs share an axis unless one is more than this many times as long as the other.
const MAX_RATIO: u64 = 5;
/// Runs that are shorter than this always share one.
const SHORT_MS: u64 = 1000;

pub(super) fn timelines(runs: &[ComparedRun; 2]) -> AnyView {
    let [a, b] = runs.each_ref().map(|run| run.timeline.span_ms().max(SHORT_MS));
    if a.max(b) / MAX_RATIO <= a.min(b) {
        return panel(runs);
    }
    let note = "One run is much longer than the other, so each timeline has its own scale.";
    view! { <p class="ink2">{note}</p>{runs.chunks(1).map(panel).collect_view()} }.into_any()
}

fn panel(runs: &[ComparedRun]) -> AnyView {
    let mut all: Vec<Timeline> = runs.iter().map(|run| run.timeline.clone()).collect();
    all.iter_mut().for_each(Timeline::count_from_zero);
    let alignment = if all.iter().all(|other| other.has_same_ticks_and_faults(&all[0])) {
        Alignment::Moments
    } else {
        Alignment::Times
    };
    let rows = runs.iter().map(row).collect();
    let addresses = runs.iter().map(|run| format!("/runs/{}", run.id)).collect();
    view! { <div class="panel cmp-l"><Timelines timelines=memo(move || all.clone()) rows alignment addresses /></div> }
        .into_any()
}

fn row(run: &ComparedRun) -> TimelineRow {
    let job = (run.state.slots.len() > 1).then(|| format!("This is the timeline of the job {}.", run.job));
    let head = view! {
        <h2>{run.state.title.clone()}</h2>
        <p>{setup_period::titled(&run.state.history)}</p>
        <p>{job}</p>
        <a href=format!("/runs/{}", run.id)>"Open the run"</a>
    };
    TimelineRow { head: head.into_any(), result: outcome_of(run).into_any(), class: Signal::default() }
}
