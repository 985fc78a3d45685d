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
    view! { <div class="orders">{runs(state).map(|(track, run)| order(state, track, run)).collect_view()}</div> }
        .into_any()
}

/// The commands of a track that have been answered up to a step.
fn answered(animation: &Animation, track: usize, step: usize) -> Vec<WireMessage> {
    let last = animation.steps.get(step).and_then(|step| step.frames.get(track));
    let frames =
        animation.tracks.get(track).zip(last).and_then(|(track, last)| track.frames.get(..=*last)).unwrap_or_default();
    let reply = |frame: &Frame| {
        frame.messages.iter().find(|message| message.reply.is_some() && frame.who.contains(&message.replica)).cloned()
    };
    frames.iter().filter(|frame| matches!(frame.change, FrameChange::Replied(..))).filter_map(reply).collect()
}

fn order(state: SceneState, track: usize, run: SceneRunData) -> AnyView {
    let player = state.player;
    let (result, label) = (result(state, track), run.label.clone());
    let commands = move || answered(&player.animation.read(), track, player.at.get()).into_iter().enumerate();
    let line = |(_, WireMessage { replica, command, reply, .. })| {
        view! { <li class=colour(&replica)>{badge(&replica)}<code>{command}</code><b>{reply}</b></li> }.into_any()
    };
    let holder = memo(move || player.frame(track).and_then(|frame| frame.store.holder().cloned()));
    let key = move || holder.get().map_or("nil".into_any(), |one| (badge(&one.replica), one.token).into_any());
    let ending = move || {
        result.read().as_ref()?;
        Some(view! { <span inner_html=run.after.clone()></span>{enlarge(state, &run)} })
    };
    view! {
        <section class="st-card order">
            <header>
                <h2>{label}</h2>
                <span class="order-key">"key" <b>{reactive(key)}</b></span>
                <span class="st-aside">{reactive(move || result.read().as_ref().map(verdict))}</span>
            </header>
            <ol><Keyed each=commands key=Clone::clone children=line /></ol>
            <div class="attempt-end">{reactive(ending)}</div>
        </section>
    }
    .into_any()
}
