//! The timeline's SVG: the lane labels, the bars and symbols in each lane, and the playhead drawn over them.

use leptos::html;
use leptos::prelude::*;
use wasm_bindgen::JsCast;

use super::View;
use crate::run::components::view_state::{Playhead, view_state};
use crate::run::state::view::timeline::{self, Lanes, Mark};
use crate::run::state::wire::Wire;
use crate::ui::keyed::Keyed;
use crate::ui::{client, memo, reactive, words};

#[component]
pub(super) fn Picture(view: View) -> impl IntoView {
    let state = view_state();
    let lanes = memo(move || {
        let shown = state.shown_schedules();
        state.with(|run| Lanes::new(run, &shown))
    });
    let scale = memo(move || {
        let (shown, now) = (state.shown_schedules(), state.now.get());
        let (zoom, width) = (state.zoom.get(), view.width.get());
        state.with(|run| timeline::scale(run, &shown, now, zoom, width))
    });
    // Draw the visible range plus a margin on each side. The range moves in steps of a quarter of the viewport, so most frames
    // only translate the SVG.
    let window = memo(move || {
        let width = view.width.get();
        let step = (width / 4.0).max(160.0);
        let left = scale.read().x(state.now.get()) - view.head();
        let left = (left / step).floor() * step - step;
        (left, left + width + 3.0 * step)
    });
    let background =
        memo(move || state.with(|run| timeline::background(run, &scale.read(), &lanes.read(), window.get())));
    let marks = memo(move || {
        let (shown, now) = (state.shown_schedules(), state.now.get());
        bundles(&state.with(|run| timeline::marks(run, &shown, &scale.read(), &lanes.read(), window.get(), now)))
    });
    let scheduled = memo(move || {
        let (shown, now) = (state.shown_schedules(), state.now.get());
        let picked = match state.head.get() {
            Playhead::At(seq) => state.with_log(|events| Wire::message(events.get(seq.saturating_sub(1) as usize..)?)),
            Playhead::End => None,
        };
        state.with(|run| timeline::scheduled(run, &shown, &scale.read(), &lanes.read(), now, picked.as_ref()))
    });
    let shift = move || {
        let at = scale.read().x(state.frame_now.get());
        format!("translate({:.1} 0)", view.head() - at)
    };
    let height = move || lanes.read().height;
    let flag = move || {
        let seq = state.with(|run| run.seq);
        let at = state.now.get().saturating_sub(state.with(|run| run.origin_us));
        match state.head.get() {
            Playhead::At(_) => format!("#{seq} · {} s", words::seconds(at)),
            Playhead::End => format!("{} s", words::seconds(at / 100_000 * 100_000).trim_end_matches("00")),
        }
    };
    let scroll = NodeRef::<html::Div>::new();
    Effect::new(move |_| {
        if let Some(scroll) = scroll.get() {
            client::track_width(&scroll, view.width);
        }
    });
    let time_at = move |x: f64| {
        scale
            .read_untracked()
            .at(x - untrack(|| view.head()) + scale.read_untracked().x(state.frame_now.get_untracked()))
    };
    let dragging = RwSignal::new(false);
    let seek_to = move |event: &web_sys::PointerEvent| {
        if let Some(scroll) = scroll.get_untracked() {
            let x = f64::from(event.client_x()) - scroll.get_bounding_client_rect().left();
            state.seek_us(time_at(x));
        }
    };
    let wheel = move |event: web_sys::WheelEvent| {
        let by = if event.shift_key() { event.delta_y() } else { event.delta_x() };
        if by != 0.0 {
            event.prevent_default();
            let max_pan = scale.read_untracked().x(state.frame_now.get_untracked());
            view.pan.update(|pan| *pan = (*pan - by).clamp(0.0, max_pan.max(0.0)));
        }
    };
    view! {
        <div class=move || if state.all_schedules.get() { "tl tl-all" } else { "tl" }>
            {reactive(move || super::lane_names(&lanes.read()))}
            <div
                class="tl-scroll"
                tabindex="0"
                role="group"
                aria-label="Timeline. Arrow keys move the playhead by one event."
                node_ref=scroll
                on:pointerdown=move |event| {
                    dragging.set(true);
                    if let Some(target) = event.current_target().and_then(|t| t.dyn_into::<web_sys::Element>().ok()) {
                        _ = target.set_pointer_capture(event.pointer_id());
                    }
                    seek_to(&event);
                }
                on:pointermove=move |event| if dragging.get_untracked() { seek_to(&event) }
                on:pointerup=move |_| dragging.set(false)
                on:pointercancel=move |_| dragging.set(false)
                on:wheel=wheel
            >
                <svg
                    width=move || view.width.get()
                    height=height
                    viewBox=move || format!("0 0 {} {}", view.width.get(), height())
                    role="img"
                    aria-label="Timeline, also available as a table"
                >
                    <defs>
                        <clipPath id="past">
                            <rect x="0" y="0" width=move || view.head().max(0.0) height=height></rect>
                        </clipPath>
                    </defs>
                    <rect
                        x=move || view.head()
                        y="18"
                        width=move || (view.width.get() - view.head()).max(0.0)
                        height=move || height() - 18.0
                        class="later"
                    ></rect>
                    <NoStoreNote lanes />
                    <g clip-path="url(#past)">
                        <g transform=shift>
                            <g inner_html=move || background.get()></g>
                            <Keyed
                                each=move || marks.get()
                                key=Mark::clone
                                children=|mark| view! { <g inner_html=mark.svg></g> }
                            />
                        </g>
                    </g>
                    <g transform=shift inner_html=move || scheduled.get()></g>
                    <g transform=move || format!("translate({:.1} 0)", view.head())>
                        <path d=move || format!("M0 15V{}", height()) class="head"></path>
                        // Fade out axis labels as they slide under the playhead's label, so that they do not look
                        // clipped.
                        <path d="M-92 0h40v14h-40z" fill="url(#fade)"></path>
                        <path d="M52 0h40v14H52z" fill="url(#fade2)"></path>
                        <rect x="-52" y="0" width="104" height="16" rx="2" class="headf"></rect>
                        <text x="0" y="11.5" class="headt" text-anchor="middle">
                            {reactive(flag)}
                        </text>
                    </g>
                </svg>
            </div>
        </div>
    }
    .into_any()
}

/// Joins neighbouring marks, because starting the browser's parser costs more than parsing a mark. Ids decide where a
/// bundle ends, so a mark that comes or goes leaves the other bundles as they are.
fn bundles(marks: &[Mark]) -> Vec<Mark> {
    const AVERAGE_SIZE: u32 = 7;
    let ends_bundle = |mark: &Mark| mark.id.bytes().map(u32::from).sum::<u32>().is_multiple_of(AVERAGE_SIZE);
    let join = |bundle: &[Mark]| Mark {
        svg: bundle.iter().flat_map(|mark| ["<g>", mark.svg.as_str(), "</g>"]).collect(),
        ..bundle[0].clone()
    };
    marks.split_inclusive(ends_bundle).map(join).collect()
}

/// A note in the timeline's store row. It explains that the row is empty because the strategy uses no store.
#[component]
fn NoStoreNote(lanes: Memo<Lanes>) -> impl IntoView {
    let state = view_state();
    let note = move || state.with(|run| (!run.uses_store()).then_some("no lock"));
    let y = move || lanes.with(|lanes| lanes.store + lanes.store_height / 2.0 + 4.0);
    view! { <text x="8" y=y class="t t-s">{reactive(note)}</text> }.into_any()
}
