//! The picture of several runs that differ only in the order of their commands. Each run is a list of them.

use film::{Animation, Frame, FrameChange, WireMessage};
use leptos::prelude::*;

use super::picture::{enlarge, result, runs};
use crate::lesson::scenes::data::SceneRunData;
use crate::lesson::scenes::state::SceneState;
use crate::stage::badges::{badge, colour, verdict};
use crate::ui::keyed::Keyed;
use crate::ui::{memo, reactive};

pub(super) fn view(state: SceneState) -> AnyView {
    view! { <div class="orders">{runs(state).map(|(track, run)| run_card(state, track, run)).collect_view()}</div> }
        .into_any()
}

/// The commands of a track that have been answered up to a step.
fn answered_commands(animation: &Animation, track: usize, step: usize) -> Vec<WireMessage> {
    let Some(&last_frame) = animation.steps.get(step).and_then(|step| step.frames.get(track)) else {
        return Vec::new();
    };
    let frames = animation.tracks.get(track).and_then(|track| track.frames.get(..=last_frame)).unwrap_or_default();
    let reply = |frame: &Frame| {
        frame.messages.iter().find(|message| message.reply.is_some() && frame.who.contains(&message.replica)).cloned()
    };
    frames.iter().filter(|frame| matches!(frame.change, FrameChange::Replied(..))).filter_map(reply).collect()
}

fn run_card(state: SceneState, track: usize, run: SceneRunData) -> AnyView {
    let player = state.player;
    let (result, label) = (result(state, track), run.label.clone());
    let commands = move || answered_commands(&player.animation.read(), track, player.at.get()).into_iter().enumerate();
    let line = |(_, WireMessage { replica, command, reply, .. })| {
        view! { <li class=colour(&replica)>{badge(&replica)}<code>{command}</code><b>{reply}</b></li> }.into_any()
    };
    let holder = memo(move || player.frame(track).and_then(|frame| frame.store.holder().cloned()));
    let lock_value =
        move || holder.get().map_or("nil".into_any(), |holder| (badge(&holder.replica), holder.token).into_any());
    let ending = move || {
        result.read().as_ref()?;
        Some(view! { <span inner_html=run.after.clone()></span>{enlarge(state, &run)} })
    };
    view! {
        <section class="st-card order">
            <header>
                <h2>{label}</h2>
                <span class="order-key">"key" <b>{reactive(lock_value)}</b></span>
                <span class="st-aside">{reactive(move || result.read().as_ref().map(verdict))}</span>
            </header>
            <ol><Keyed each=commands key=Clone::clone children=line /></ol>
            <div class="attempt-end">{reactive(ending)}</div>
        </section>
    }
    .into_any()
}
