//! A replica's card: how it is doing, its code or journal, and the state of its task.

use domain::event::Fault;
use domain::machine::TaskState;
use film::{Cast, Frame, Health, Part, Replica, Scenery, pause_span, seconds, span, time_of_day};
use leptos::prelude::*;

use super::layout::{Scene, foot};
use super::machine::{PLAIN_TASK, TASK, machine};
use super::marks::{alarm, badge, classes, colour};
use super::{journal, listing};
use crate::ui::icons::Icon;
use crate::ui::{reactive, rebuilt};

pub(super) fn card(scene: Scene, side: usize, replica: Memo<Replica>) -> AnyView {
    let name = replica.read_untracked().name.clone();
    let index = scene.scenery.read_value().replicas.iter().position(|other| *other == name);
    let base = format!("st-card st-replica at-{side} {}", colour(&name));
    let class = move || {
        let replica = replica.read();
        let is_looked_at = index.is_some_and(|index| scene.is_looked_at(Part::Replica(index)));
        classes(&base, [("paused", replica.is_paused()), ("crashed", !replica.is_alive()), ("look", is_looked_at)])
    };
    let body = match scene.cast() {
        Cast::Jobs => (listing::listing(scene, vec![name.clone()]), task(scene, replica)).into_any(),
        Cast::Application => journal::application(scene, replica),
        Cast::Calls => journal::calls(scene, replica),
    };
    let condition = move || condition(&replica.read(), &scene.frame.read(), &scene.scenery.read_value());
    view! {
        <div class=class data-replica=name.clone()>
            <header>
                {badge(&name)}
                <b>{format!("{} {name}", scene.noun)}</b>
                {reactive(move || clock_shift(&replica.read(), &scene.frame.read()))}
                {reactive(move || earlier_pause(&replica.read()))}
                <span class="st-aside">{reactive(condition)}</span>
                {reactive(move || scene.is_crowded.get().then(|| pin(scene, replica.get_untracked().name)))}
            </header>
            {body}
            {foot(scene.slots.replica, name.clone())}
        </div>
    }
    .into_any()
}

fn task(scene: Scene, replica: Memo<Replica>) -> AnyView {
    let has_lock = scene.scenery.read_value().of_replica(&replica.read_untracked().name).has_lock();
    let path = Signal::derive(move || replica.read().shown_path());
    let is_plain = move || !has_lock && !matches!(replica.read().state(), TaskState::Skipped | TaskState::Lost);
    let diagram =
        rebuilt(is_plain, move |is_plain| machine(if is_plain { &PLAIN_TASK } else { &TASK }, path, |_| None));
    view! { <footer>{diagram}</footer>{reactive(move || progress(&replica.read(), has_lock))} }.into_any()
}

fn pin(scene: Scene, name: String) -> AnyView {
    let label = format!("Keep {name} on a card");
    let own = name.clone();
    view! {
        <button
            type="button"
            class="btn btn-quiet btn-ic st-pin with-scripts"
            aria-label=label
            aria-pressed=move || scene.pinned.read().contains(&own).to_string()
            on:click=move |_| scene.toggle_pin(&name)
        >
            <Icon name="pin" />
        </button>
    }
    .into_any()
}

/// What a replica is doing, in a word or two. A fault also has an icon.
pub(super) fn standing(replica: &Replica, frame: &Frame, cast: Cast) -> (Option<&'static str>, &'static str) {
    let is_cut = |fault: &Fault| matches!(fault, Fault::Cut { replica: of, .. } if *of == replica.name);
    match (replica.health, cast) {
        (Health::Paused { .. }, _) => (Some("snow"), "Paused"),
        (Health::Crashed, _) => (Some("power"), "Crashed"),
        (Health::Exited, _) => (Some("power"), "Shut down"),
        _ if frame.faults.iter().any(is_cut) => (Some("cut"), "Cut off"),
        (_, Cast::Jobs) => (None, shown_state(replica).name()),
        (_, Cast::Application) if replica.is_running => (None, "Running"),
        (_, Cast::Calls) if replica.has_grant => (None, "Got the lock"),
        (_, Cast::Application) => (None, "Idle"),
        (_, Cast::Calls) => (None, "Not holding"),
    }
}

pub(super) fn condition(replica: &Replica, frame: &Frame, scenery: &Scenery) -> AnyView {
    let (_, word) = standing(replica, frame, scenery.cast);
    let remark = match (replica.health, replica.restarted_ms) {
        (Health::Paused { since_ms }, _) => return paused(frame.time_ms.saturating_sub(since_ms)),
        (Health::Crashed | Health::Exited, _) => {
            return view! { <span class="st-chip st-long"><Icon name="power" />{word}</span> }.into_any();
        }
        _ if scenery.has_lock() && replica.is_running && frame.running() > 1 => {
            return alarm(&if frame.running() == 2 {
                "Both running".into()
            } else {
                format!("{} running", frame.running())
            });
        }
        _ if replica.plans_retry => Some(match frame.store.holder().filter(|holder| holder.replica != replica.name) {
            Some(holder) => format!("Will retry if {} does not finish", holder.replica),
            None => "Will retry".to_owned(),
        }),
        _ if replica.is_draining => Some("Asked to shut down".to_owned()),
        (_, Some(ms)) if scenery.cast != Cast::Calls => Some(format!("Started again at {}", &time_of_day(ms)[..8])),
        _ => None,
    };
    let remark = remark.map(|text| view! { <span class="st-says">{text}</span> });
    view! { {remark}<span class="st-word">{word}</span> }.into_any()
}

fn paused(for_ms: i64) -> AnyView {
    let text = match for_ms {
        ..listing::OLD_CHECK_MS => "Paused".into_any(),
        _ => view! { <span class="st-long">"Paused for "</span>{seconds(for_ms)} }.into_any(),
    };
    view! { <span class="st-chip solid"><Icon name="snow" /><span>{text}</span></span> }.into_any()
}

fn earlier_pause(replica: &Replica) -> Option<AnyView> {
    let ms = replica.paused_ms.filter(|_| replica.health == Health::Up)?;
    let length = (ms >= listing::OLD_CHECK_MS).then(|| format!(" {}", pause_span(ms.unsigned_abs())));
    Some(view! { <span class="st-chip st-thawed"><Icon name="snow" /><span>"Was paused"<span class="st-long">{length}</span></span></span> }.into_any())
}

fn clock_shift(replica: &Replica, frame: &Frame) -> Option<AnyView> {
    frame.faults.iter().filter(|fault| fault.replica() == Some(replica.name.as_str())).find_map(|fault| {
        let Fault::Clock { shift_ms, .. } = fault else { return None };
        let text = format!("{}{}", if *shift_ms < 0 { "−" } else { "+" }, span(shift_ms.unsigned_abs()));
        Some(
            view! { <span class="st-chip"><Icon name="clock" /><span class="sr">"Its clock: "</span>{text}</span> }
                .into_any(),
        )
    })
}

/// A job without a lock has nothing to release.
fn shown_state(replica: &Replica) -> TaskState {
    match replica.shown_path().pop().unwrap_or_default() {
        TaskState::Releasing if !replica.path.contains(&TaskState::Acquiring) => TaskState::Running,
        state => state,
    }
}

/// The task state in a word and a row of dots, for a card that is too small for the state machine.
fn progress(replica: &Replica, has_lock: bool) -> AnyView {
    use TaskState::{Acquiring, Due, Releasing, Running, Scheduled};
    let state = shown_state(replica);
    let steps: &[TaskState] =
        if has_lock { &[Scheduled, Due, Acquiring, Running, Releasing] } else { &[Scheduled, Due, Running] };
    let dots =
        steps.iter().map(|step| classes("", [("now", *step == state), ("visited", replica.path.contains(step))]));
    let dots = dots.chain([classes("", [("now", state.is_final())])]).map(|class| view! { <i class=class></i> });
    let word = match replica.health {
        Health::Crashed if replica.is_draining => "Killed",
        Health::Crashed => "Crashed",
        Health::Exited => "Shut down",
        _ if replica.is_draining => "Asked to leave",
        _ => state.name(),
    };
    view! { <p class="st-progress"><b>{word}</b><span class="st-dots">{dots.collect_view()}</span></p> }.into_any()
}
