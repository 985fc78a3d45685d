//! The lab's buttons on the stage: on the replicas' cards, on the store, and on the wires.

use domain::action::Direction;
use domain::tool::Tool;
use leptos::prelude::*;
use serde_json::json;

use super::button::{button, face, when};
use super::menu::{Menu, opener};
use super::view_state::ViewState;
use crate::run::heading::Subject;
use crate::run::puzzle::{Click, sends_message};
use crate::run::state::RunState;
use crate::run::state::menu::{Target, add_replica};
use crate::run::state::replica::{Process, Replica};
use crate::theatre::stage::{Slots, WireTo};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

pub(super) fn slots(state: ViewState) -> Slots {
    let clock = Some(Callback::new(move |()| reactive(move || pace_text(state))));
    if !state.owner {
        return Slots { clock, ..Slots::default() };
    }
    let wire = move |(name, to)| match to {
        WireTo::Store => more(state, "", Target::StoreWire(name)),
        WireTo::Bank => more(state, "", Target::BankWire(name)),
    };
    let add = move |()| {
        let look = move || face("plus", "Add").enabled_if(state.with_live(add_replica).is_some());
        button("btn-quiet", look, move || state.peek(add_replica).into_iter().for_each(|add| state.act(add)))
    };
    Slots {
        replica: Some(Callback::new(move |name| of_replica(state, name))),
        store: Some(Callback::new(move |()| of_store(state))),
        node: Some(Callback::new(move |node| of_node(state, node))),
        compact: Some(Callback::new(move |name| more(state, "btn btn-quiet lab-more", Target::Replica(name)))),
        add: Some(Callback::new(add)),
        wire: state.offers(Tool::Menus).then(|| Callback::new(wire)),
        clock,
    }
}

fn pace_text(state: ViewState) -> &'static str {
    match *state.subject.read_value() {
        Subject::Application { .. } => "A run of a real application",
        Subject::Calls(_) => "A run that tests your lock",
        _ if !state.is_live() => "A stored run, slowed down for you",
        _ if !state.owner => "You are watching live. Only its owner can change this run",
        _ if state.is_replaying() => "The run is real, and slowed down for you",
        _ if state.is_by_hand.get() => "The replicas wait until you make a move",
        _ => "The replicas’ own timers fire the ticks",
    }
}

/// The buttons act on the present, and say what they would do there. During a replay they keep to the picture instead.
fn with_shown<R>(state: ViewState, read: impl FnOnce(&RunState) -> R) -> R {
    if state.is_replaying() { state.with(read) } else { state.with_live(read) }
}

fn can_act(state: ViewState) -> bool {
    state.is_live() && !state.is_replaying()
}

/// Selects a replica, and lets it make its next move if it waits for one.
pub(super) fn step(state: ViewState, name: &str) {
    state.selected.set(Some(name.to_owned()));
    if state.peek(|run| run.is_gated() && run.replicas.get(name).is_some_and(Replica::can_step)) {
        state.act(json!({ "step": name }));
    }
}

fn of_replica(state: ViewState, name: String) -> AnyView {
    let menu = more(state, "btn lab-more", Target::Replica(name.clone()));
    let name = StoredValue::new(name);
    let process = memo(move || with_shown(state, |run| run.replicas.get(&*name.read_value()).map(|one| one.process)));
    let is_paused = move || process.get() == Some(Process::Stopped);
    let is_dead = move || process.get() == Some(Process::Dead);
    let is_there = move || can_act(state) && process.get().is_some();
    let act = move |verb: &str| {
        state.selected.set(Some(name.get_value()));
        state.act(json!({ verb: name.get_value() }));
    };
    let pause = button(
        "lab-pause",
        move || {
            if is_paused() { face("play", "Resume") } else { face("snow", "Pause") }
                .enabled_if(is_there() && !is_dead())
        },
        move || act(if is_paused() { "resume" } else { "pause" }),
    );
    let crash = button(
        "lab-crash",
        move || face("power", if is_dead() { "Start" } else { "Crash" }).enabled_if(is_there()),
        move || act(if is_dead() { "start" } else { "kill" }),
    );
    let step = when(move || state.is_by_hand.get(), move || step_button(state, name));
    let lose = state.offers(Tool::LoseMessage).then(|| lose_buttons(state, name));
    (step, lose, state.offers(Tool::Pause).then_some(pause), state.offers(Tool::Crash).then_some(crash), menu)
        .into_any()
}

fn lose_buttons(state: ViewState, name: StoredValue<String>) -> AnyView {
    let Some(rules) = state.rules else { return ().into_any() };
    let has_message = move |run: &RunState| {
        run.replicas.get(&*name.read_value()).and_then(Replica::next_move).is_some_and(sends_message)
    };
    let lose = move |label, what| {
        let look = move || face("", label).enabled_if(can_act(state) && with_shown(state, has_message));
        button("pz-lose", look, move || rules.make_move.run(Click::Lose { replica: name.get_value(), what }))
    };
    (lose("Lose request", Direction::Request), lose("Lose reply", Direction::Reply)).into_any()
}

fn of_node(state: ViewState, node: u8) -> AnyView {
    let Some(rules) = state.rules.filter(|_| state.offers(Tool::RestartNode)) else {
        return more(state, "btn btn-quiet lab-more", Target::Node(node));
    };
    view! {
        <button
            class="btn pz-restart"
            aria-label=format!("Restart node {node}")
            aria-disabled=move || (!can_act(state)).then_some("true")
            on:click=move |_| if can_act(state) { rules.make_move.run(Click::RestartNode(node)) }
        >
            "Restart"
        </button>
    }
    .into_any()
}

fn step_button(state: ViewState, name: StoredValue<String>) -> AnyView {
    let describe = |replica: &Replica| match replica.next_label() {
        Some(label) => (label.to_owned(), replica.can_step()),
        None if replica.process == Process::Dead => ("crashed".to_owned(), false),
        None if replica.attempts.is_empty() => ("no tick".to_owned(), false),
        None => ("finished".to_owned(), false),
    };
    let next =
        memo(move || with_shown(state, |run| run.replicas.get(&*name.read_value()).map(describe)).unwrap_or_default());
    view! {
        <button
            class="btn btn-main lab-step"
            data-step=name.get_value()
            aria-disabled=move || (!next.read().1 || !can_act(state)).then_some("true")
            on:click=move |_| if can_act(state) { step(state, &name.get_value()) }
        >
            <Icon name="play" />"Step"<span class="sr">{format!(" {}: ", name.get_value())}</span>
            <small>{reactive(move || next.get().0)}</small>
        </button>
    }
    .into_any()
}

fn of_store(state: ViewState) -> AnyView {
    let may_expire = move || with_shown(state, RunState::may_have_lease);
    let look = move || face("ff", "Let the lease run out").enabled_if(can_act(state) && may_expire());
    let pass = move || button("lab-lease", look, move || state.act(json!({ "pass_lease": true })));
    let has_lease = move || state.player.show.read().reels.iter().any(|reel| reel.scenery.has_lease);
    (state.offers(Tool::Lease).then(|| when(has_lease, pass)), more(state, "btn lab-more", Target::Store)).into_any()
}

fn more(state: ViewState, class: &'static str, target: Target) -> AnyView {
    if !state.offers(Tool::Menus) {
        return ().into_any();
    }
    let label = format!("{}: more", state.peek(|run| target.title(run)));
    opener(state, Menu::Of(target), class, view! { <Icon name="dots" /><span class="sr">{label}</span> }.into_any())
}
