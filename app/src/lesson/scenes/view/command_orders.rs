//! The picture of several runs that differ only in the order of their commands. Each run is a list of them.

use film::{Change, Frame, Message, Show};
use leptos::prelude::*;

use super::picture::{enlarge, result, runs};
use crate::lesson::scenes::data::SceneRunData;
use crate::lesson::scenes::state::SceneState;
use crate::stage::marks::{badge, colour, verdict};
use crate::ui::keyed::Keyed;
use crate::ui::{memo, reactive};

pub(super) fn view(state: SceneState) -> AnyView {
    view! { <div class="orders">{runs(state).map(|(reel, run)| order(state, reel, run)).collect_view()}</div> }
        .into_any()
}

/// The commands of a reel that have been answered up to a cut.
fn answered(show: &Show, reel: usize, cut: usize) -> Vec<Message> {
    let last = show.cuts.get(cut).and_then(|cut| cut.frames.get(reel));
    let frames = show.reels.get(reel).zip(last).and_then(|(reel, last)| reel.frames.get(..=*last)).unwrap_or_default();
    let reply = |frame: &Frame| {
        frame.messages.iter().find(|message| message.reply.is_some() && frame.who.contains(&message.replica)).cloned()
    };
    frames.iter().filter(|frame| matches!(frame.change, Change::Replied(..))).filter_map(reply).collect()
}

fn order(state: SceneState, reel: usize, run: SceneRunData) -> AnyView {
    let player = state.player;
    let (result, label) = (result(state, reel), run.label.clone());
    let commands = move || answered(&player.show.read(), reel, player.at.get()).into_iter().enumerate();
    let line = |(_, Message { replica, command, reply, .. })| {
        view! { <li class=colour(&replica)>{badge(&replica)}<code>{command}</code><b>{reply}</b></li> }.into_any()
    };
    let holder = memo(move || player.frame(reel).and_then(|frame| frame.store.holder().cloned()));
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
