//! The timeline panel: row labels on the left, the chart next to them, and the overview strip below. In a live run,
//! each animation frame only shifts the chart. Bars and symbols are redrawn only when they change, and only near the
//! visible range.

use leptos::prelude::*;

use super::button::when;
use super::event_link::EventLink;
use super::transport::{PlayheadPosition, Transport, pressed};
use super::view_state::{ViewState, view_state};
use crate::run::state::view::figures::{self, Figure};
use crate::run::state::view::timeline::{Lanes, fitting_zoom};
use crate::ui::icons::Icon;
use crate::ui::{hue, memo, reactive};
use mini::Mini;
use picture::Picture;
use table::Table;

mod mini;
mod picture;
mod table;

/// Width of the picture in pixels until it is measured.
const WIDTH: f64 = 1314.0;
/// Space right of the playhead, in pixels.
const RIGHT_MARGIN: f64 = 134.0;
/// Like [`RIGHT_MARGIN`], on narrow screens.
const RIGHT_MARGIN_NARROW: f64 = 56.0;

/// State shared by the parts of the timeline.
#[derive(Clone, Copy)]
struct View {
    width: RwSignal<f64>,
    pan: RwSignal<f64>,
    table: RwSignal<bool>,
}

impl View {
    /// Horizontal position of the playhead in the picture.
    fn head(self) -> f64 {
        self.unpanned_head() + self.pan.get()
    }

    fn unpanned_head(self) -> f64 {
        let width = self.width.get();
        width - if width < 600.0 { RIGHT_MARGIN_NARROW } else { RIGHT_MARGIN }
    }
}

#[component]
pub(crate) fn TimelinePanel() -> impl IntoView {
    let state = view_state();
    let view = View { width: RwSignal::new(WIDTH), pan: state.pan, table: RwSignal::new(false) };
    let has_jobs = move || state.with_live(|run| run.slots.len() > 1);
    let fitted = RwSignal::new(state.zoom.get_untracked());
    let fit = move || {
        let shown = state.shown_schedules();
        let zoom = state.with_live(|run| fitting_zoom(run, &shown, view.width.get(), view.unpanned_head()));
        fitted.set(zoom);
        if zoom != state.zoom.get_untracked() {
            state.zoom.set(zoom);
        }
    };
    // By hand, a job lasts as long as the learner thinks. All of it stays in view until they choose a zoom.
    Effect::new(move |_| {
        if state.is_by_hand.get() && state.zoom.get() == fitted.get_untracked() {
            fit();
        }
    });
    let show_all = move |_| {
        view.pan.set(0.0);
        fit();
    };
    let show_minute = move |_| {
        view.pan.set(0.0);
        state.zoom.set(view.head().max(60.0) / 60.0);
    };
    view! {
        <div class="tl-p">
            <header class="tl-h">
                <Transport />
                <span class="seg seg-s" role="group" aria-label="Zoom">
                    <button aria-label="Zoom out (−)" on:click=move |_| state.zoom_by(1.0 / 1.5)>
                        <Icon name="minus" small=true />
                    </button>
                    <button title="Show the whole run" on:click=show_all>"fit"</button>
                    <button title="Show the last minute" on:click=show_minute>"1 min"</button>
                    <button aria-label="Zoom in (+)" on:click=move |_| state.zoom_by(1.5)>
                        <Icon name="plus" small=true />
                    </button>
                </span>
                {when(has_jobs, move || all_jobs(state))}
                {state.peek(|run| !run.is_of_application()).then(|| counters(state))}
                <span class="grow"></span>
                <button
                    class="btn btn-quiet btn-s"
                    aria-pressed=move || pressed(view.table.get())
                    on:click=move |_| view.table.update(|table| *table = !*table)
                >
                    "As a table"
                </button>
                <PlayheadPosition />
            </header>
            <Show when=move || view.table.get() fallback=move || view! { <Picture view /> }>
                <Table />
            </Show>
            <Mini />
        </div>
    }
    .into_any()
}

/// The counters that the outcome does not cover.
fn counters(state: ViewState) -> AnyView {
    let counters = memo(move || state.with(figures::of_lock));
    let counter = move |Figure { value, name, title, harm, event }| {
        view! { <span class:bad=harm title=title><b>{value}</b>" "{name}" "{event.map(|seq| view! { <EventLink seq /> })}</span> }
    };
    reactive(move || counters.get().into_iter().map(counter).collect_view())
}

fn all_jobs(state: ViewState) -> AnyView {
    let toggle = move |_| state.all_schedules.update(|all| *all = !*all);
    view! { <button class="btn btn-s" aria-pressed=move || pressed(state.all_schedules.get()) on:click=toggle>"All jobs"</button> }.into_any()
}

/// The labels to the left of a timeline. Screen readers get the timeline as a table instead.
pub(crate) fn lane_names(lanes: &Lanes) -> AnyView {
    let replicas = lanes.replicas.iter().map(|(name, _)| {
        view! { <div class="ln-rep"><span class=format!("rep {}", hue(name))>{name.clone()}</span></div> }
    });
    view! {
        <div class="tl-lanes" aria-hidden="true">
            <div class="ln-axis"></div>
            <div class="ln-you">"you"</div>
            {replicas.collect_view()}
            <div class="ln-store nm">"lock"</div>
            <div class="ln-sink nm">"bank"</div>
            <div class="ln-judge">"judge"</div>
        </div>
    }
    .into_any()
}
