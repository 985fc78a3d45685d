//! The overview strip: a miniature timeline of the whole run. A click on it moves the playhead.

use leptos::prelude::*;

use crate::run::components::view_state::view_state;
use crate::run::state::view::timeline;
use crate::ui::{memo, reactive, words};

#[component]
pub(super) fn Mini() -> impl IntoView {
    let state = view_state();
    // While a replica is in its critical section, its bar grows even without events. So the strip is redrawn once a
    // second.
    let second = memo(move || state.now.get() / 1_000_000);
    let mini = memo(move || {
        let shown = state.shown_schedules();
        let end = state.with_live(|run| run.at_us).max(second.get() * 1_000_000);
        state.with_live(|run| timeline::mini(run, &shown, end))
    });
    let span = move || {
        let (_, from, to) = mini.get();
        let origin = state.with_live(|run| run.origin_us);
        let to = words::short(to.saturating_sub(origin));
        if from <= origin { format!("0–{to}") } else { format!("…–{to}") }
    };
    let head = move || {
        let (_, from, to) = mini.get();
        let part = state.now.get().saturating_sub(from) as f64 / to.saturating_sub(from).max(1) as f64;
        format!("M{:.1} 0V21", part.min(1.0) * 1000.0)
    };
    let strip = NodeRef::<leptos::svg::Svg>::new();
    let seek = move |event: web_sys::MouseEvent| {
        let Some(strip) = strip.get_untracked() else { return };
        let bounds = strip.get_bounding_client_rect();
        let part = ((f64::from(event.client_x()) - bounds.left()) / bounds.width().max(1.0)).clamp(0.0, 1.0);
        let (_, from, to) = mini.get_untracked();
        state.seek_us(from + (part * (to - from) as f64) as u64);
    };
    view! {
        <div class="mini">
            <span class="num">{reactive(span)}</span>
            <svg viewBox="0 0 1000 21" preserveAspectRatio="none" aria-hidden="true" node_ref=strip on:click=seek>
                <g inner_html=move || mini.get().0></g>
                <path d=head class="head" vector-effect="non-scaling-stroke"></path>
            </svg>
        </div>
    }
    .into_any()
}
