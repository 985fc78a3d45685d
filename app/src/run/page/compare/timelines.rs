//! The timelines of two compared runs. Each counts its time from its first tick.

use film::timeline::{Alignment, Timeline};
use leptos::prelude::*;

use super::outcome_of;
use crate::run::data::ComparedRun;
use crate::run::state::setup_period;
use crate::timeline::{TimelineRow, Timelines};
use crate::ui::memo;

/// Runs share an axis unless one is more than this many times as long as the other.
const MAX_SHARED_AXIS_RATIO: u64 = 5;
/// A shorter run counts as this long, so very short runs always share an axis.
const MIN_SPAN_MS: u64 = 1000;

pub(super) fn timelines(runs: &[ComparedRun; 2]) -> AnyView {
    let [first_span_ms, second_span_ms] = runs.each_ref().map(|run| run.timeline.span_ms().max(MIN_SPAN_MS));
    if first_span_ms.max(second_span_ms) / MAX_SHARED_AXIS_RATIO <= first_span_ms.min(second_span_ms) {
        return panel(runs);
    }
    let note = "One run is much longer than the other, so each timeline has its own scale.";
    view! { <p class="ink2">{note}</p>{runs.chunks(1).map(panel).collect_view()} }.into_any()
}

fn panel(runs: &[ComparedRun]) -> AnyView {
    let mut run_timelines: Vec<Timeline> = runs.iter().map(|run| run.timeline.clone()).collect();
    run_timelines.iter_mut().for_each(Timeline::count_from_zero);
    let alignment = if run_timelines.iter().all(|other| other.has_same_ticks_and_faults(&run_timelines[0])) {
        Alignment::Moments
    } else {
        Alignment::Times
    };
    let rows = runs.iter().map(row).collect();
    let addresses = runs.iter().map(|run| format!("/runs/{}", run.id)).collect();
    view! { <div class="panel cmp-l"><Timelines timelines=memo(move || run_timelines.clone()) rows alignment addresses /></div> }
        .into_any()
}

fn row(run: &ComparedRun) -> TimelineRow {
    let job = (run.state.slots.len() > 1).then(|| format!("This is the timeline of the job {}.", run.job));
    let head = view! {
        <h2>{run.state.title.clone()}</h2>
        <p>{setup_period::titled(&run.state.setup_periods)}</p>
        <p>{job}</p>
        <a href=format!("/runs/{}", run.id)>"Open the run"</a>
    };
    TimelineRow { head: head.into_any(), result: outcome_of(run), class: Signal::default() }
}
