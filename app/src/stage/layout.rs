//! The stage: the store, the bank and the audit table, and beside them the replicas in one of the two views.
//!
//! A *track* is one run of an animation, which may play several runs side by side. A *frame* is the state of a track at
//! one moment.

use domain::promise::Promise;
use film::{Frame, ReplicaSnapshot, StageConfig, StageElement, StoreKind, WorkloadKind};
use leptos::prelude::*;

use super::badges::classes;
use super::player::{AnimationPlayer, StepMotion};
use super::{StageView, ViewChoice, bank, fleet, flow, listing, other_replicas, replica, store, store_seat, wires};
use crate::ui::{client, memo, rebuilt};

/// Renders a page's controls for one part of the stage. It runs once for each card.
type ControlSlot<T> = Option<Callback<T, AnyView>>;

/// The places on the stage that a page can fill. Replicas are given by name.
#[derive(Clone, Copy, Default)]
pub(crate) struct ControlSlots {
    /// The footer of a replica's card.
    pub replica: ControlSlot<String>,
    /// The footer of the store's card.
    pub store: ControlSlot<()>,
    pub node: ControlSlot<u8>,
    pub wire: ControlSlot<(String, WireTo)>,
    /// The end of a replica that has no card.
    pub compact: ControlSlot<String>,
    /// The end of the row of those replicas.
    pub add: ControlSlot<()>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum WireTo {
    Store,
    Bank,
}

/// How much of the stage is drawn.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum StageExtent {
    #[default]
    Whole,
    /// Only the store's card, to compare it with that of another run.
    Store,
    /// All commands beside all data, without the replicas.
    Flow,
    /// Only what the lock's store knows, and the bank.
    StoreSeat,
}

/// What every part of the stage is drawn from.
#[derive(Clone, Copy)]
pub(super) struct StageContext {
    pub player: AnimationPlayer,
    pub track: usize,
    pub config: StoredValue<StageConfig>,
    pub frame: Memo<Frame>,
    pub highlighted: Signal<Option<StageElement>>,
    pub control_slots: ControlSlots,
    /// The replicas that have a card, from left to right.
    pub cards: Memo<Vec<String>>,
    pub pinned: RwSignal<Vec<String>>,
    /// Whether there are more replicas than cards.
    pub has_other_replicas: Memo<bool>,
    /// The name of each replica, and its short form.
    pub short_names: Memo<Vec<(String, String)>>,
    pub noun: &'static str,
    pub title: StoredValue<Option<String>>,
    pub view: ViewChoice,
    /// The replica whose marker is selected.
    pub selected: RwSignal<Option<String>>,
}

/// Draws the frame that the player shows of one track.
#[component]
pub(crate) fn Stage(
    player: AnimationPlayer,
    #[prop(optional)] track: usize,
    /// The part to point at.
    #[prop(optional, into)]
    highlighted: Signal<Option<StageElement>>,
    /// What a replica is called. The home page says "Pod".
    #[prop(default = "Replica")]
    noun: &'static str,
    /// Names the run on the store's card, if the page shows several.
    #[prop(optional)]
    title: Option<String>,
    view: ViewChoice,
    #[prop(optional)] extent: StageExtent,
    #[prop(optional)] control_slots: ControlSlots,
    #[prop(optional)] selected: RwSignal<Option<String>>,
    /// The promise that a user's lock has broken, and the event that shows it.
    #[prop(optional_no_strip)]
    breach: Option<(Promise, u64)>,
) -> impl IntoView {
    let frame = memo(move || player.frame(track).unwrap_or_default());
    let names = memo(move || frame.read().replicas.iter().map(|replica| replica.name.clone()).collect::<Vec<_>>());
    let short_names = memo(move || {
        let names = names.read();
        let all_names: Vec<&str> = names.iter().map(String::as_str).collect();
        names.iter().map(|name| (name.clone(), film::short_name(name, &all_names))).collect()
    });
    let pinned = RwSignal::new(Vec::<String>::new());
    let title = StoredValue::new(title);
    let config = move || player.animation.read().tracks.get(track).map(|track| track.config.clone());
    let draw = move |config: Option<StageConfig>| {
        let Some(config) = config.map(StoredValue::new) else { return ().into_any() };
        let cards = Memo::new(move |previous: Option<&Vec<String>>| {
            frame.read().card_replicas(&config.read_value(), &pinned.read(), previous.map_or(&[], Vec::as_slice))
        });
        let has_other_replicas = memo(move || frame.read().present(&config.read_value()).len() > cards.read().len());
        let stage = StageContext {
            player,
            track,
            config,
            frame,
            highlighted,
            control_slots,
            cards,
            pinned,
            has_other_replicas,
            short_names,
            noun,
            title,
            view,
            selected,
        };
        match extent {
            StageExtent::Whole => {
                rebuilt(move || (view.shown.get(), view.kind.get()), move |(view, _)| whole_stage(stage, view, breach))
            }
            StageExtent::Store => store::card(stage),
            StageExtent::Flow => flow::view(stage),
            StageExtent::StoreSeat => store_seat::view(stage),
        }
    };
    view! { <div class="st-box">{rebuilt(config, draw)}</div> }.into_any()
}

fn whole_stage(stage: StageContext, view: StageView, breach: Option<(Promise, u64)>) -> AnyView {
    let replicas = match view {
        StageView::Code => replica_cards(stage),
        StageView::Machine => fleet::view(stage),
    };
    let result_cards = match stage.workload() {
        WorkloadKind::Jobs => (store::done_marks(stage), bank::bank(stage, view), bank::audit(stage, None)).into_any(),
        WorkloadKind::Application => bank::bank(stage, view),
        WorkloadKind::Calls => bank::promise(stage, breach),
    };
    let other_replicas_row = move |is_shown: bool| is_shown.then(|| other_replicas::row(stage)).into_any();
    view! {
        <div class=move || layout_classes(stage, view) role="group" aria-label="The stage">
            {replicas}
            {store::card(stage)}
            {result_cards}
            {rebuilt(move || view == StageView::Code && stage.has_other_replicas.get(), other_replicas_row)}
        </div>
    }
    .into_any()
}

/// The cards of two replicas with their wires, and the listing that they share on a narrow stage.
fn replica_cards(stage: StageContext) -> AnyView {
    let card_at = move |side: usize| {
        let draw = move |name: Option<String>| {
            let Some(snapshot) = name.map(|name| stage.replica(name)) else { return ().into_any() };
            let pin = rebuilt(
                move || stage.has_other_replicas.get(),
                move |has_other_replicas| has_other_replicas.then(|| replica::pin(stage, snapshot)).into_any(),
            );
            (replica::card(stage, ["at-0", "at-1"][side], snapshot, pin), wires::of_replica(stage, side, snapshot))
                .into_any()
        };
        rebuilt(move || stage.cards.read().get(side).cloned(), draw)
    };
    let shared_listing = (stage.workload() == WorkloadKind::Jobs).then(|| {
        let listing = rebuilt(move || stage.cards.get(), move |names| listing::listing(stage, names));
        view! { <div class="st-card st-shared">{listing}</div> }
    });
    (shared_listing, card_at(0), card_at(1)).into_any()
}

/// The classes by which the style sheets place the parts.
pub(super) fn layout_classes(stage: StageContext, view: StageView) -> String {
    let store = stage.config.read_value().store;
    let motion = stage.player.motion.get();
    classes(
        if view == StageView::Code { "st of-code" } else { "st of-machine" },
        [
            ("no-lock", store == StoreKind::Catalog),
            ("quorum", matches!(store, StoreKind::Nodes(_))),
            ("crowded", stage.has_other_replicas.get()),
            ("jumped", motion == StepMotion::Jumped),
            ("leaving", motion == StepMotion::Leaving),
        ],
    )
}

/// The footer of a card, if the page has controls for it.
pub(super) fn footer<T: 'static>(control_slot: ControlSlot<T>, part: T) -> AnyView {
    control_slot.map(|control_slot| view! { <div class="st-foot">{control_slot.run(part)}</div> }).into_any()
}

impl StageContext {
    pub(super) fn is_highlighted(self, part: StageElement) -> bool {
        self.highlighted.get() == Some(part)
    }

    pub(super) fn workload(self) -> WorkloadKind {
        self.config.read_value().workload
    }

    pub(super) fn replica(self, name: String) -> Memo<ReplicaSnapshot> {
        let absent = ReplicaSnapshot { name, ..ReplicaSnapshot::default() };
        memo(move || self.frame.read().replica(&absent.name).unwrap_or(&absent).clone())
    }

    /// The replicas that belong to the run.
    pub(super) fn names(self) -> Vec<String> {
        self.frame.read().present(&self.config.read_value()).into_iter().map(|replica| replica.name.clone()).collect()
    }

    /// What a marker calls a replica.
    pub(super) fn short_name(self, name: &str) -> String {
        let short_names = self.short_names.read();
        short_names.iter().find(|(full_name, _)| full_name == name).map_or(name, |(_, short)| short).to_owned()
    }

    /// The selected replica, unless it has left.
    pub(super) fn selection(self) -> Option<String> {
        self.selected.get().filter(|name| self.names().contains(name))
    }

    pub(super) fn is_selected(self, name: &str) -> bool {
        self.selected.read().as_deref() == Some(name)
    }

    /// Pins a replica to a card. The button for that disappears, so the focus moves on to the card.
    pub(super) fn pin_to_card(self, name: String) {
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
