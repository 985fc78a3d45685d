//! The stage's clock, with the time that the run has skipped. In the lesson, the job's rules stand beside it.

use film::{Cast, rules_in_words, seconds, span, time_of_day};
use leptos::prelude::*;

use super::player::Player;
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

/// Without a `reel`, shows the time of the one that has come furthest.
pub(crate) fn clock(player: Player, reel: Option<usize>, beside: AnyView) -> AnyView {
    let reading = memo(move || {
        let show = player.show.read();
        let reel = reel.or_else(|| show.latest_reel(player.at.get()))?;
        let at = *show.cuts.get(player.at.get())?.frames.get(reel)?;
        let reel = show.reels.get(reel)?;
        let frame = reel.frames.get(at)?;
        let time = if reel.scenery.cast == Cast::Calls { seconds(frame.time_ms) } else { time_of_day(frame.time_ms) };
        Some((time, frame.skipped_ms))
    });
    let skipped_ms = memo(move || reading.get().map(|(_, ms)| ms).filter(|ms| *ms > 0));
    let skipped = move || {
        let text = format!("{} skipped", span(skipped_ms.get()?));
        Some(view! { <span class="st-chip"><Icon name="ff" />{text}</span> })
    };
    view! { <p class="st-clock"><b>{reactive(move || reading.get().map(|(time, _)| time))}</b>{reactive(skipped)}{beside}</p> }.into_any()
}

/// Says whether the job checks its lease, renews it and retries.
pub(crate) fn rules(player: Player) -> AnyView {
    let parts =
        memo(move || rules_in_words(&player.show.read().reels.iter().map(|reel| &reel.scenery).collect::<Vec<_>>()));
    let sentence = move || {
        parts.get().map(|[start, done, rest]| view! { <span class="st-rules">{start}<b>{done}</b>{rest}</span> })
    };
    reactive(sentence)
}
