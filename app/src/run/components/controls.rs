//! The lab's buttons on the stage: on the replicas' cards, on the store, and on the wires.

use domain::action::{Action, Direction};
use domain::tool::PuzzleTool;
use leptos::prelude::*;

use super::button::{Appearance, appearance, button, when};
use super::menu::{Menu, menu_button};
use super::view_state::ViewState;
use crate::run::puzzle::{PuzzleMove, sends_message};
use crate::run::state::RunProjection;
use crate::run::state::controls::{self, ActionOrReason};
use crate::run::state::menu::MenuTarget;
use crate::run::state::replica::{LabReplica, ProcessStatus};
use crate::stage::badges::capitalized;
use crate::stage::{ControlSlots, WireTo};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

pub(super) fn control_slots(state: ViewState) -> ControlSlots {
    if !state.is_owner {
        return ControlSlots::default();
    }
    let wire = move |(name, to): (String, WireTo)| {
        let target = match to {
            WireTo::Store => MenuTarget::StoreWire(name.clone()),
            WireTo::Bank => MenuTarget::BankWire(name.clone()),
        };
        when(
            move || state.with_live(|run| run.replicas.contains_key(&name)),
            move || more_menu_button(state, "", target.clone()),
        )
    };
    let add = move |()| control_button(state, "btn-quiet", || appearance("plus", "Add"), controls::add_replica);
    ControlSlots {
        replica: Some(Callback::new(move |name| replica_buttons(state, name))),
        store: Some(Callback::new(move |()| store_buttons(state))),
        node: Some(Callback::new(move |node| node_button(state, node))),
        compact: Some(Callback::new(move |name| {
            more_menu_button(state, "btn btn-quiet lab-more", MenuTarget::Replica(name))
        })),
        add: Some(Callback::new(add)),
        wire: state.offers(PuzzleTool::Menus).then(|| Callback::new(wire)),
    }
}

/// The buttons act on the present, and say what they would do there. During a replay they keep to the picture instead.
fn with_displayed_run<R>(state: ViewState, read: impl FnOnce(&RunProjection) -> R) -> R {
    if state.is_replaying() { state.with_playhead_state(read) } else { state.with_live(read) }
}

fn can_act(state: ViewState) -> bool {
    state.is_live() && !state.is_replaying()
}

/// Why a control is disabled, as a sentence.
fn disabled_reason(state: ViewState, control: impl FnOnce(&RunProjection) -> ActionOrReason) -> Option<String> {
    if !state.is_live() {
        return Some("This run has ended.".to_owned());
    }
    if state.is_replaying() {
        return Some(
            "The stage is still playing earlier moves. Wait for them to finish, or skip to the end.".to_owned(),
        );
    }
    state.with_live(control).err().map(|reason| capitalized(&reason) + ".")
}

pub(super) fn control_button(
    state: ViewState,
    class: &'static str,
    base_appearance: impl Fn() -> Appearance + Send + Sync + 'static,
    control: impl Fn(&RunProjection) -> ActionOrReason + Clone + Send + Sync + 'static,
) -> AnyView {
    let control_for_appearance = control.clone();
    let press = move || {
        if let Ok(Action::Pause(names) | Action::Resume(names) | Action::Kill(names) | Action::Start(names)) =
            state.with_live_untracked(&control)
        {
            state.selected_replica.set(names.first().cloned());
        }
        state.press(control.clone());
    };
    button(
        class,
        move || {
            base_appearance()
                .disabled_because(disabled_reason(state, &control_for_appearance))
                .queueable_if(state.is_busy())
        },
        press,
    )
}

/// Selects a replica, and lets it make its next move if it waits for one.
pub(super) fn step(state: ViewState, name: &str) {
    let name = name.to_owned();
    state.selected_replica.set(Some(name.clone()));
    if state.is_by_hand.get_untracked()
        && (state.is_busy() || state.with_live_untracked(|run| controls::step(run, &name)).is_ok())
    {
        state.press(move |run| controls::step(run, &name));
    }
}

fn replica_buttons(state: ViewState, name: String) -> AnyView {
    let menu = more_menu_button(state, "btn lab-more", MenuTarget::Replica(name.clone()));
    // A click may wait in the queue for longer than this card exists.
    let bind_to_replica = |control: fn(&RunProjection, &str) -> ActionOrReason| {
        let name = name.clone();
        move |run: &RunProjection| control(run, &name)
    };
    let name = StoredValue::new(name.clone());
    let process = memo(move || {
        with_displayed_run(state, |run| run.replicas.get(&*name.read_value()).map(|replica| replica.process))
    });
    let is_paused = move || process.get() == Some(ProcessStatus::Stopped);
    let is_dead = move || process.get() == Some(ProcessStatus::Dead);
    let pause = control_button(
        state,
        "lab-pause",
        move || if is_paused() { appearance("play", "Resume") } else { appearance("snow", "Pause") },
        bind_to_replica(controls::pause_or_resume),
    );
    let crash = control_button(
        state,
        "lab-crash",
        move || appearance("power", if is_dead() { "Start" } else { "Crash" }),
        bind_to_replica(controls::crash_or_start),
    );
    let step = when(move || state.is_by_hand.get(), move || step_button(state, name));
    let lose = state.offers(PuzzleTool::LoseMessage).then(|| lose_buttons(state, name));
    (
        step,
        lose,
        state.offers(PuzzleTool::Pause).then_some(pause),
        state.offers(PuzzleTool::Crash).then_some(crash),
        menu,
    )
        .into_any()
}

fn lose_buttons(state: ViewState, name: StoredValue<String>) -> AnyView {
    let has_message = move |run: &RunProjection| {
        run.replicas.get(&*name.read_value()).and_then(LabReplica::next_move).is_some_and(sends_message)
    };
    let lose = move |label, direction| {
        let lose_appearance = move || {
            appearance("", label)
                .enabled_if(can_act(state) && with_displayed_run(state, has_message))
                .queueable_if(state.is_busy())
        };
        button("pz-lose", lose_appearance, move || {
            state.send_puzzle_move(PuzzleMove::Lose { replica: name.get_value(), what: direction })
        })
    };
    (lose("Lose request", Direction::Request), lose("Lose reply", Direction::Reply)).into_any()
}

fn node_button(state: ViewState, node: u8) -> AnyView {
    if !state.offers(PuzzleTool::RestartNode) {
        return more_menu_button(state, "btn btn-quiet lab-more", MenuTarget::Node(node));
    }
    view! {
        <button
            class="btn pz-restart"
            aria-label=format!("Restart node {node}")
            aria-disabled=move || (!can_act(state)).then_some("true")
            on:click=move |_| if can_act(state) { state.send_puzzle_move(PuzzleMove::RestartNode(node)) }
        >
            "Restart"
        </button>
    }
    .into_any()
}

fn step_button(state: ViewState, name: StoredValue<String>) -> AnyView {
    let label = memo(move || with_displayed_run(state, |run| controls::step_label(run, &name.read_value())));
    let reason = memo(move || disabled_reason(state, |run| controls::step(run, &name.read_value())));
    view! {
        <button
            class="btn btn-main lab-step"
            data-step=name.get_value()
            aria-disabled=move || reason.read().is_some().then_some("true")
            title=reason
            on:click=move |_| if reason.read().is_none() || state.is_busy() { step(state, &name.get_value()) } else { state.disabled_reason.set(reason.get()) }
        >
            <Icon name="play" />"Step"<span class="sr">{format!(" {}: ", name.get_value())}</span>
            <small>{reactive(move || label.get())}</small>
        </button>
    }
    .into_any()
}

fn store_buttons(state: ViewState) -> AnyView {
    let expire_lease_button =
        move || control_button(state, "lab-lease", || appearance("ff", "Let the lease run out"), controls::pass_lease);
    let has_lease = move || state.player.animation.read().tracks.iter().any(|track| track.config.has_lease);
    (
        state.offers(PuzzleTool::Lease).then(|| when(has_lease, expire_lease_button)),
        more_menu_button(state, "btn lab-more", MenuTarget::Store),
    )
        .into_any()
}

fn more_menu_button(state: ViewState, class: &'static str, target: MenuTarget) -> AnyView {
    if !state.offers(PuzzleTool::Menus) {
        return ().into_any();
    }
    let label = format!("{}: more", state.with_live_untracked(|run| target.title(run)));
    menu_button(
        state,
        Menu::Of(target),
        class,
        view! { <Icon name="dots" /><span class="sr">{label}</span> }.into_any(),
    )
}
