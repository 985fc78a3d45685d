//! The timelines of two compared runs, one below the other. Both have the same scale, and each starts at its run's
//! first activity. Idle periods are compressed, so that a run that lasted hours stays readable.

use leptos::prelude::*;

use crate::run::data::ComparedRun;
use crate::run::picture::Timeline;
use crate::run::picture::timeline::{active_period, shown_schedules, timeline_on_scale, without_shutdown};
use crate::run::picture::view::{LaneNames, SvgPicture};
use crate::run::state::view::timeline::{Scale, busy};
use crate::run::state::{RunState, setup_period};

/// The intended width of the longer timeline, in pixels.
const TARGET_WIDTH: f64 = 1314.0;
/// Padding at the start of a timeline, and room at its end for the last labels, in pixels.
const SPACE_BEFORE: f64 = 26.0;
const SPACE_AFTER: f64 = 110.0;
const MIN_PX_PER_S: f64 = 60.0;
const MAX_PX_PER_S: f64 = 600.0;
/// Idle periods wider than this many pixels are compressed.
const MAX_GAP: f64 = 140.0;
/// The maximum width of a timeline, in pixels. It overrides `MIN_PX_PER_S`, because an imported log may span any length
/// of time.
const MAX_WIDTH: f64 = 100_000.0;

pub(super) fn timelines(runs: [ComparedRun; 2]) -> Vec<AnyView> {
    let runs = runs.map(|ComparedRun { id, stage }| {
        let mut stage = without_shutdown(stage);
        let (first_us, end_us) = active_period(&stage);
        stage.origin_us = first_us;
        (ComparedRun { id, stage }, end_us)
    });
    let longest_s = runs.iter().map(|(run, end_us)| (end_us - run.stage.origin_us) as f64 / 1e6).fold(0.1, f64::max);
    let px_per_s = ((TARGET_WIDTH - SPACE_BEFORE - SPACE_AFTER) / longest_s).clamp(MIN_PX_PER_S, MAX_PX_PER_S);
    let widths = runs.iter().map(|(run, end_us)| scale(&run.stage, *end_us, px_per_s).x(*end_us));
    let px_per_s = px_per_s * MAX_WIDTH / widths.fold(MAX_WIDTH, f64::max);
    runs.into_iter().map(|(run, end_us)| view! { <TimelinePanel run end_us px_per_s /> }.into_any()).collect()
}

fn scale(stage: &RunState, end_us: u64, px_per_s: f64) -> Scale {
    // Start the axis at time 0. A later start would cut off the padding before the first activity.
    Scale::new(&busy(stage, &shown_schedules(stage), end_us), 0, end_us, px_per_s, MAX_GAP)
}

#[component]
fn TimelinePanel(run: ComparedRun, end_us: u64, px_per_s: f64) -> impl IntoView {
    let stage = &run.stage;
    let scale = scale(stage, end_us, px_per_s);
    let width = (scale.x(end_us) + SPACE_AFTER).round();
    let label = format!("{}, under {}", stage.title, setup_period::listed(&stage.history));
    let Timeline { replicas, has_nodes, sink, picture } = timeline_on_scale(stage, &scale, end_us, width, label);
    view! {
        <section class="panel cmp-l" aria-label=format!("Timeline of {}", stage.title)>
            {heading(&run)}
            <div class=if shown_schedules(stage).is_all() { "tl tl-all" } else { "tl" }>
                <LaneNames replicas has_nodes sink />
                <div class="tl-scroll ltr" tabindex="0" role="group" aria-label="Timeline, scrolls sideways">
                    <SvgPicture picture />
                </div>
            </div>
        </section>
    }
    .into_any()
}

fn heading(run: &ComparedRun) -> AnyView {
    view! {
        <header class="tl-h">
            <h2>{run.stage.title.clone()}</h2>
            <code>{setup_period::listed(&run.stage.history)}</code>
            <span class="grow"></span>
            <a class="btn btn-s" href=format!("/runs/{}", run.id)>"Open the run"</a>
        </header>
    }
    .into_any()
}
