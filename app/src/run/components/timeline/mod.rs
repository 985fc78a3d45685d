//! The timeline panel: row labels on the left, the chart next to them, and the overview strip below. In a live run,
//! each animation frame only shifts the chart. Bars and symbols are redrawn only when they change, and only near the
//! visible range.

use leptos::prelude::*;

use super::transport::{PlayheadPosition, Transport, pressed};
use super::view_state::{Part, view_state_of};
use crate::ui::icons::Icon;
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
        let width = self.width.get();
        let ahead = if width < 600.0 { RIGHT_MARGIN_NARROW } else { RIGHT_MARGIN };
        width - ahead + self.pan.get()
    }
}

#[component]
pub(crate) fn TimelinePanel() -> impl IntoView {
    let state = view_state_of(Part::Timeline);
    let view = View { width: RwSignal::new(WIDTH), pan: state.pan, table: RwSignal::new(false) };
    let show_minute = move |_| {
        view.pan.set(0.0);
        state.zoom.set(view.head().max(60.0) / 60.0);
    };
    view! {
        <section class="panel wide tl-p" aria-label="Timeline">
            <header class="tl-h">
                <h2>"Timeline"</h2>
                <Transport />
                <span class="seg seg-s" role="group" aria-label="Zoom">
                    <button aria-label="Zoom out (−)" on:click=move |_| state.zoom_by(1.0 / 1.5)>
                        <Icon name="minus" small=true />
                    </button>
                    <button aria-label="fit: reset the zoom" on:click=move |_| state.zoom_by(0.0)>
                        "fit"
                    </button>
                    <button title="Show the last minute" on:click=show_minute>"1 min"</button>
                    <button aria-label="Zoom in (+)" on:click=move |_| state.zoom_by(1.5)>
                        <Icon name="plus" small=true />
                    </button>
                </span>
                <Schedules />
                <span class="grow"></span>
                <button
                    class="btn btn-quiet btn-s hide-s"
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
        </section>
    }
    .into_any()
}

/// The buttons that select which cron schedule is displayed.
#[component]
fn Schedules() -> impl IntoView {
    let state = view_state_of(Part::Timeline);
    let names = Memo::new(move |_| state.with(crate::run::state::view::catalog::names));
    // Select another cron schedule when the selected one is deleted.
    Effect::new(move |_| {
        let names = names.get();
        if !names.contains(&state.schedule.get_untracked())
            && let Some(first) = names.first()
        {
            state.schedule.set(first.clone());
        }
    });
    view! {
        <Show when=move || { names.read().len() > 1 }>
            <span class="seg seg-s scheds" role="group" aria-label="Schedule">
                {move || {
                    names
                        .get()
                        .into_iter()
                        .map(|name| {
                            let (is, to) = (name.clone(), name.clone());
                            view! {
                                <button
                                    aria-pressed=move || pressed(!state.all_schedules.get() && *state.schedule.read() == is)
                                    on:click=move |_| {
                                        state.all_schedules.set(false);
                                        state.schedule.set(to.clone());
                                    }
                                >
                                    {name}
                                </button>
                            }
                        })
                        .collect_view()
                }}
                <button aria-pressed=move || pressed(state.all_schedules.get()) on:click=move |_| state.all_schedules.set(true)>
                    "all"
                </button>
            </span>
        </Show>
    }
    .into_any()
}
