//! The home page: the problem in a few lines, a recorded run that shows it, and the three ways into Aegis.

#[cfg(feature = "ssr")]
pub(crate) mod own_lock;
#[cfg(feature = "ssr")]
mod page;

use film::{Animation, time_of_day};
use leptos::prelude::*;
#[cfg(feature = "ssr")]
pub(crate) use page::page;

use crate::stage::player::{AnimationPlayer, PlayMode};
use crate::stage::{Stage, ViewChoice};
use crate::ui::client::prefers_reduced_motion;
use crate::ui::icons::Icon;
use crate::ui::reactive;

/// Plays the recorded run in a loop. Without scripts, or with reduced motion, it stands at its end.
#[island]
pub(crate) fn Replay(animation: Animation) -> impl IntoView {
    let player = AnimationPlayer::new(animation, PlayMode::Paused);
    Effect::new(move |_| {
        untrack(|| player.start());
        if !prefers_reduced_motion() {
            player.play_mode.set(PlayMode::Looping);
        }
    });
    let button = move || {
        let (icon, label) =
            if player.play_mode.get() == PlayMode::Paused { ("play", "Play") } else { ("pause", "Pause") };
        view! { <Icon name=icon /><span class="sr">{label}</span> }
    };
    view! {
        <figure class="panel stage" aria-label="A recording of a real run">
            <p class="shell">
                <code>"$ kubectl scale deploy/scheduler --replicas=2"</code>
                <Icon name="clock" />
                <b>{reactive(move || player.frame(0).map(|frame| time_of_day(frame.time_ms)))}</b>
            </p>
            <Stage player view=ViewChoice::new(player) noun="Pod" />
            <figcaption class="st-controls">
                <p class="st-caption">{reactive(move || player.caption())}</p>
                <button class="btn btn-quiet btn-ic with-scripts" on:click=move |_| player.toggle(PlayMode::Looping, true)>
                    {reactive(button)}
                </button>
            </figcaption>
        </figure>
    }
    .into_any()
}
