//! An ARIA live region that reads the run's one-sentence summary to screen readers, at most every three seconds.

use leptos::prelude::*;

use super::view_state::view_state;
use crate::run::state::view::caption;
use crate::ui::client::performance_ms;

const INTERVAL_MS: f64 = 3000.0;

#[component]
pub(crate) fn Announce() -> impl IntoView {
    let state = view_state();
    let sentence = RwSignal::new(String::new());
    let last = StoredValue::new(f64::NEG_INFINITY);
    Effect::new(move |_| {
        let (schedule, now) = (state.schedule.get(), state.now.get());
        if performance_ms() - last.get_value() < INTERVAL_MS {
            return;
        }
        let caption = state.with(|stage| caption::caption(stage, &schedule, now));
        if sentence.read_untracked() != caption.what {
            last.set_value(performance_ms());
            sentence.set(caption.what);
        }
    });
    view! {
        <p class="sr" role="status" aria-live="polite">
            {sentence}
        </p>
    }
    .into_any()
}
