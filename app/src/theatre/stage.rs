//! The stage: replicas with their code, the store, the bank, the audit table, and the wires between them.

use film::{Frame, Part, Scenery, StoreKind, time_of_day};
use leptos::prelude::*;

use super::marks::classes;
use super::player::{Motion, Player};
use super::{bank, replica, store, wires};
use crate::ui::rebuilt;

/// The stage has room and wires for this many replicas.
const MAX_REPLICAS: usize = 3;

/// What every part of the stage is drawn from.
#[derive(Clone, Copy)]
pub(super) struct Scene {
    pub scenery: StoredValue<Scenery>,
    pub frame: Memo<Frame>,
    pub look: Signal<Option<Part>>,
}

/// Draws the frame that the player shows of one reel.
#[component]
pub(crate) fn Stage(
    player: Player,
    #[prop(optional)] reel: usize,
    /// The part to point at.
    #[prop(optional, into)]
    look: Signal<Option<Part>>,
    /// Renders a button for the replica with this index, at the foot of its card.
    #[prop(optional_no_strip)]
    step_button: Option<Callback<usize, AnyView>>,
    /// What a replica is called. The home page says "Pod".
    #[prop(default = "Replica")]
    noun: &'static str,
) -> impl IntoView {
    let frame = Memo::new(move |_| player.frame(reel).unwrap_or_default());
    let scenery = move || player.show.read().reels.get(reel).map(|reel| reel.scenery.clone());
    let draw = move |scenery: Option<Scenery>| match scenery {
        Some(scenery) => parts(Scene { scenery: StoredValue::new(scenery), frame, look }, player, step_button, noun),
        None => ().into_any(),
    };
    view! { <div class="st-box">{rebuilt(scenery, draw)}</div> }.into_any()
}

fn parts(scene: Scene, player: Player, step_button: Option<Callback<usize, AnyView>>, noun: &'static str) -> AnyView {
    let scenery = scene.scenery.get_value();
    let count = scenery.replicas.len().min(MAX_REPLICAS);
    let kind = match scenery.store {
        StoreKind::Catalog => "no-lock",
        StoreKind::Nodes(_) => "quorum",
        _ => "lock",
    };
    let layout = classes(
        &format!("st {kind} of-{count}"),
        [("by-hand", step_button.is_some()), ("solo", count == 1 && kind == "lock" && step_button.is_none())],
    );
    let class = move || match player.motion.get() {
        Motion::Jumped => format!("{layout} jumped"),
        Motion::Arrived => layout.clone(),
        Motion::Leaving => format!("{layout} leaving"),
    };
    let cards = (0..count).map(|index| replica::card(scene, index, noun, step_button.map(|button| button.run(index))));
    view! {
        <div class=class role="group" aria-label="The stage">
            <div class="st-card st-shared">{replica::listing(scene, 0..count)}</div>
            {cards.collect_view()}
            {store::card(scene)}
            {bank::bank(scene)}
            {bank::audit(scene)}
            <p class="st-clock">
                <b>{move || time_of_day(scene.frame.read().time_ms)}</b>
                <span>"The run is real, and slowed down for you"</span>
            </p>
            {(0..count).map(|index| wires::of_replica(scene, index)).collect_view()}
        </div>
    }
    .into_any()
}

impl Scene {
    pub(super) fn is_looked_at(self, part: Part) -> bool {
        self.look.get() == Some(part)
    }
}
