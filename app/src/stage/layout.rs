//! The stage: two replicas with their code, the store, the bank, the audit table, and the wires between them.

use domain::promise::Promise;
use film::{Cast, Frame, Part, Replica, Scenery, StoreKind};
use leptos::prelude::*;

use super::marks::classes;
use super::player::{Motion, Player};
use super::{View, ViewChoice, bank, clock, fleet, listing, others, replica, store, wires};
use crate::ui::{client, memo, rebuilt};

/// Renders a page's controls for one part of the stage. It runs once for each card.
type Slot<T> = Option<Callback<T, AnyView>>;

/// The places on the stage that a page can fill. Replicas are given by name.
#[derive(Clone, Copy, Default)]
pub(crate) struct Slots {
    /// The foot of a replica's card.
    pub replica: Slot<String>,
    /// The foot of the store's card.
    pub store: Slot<()>,
    pub node: Slot<u8>,
    pub wire: Slot<(String, WireTo)>,
    /// The end of a replica that has no card.
    pub compact: Slot<String>,
    /// The end of the row of those replicas.
    pub add: Slot<()>,
    /// The line under the clock.
    pub clock: Slot<()>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum WireTo {
    Store,
    Bank,
}

/// What every part of the stage is drawn from.
#[derive(Clone, Copy)]
pub(super) struct Scene {
    pub scenery: StoredValue<Scenery>,
    pub frame: Memo<Frame>,
    pub look: Signal<Option<Part>>,
    pub slots: Slots,
    /// The replicas that have a card, from left to right.
    pub seats: Memo<Vec<String>>,
    pub pinned: RwSignal<Vec<String>>,
    /// Whether there are more replicas than cards.
    pub is_crowded: Memo<bool>,
    pub noun: &'static str,
    pub shows_rules: bool,
    pub view: ViewChoice,
    /// The replica whose marker is selected.
    pub selected: RwSignal<Option<String>>,
}

/// Draws the frame that the player shows of one reel.
#[component]
pub(crate) fn Stage(
    player: Player,
    #[prop(optional)] reel: usize,
    /// The part to point at.
    #[prop(optional, into)]
    look: Signal<Option<Part>>,
    /// What a replica is called. The home page says "Pod".
    #[prop(default = "Replica")]
    noun: &'static str,
    /// Whether the stage takes the free height of its parent, a flex column.
    #[prop(optional)]
    fills: bool,
    #[prop(optional)] slots: Slots,
    /// Whether the job's rules stand beside the clock.
    #[prop(optional)]
    shows_rules: bool,
    /// Without this, the stage shows the code.
    #[prop(optional_no_strip)]
    view: Option<ViewChoice>,
    #[prop(optional)] selected: RwSignal<Option<String>>,
    /// The promise that a user's lock has broken, and the event that shows it.
    #[prop(optional_no_strip)]
    breach: Option<(Promise, u64)>,
) -> impl IntoView {
    let frame = memo(move || player.frame(reel).unwrap_or_default());
    let view = view.unwrap_or_else(|| ViewChoice::code_only(player));
    let pinned = RwSignal::new(Vec::<String>::new());
    let scenery = move || player.show.read().reels.get(reel).map(|reel| reel.scenery.clone());
    let draw = move |scenery: Option<Scenery>| {
        let Some(scenery) = scenery.map(StoredValue::new) else { return ().into_any() };
        let seats = Memo::new(move |seated: Option<&Vec<String>>| {
            frame.read().seats(&scenery.read_value(), &pinned.read(), seated.map_or(&[], Vec::as_slice))
        });
        let is_crowded = memo(move || frame.read().present(&scenery.read_value()).len() > seats.read().len());
        let scene = Scene { scenery, frame, look, slots, seats, pinned, is_crowded, noun, shows_rules, view, selected };
        rebuilt(
            move || view.shown.get(),
            move |view| match view {
                View::Code => parts(scene, player, reel, fills, breach),
                View::Machine => fleet::stage(scene, player),
            },
        )
    };
    let stage = view! { <div class="st-box">{rebuilt(scenery, draw)}</div> }.into_any();
    if fills { view! { <div class="st-room">{stage}</div> }.into_any() } else { stage }
}

fn parts(scene: Scene, player: Player, reel: usize, fills: bool, breach: Option<(Promise, u64)>) -> AnyView {
    let cast = scene.cast();
    let seat = move |side: usize| {
        let draw = move |name: Option<String>| {
            name.map(|name| scene.replica(name))
                .map(|one| (replica::card(scene, side, one), wires::of_replica(scene, side, one)))
                .into_any()
        };
        rebuilt(move || scene.seats.read().get(side).cloned(), draw)
    };
    let shared = move || {
        let listing = rebuilt(move || scene.seats.get(), move |names| listing::listing(scene, names));
        view! { <div class="st-card st-shared">{listing}</div> }
    };
    let books = match cast {
        Cast::Jobs => (bank::bank(scene, View::Code), bank::audit(scene)).into_any(),
        Cast::Application => bank::bank(scene, View::Code),
        Cast::Calls => bank::promise(scene, breach, Signal::derive(move || player.is_at_end())),
    };
    let pace =
        scene.slots.clock.map_or_else(|| "The run is real, and slowed down for you".into_any(), |slot| slot.run(()));
    let beside = view! { {scene.shows_rules.then(|| clock::rules(player))}<span class="st-pace">{pace}</span> };
    view! {
        <div class=move || layout(scene, fills, player.motion.get()) role="group" aria-label="The stage">
            {(cast == Cast::Jobs).then(shared)}
            {seat(0)}
            {seat(1)}
            {store::card(scene)}
            {books}
            {clock::clock(player, Some(reel), beside.into_any())}
            {rebuilt(move || scene.is_crowded.get(), move |is_crowded| is_crowded.then(|| others::row(scene)).into_any())}
        </div>
    }
    .into_any()
}

/// The classes by which the style sheets place the parts.
fn layout(scene: Scene, fills: bool, motion: Motion) -> String {
    let store = scene.scenery.read_value().store;
    let is_quorum = matches!(store, StoreKind::Nodes(_));
    let is_alone = scene.seats.read().len() == 1 && !fills;
    classes(
        "st",
        [
            ("no-lock", store == StoreKind::Catalog),
            ("quorum", is_quorum),
            ("of-1", is_alone),
            ("crowded", scene.is_crowded.get()),
            ("of-app", scene.cast() == Cast::Application),
            ("of-calls", scene.cast() == Cast::Calls),
            ("jumped", motion == Motion::Jumped),
            ("leaving", motion == Motion::Leaving),
        ],
    )
}

/// The foot of a card, if the page has controls for it.
pub(super) fn foot<T: 'static>(slot: Slot<T>, part: T) -> AnyView {
    slot.map(|slot| view! { <div class="st-foot">{slot.run(part)}</div> }).into_any()
}

impl Scene {
    pub(super) fn is_looked_at(self, part: Part) -> bool {
        self.look.get() == Some(part)
    }

    pub(super) fn cast(self) -> Cast {
        self.scenery.read_value().cast
    }

    pub(super) fn replica(self, name: String) -> Memo<Replica> {
        let absent = Replica { name, ..Replica::default() };
        memo(move || self.frame.read().replica(&absent.name).unwrap_or(&absent).clone())
    }

    /// The replicas that belong to the run.
    pub(super) fn names(self) -> Vec<String> {
        self.frame.read().present(&self.scenery.read_value()).into_iter().map(|replica| replica.name.clone()).collect()
    }

    /// The selected replica, unless it has left.
    pub(super) fn selection(self) -> Option<String> {
        self.selected.get().filter(|name| self.names().contains(name))
    }

    pub(super) fn is_selected(self, name: &str) -> bool {
        self.selected.read().as_deref() == Some(name)
    }

    /// Pins a replica to a card. The button for that disappears, so the focus moves on to the card.
    pub(super) fn give_card(self, name: String) {
        if !self.pinned.read().contains(&name) {
            self.toggle_pin(&name);
        }
        request_animation_frame(move || {
            client::focus(&format!(".st-replica[data-replica={name:?}] button, .st-views button"))
        });
    }

    /// Pins a replica to a card, or lets it go. If both cards are pinned, the older pin gives way.
    pub(super) fn toggle_pin(self, name: &str) {
        self.pinned.update(|pinned| match pinned.iter().position(|pin| pin == name) {
            Some(index) => _ = pinned.remove(index),
            None => *pinned = pinned.pop().into_iter().chain([name.to_owned()]).collect(),
        });
    }
}
