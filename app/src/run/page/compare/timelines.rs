//! The timelines of two compared runs, one below the other. Both have the same scale, and each starts at its run's
//! first activity. Idle periods are compressed, so that a run that lasted hours stays readable.

use leptos::prelude::*;

use crate::run::components::timeline::lane_names;
use crate::run::data::ComparedRun;
use crate::run::state::view::timeline::{self, Lanes, Scale, ShownSchedules, busy};
use crate::run::state::{RunState, setup_period};

/// The intended width of the longer timeline, in pixels.
const TARGET_WIDTH: f64 = 1314.0;
/// Padding at the start of a timeline, and room at its end for the last labels, in pixels.
const SPACE_BEFORE: f64 = 26.0;
const SPACE_AFTER: f64 = 110.0;
const MIN_PX_PER_S: f64 = 20.0;
const MAX_PX_PER_S: f64 = 2000.0;
/// Idle periods wider than this many pixels are compressed.
const MAX_GAP: f64 = 140.0;
/// The maximum width of a timeline, in pixels. It overrides `MIN_PX_PER_S`, because an imported log may span any length
/// of time.
const MAX_WIDTH: f64 = 100_000.0;

pub(super) fn timelines(runs: [ComparedRun; 2]) -> Vec<AnyView> {
    let runs = runs.map(|ComparedRun { id, state, outcome }| {
        let mut state = without_shutdown(state);
        let (first_us, end_us) = active_period(&state);
        state.origin_us = first_us;
        (ComparedRun { id, state, outcome }, end_us)
    });
    let longest_s = runs.iter().map(|(run, end_us)| (end_us - run.state.origin_us) as f64 / 1e6).fold(0.1, f64::max);
    let px_per_s = ((TARGET_WIDTH - SPACE_BEFORE - SPACE_AFTER) / longest_s).clamp(MIN_PX_PER_S, MAX_PX_PER_S);
    let widths = runs.iter().map(|(run, end_us)| scale(&run.state, *end_us, px_per_s).x(*end_us));
    let px_per_s = px_per_s * MAX_WIDTH / widths.fold(MAX_WIDTH, f64::max);
    runs.into_iter().map(|(run, end_us)| view! { <TimelinePanel run end_us px_per_s /> }.into_any()).collect()
}

fn scale(state: &RunState, end_us: u64, px_per_s: f64) -> Scale {
    // Start the axis at time 0. A later start would cut off the padding before the first activity.
    Scale::new(&busy(state, &shown_schedules(state), end_us), 0, end_us, px_per_s, MAX_GAP)
}

#[component]
fn TimelinePanel(run: ComparedRun, end_us: u64, px_per_s: f64) -> impl IntoView {
    let state = &run.state;
    let scale = scale(state, end_us, px_per_s);
    let width = (scale.x(end_us) + SPACE_AFTER).round();
    let label = format!("{}, under {}", state.title, setup_period::titled(&state.history));
    let shown = shown_schedules(state);
    let lanes = Lanes::new(state, &shown);
    let mut svg = timeline::background(state, &scale, &lanes, (0.0, width));
    svg.extend(timeline::marks(state, &shown, &scale, &lanes, (0.0, width), end_us).into_iter().map(|mark| mark.svg));
    view! {
        <section class="panel cmp-l" aria-label=format!("Timeline of {}", state.title)>
            {heading(&run)}
            <div class=if shown.is_all() { "tl tl-all" } else { "tl" }>
                {lane_names(&lanes)}
                <div class="tl-scroll" tabindex="0" role="group" aria-label="Timeline, scrolls sideways">
                    <svg width=width height=lanes.height role="img" aria-label=label inner_html=svg></svg>
                </div>
            </div>
        </section>
    }
    .into_any()
}

fn heading(run: &ComparedRun) -> AnyView {
    view! {
        <header class="tl-h">
            <h2>{run.state.title.clone()}</h2>
            <span class="ink2">{setup_period::titled(&run.state.history)}</span>
            <span class="grow"></span>
            <a class="btn btn-s" href=format!("/runs/{}", run.id)>"Open the run"</a>
        </header>
    }
    .into_any()
}

/// Returns the cron schedules to draw in a static timeline: all that fired at least once.
fn shown_schedules(state: &RunState) -> ShownSchedules {
    let mut names: Vec<String> = state.slots.keys().cloned().collect();
    if names.len() > 1 { ShownSchedules::All(names) } else { ShownSchedules::One(names.pop().unwrap_or_default()) }
}

/// The times of the first and the last activity.
fn active_period(state: &RunState) -> (u64, u64) {
    let busy = busy(state, &shown_schedules(state), state.at_us);
    let from = busy.iter().map(|(from, _)| *from).min().unwrap_or(state.origin_us);
    let to = busy.iter().map(|(_, to)| *to).max().unwrap_or(state.at_us);
    (from, to.max(from + 1))
}

/// Removes the process exits after the run's last activity. They belong to the normal shutdown and are not faults.
fn without_shutdown(mut state: RunState) -> RunState {
    let (_, end) = active_period(&state);
    state.track.downtimes.retain(|stop| stop.span.0 <= end);
    state
}
