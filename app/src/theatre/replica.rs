//! A replica's card: its code with a marker and with results as a debugger shows them, and the state of its task.

use std::ops::Range;

use film::{Frame, Health, Line, Part, Replica, Scenery, seconds};
use leptos::prelude::*;
use locks::machine::TaskState;
use locks::strategy::Anchor;

use super::machine::{PLAIN_TASK, TASK, machine};
use super::marks::{alarm, badge, classes, colour};
use super::stage::Scene;
use crate::ui::highlight;
use crate::ui::icons::Icon;

/// A check that lies further back than this is shown with its age.
const OLD_CHECK_MS: i64 = 500;

pub(super) fn card(scene: Scene, index: usize, noun: &'static str, button: Option<AnyView>) -> AnyView {
    let name = scene.scenery.with_value(|scenery| scenery.replicas[index].clone());
    let has_lock = scene.scenery.with_value(Scenery::has_lock);
    let replica = Memo::new(move |_| scene.frame.read().replicas.get(index).cloned().unwrap_or_default());
    let base = format!("st-card st-replica at-{index} {}", colour(&name));
    let class = move || {
        let replica = replica.read();
        let is_looked_at = scene.is_looked_at(Part::Replica(index));
        classes(
            &base,
            [("paused", replica.is_paused()), ("crashed", replica.health == Health::Crashed), ("look", is_looked_at)],
        )
    };
    let path = Signal::derive(move || {
        let states = replica.read().path.iter().map(|state| state.name()).collect::<Vec<_>>();
        if states.is_empty() { vec![TaskState::Scheduled.name()] } else { states }
    });
    view! {
        <div class=class>
            <header>
                {badge(&name)}
                <b>{format!("{noun} {name}")}</b>
                <span class="st-aside">{move || condition(&replica.read(), &scene.frame.read(), has_lock)}</span>
            </header>
            {listing(scene, index..index + 1)}
            <footer>{machine(if has_lock { &TASK } else { &PLAIN_TASK }, path, |_| None)}</footer>
            {move || progress(&replica.read(), has_lock)}
            {button}
        </div>
    }
    .into_any()
}

fn condition(replica: &Replica, frame: &Frame, has_lock: bool) -> AnyView {
    match replica.health {
        Health::Paused { since_ms } => view! {
            <span class="st-chip solid"><Icon name="snow" /><span class="st-long">"Paused for "</span>{seconds(frame.time_ms - since_ms)}</span>
        }
        .into_any(),
        Health::Crashed => view! { <span class="st-chip st-long"><Icon name="power" />"Crashed"</span> }.into_any(),
        Health::Up if has_lock && replica.is_running && frame.running() > 1 => alarm("Both running"),
        Health::Up => ().into_any(),
    }
}

/// The task state in a word and a row of dots, for a card that is too small for the state machine.
fn progress(replica: &Replica, has_lock: bool) -> AnyView {
    use TaskState::{Acquiring, Due, Releasing, Running, Scheduled};
    let state = replica.state();
    let steps: &[TaskState] =
        if has_lock { &[Scheduled, Due, Acquiring, Running, Releasing] } else { &[Scheduled, Due, Running] };
    let dots =
        steps.iter().map(|step| classes("", [("now", *step == state), ("visited", replica.path.contains(step))]));
    let dots = dots.chain([classes("", [("now", state.is_final())])]).map(|class| view! { <i class=class></i> });
    let word = if replica.health == Health::Crashed { "Crashed" } else { state.name() };
    view! { <p class="st-progress"><b>{word}</b><span class="st-dots">{dots.collect_view()}</span></p> }.into_any()
}

/// The listing with the markers of these replicas. If there are several, each marker is its replica's letter.
pub(super) fn listing(scene: Scene, replicas: Range<usize>) -> AnyView {
    let lines = scene.scenery.with_value(|scenery| scenery.lines.clone());
    let lines = lines.into_iter().enumerate().map(|(number, text)| line(scene, replicas.clone(), number, text));
    view! {
        <div class="st-listing">
            {lines.collect_view()}
            <div class="st-line brace"><span class="st-gutter"></span><code>"}"</code></div>
        </div>
    }
    .into_any()
}

fn line(scene: Scene, replicas: Range<usize>, number: usize, Line { anchor, text }: Line) -> AnyView {
    let is_shared = replicas.len() > 1;
    let (first, end) = (replicas.start, replicas.end);
    let here = Memo::new(move |_| {
        let frame = scene.frame.read();
        let is_here = |replica: &&Replica| scene.scenery.with_value(|all| marked_line(all, replica)) == Some(number);
        frame
            .replicas
            .iter()
            .take(end)
            .skip(first)
            .filter(is_here)
            .map(|one| (one.name.clone(), one.health))
            .collect::<Vec<_>>()
    });
    let paused = move || {
        here.get().into_iter().find(|(_, health)| matches!(health, Health::Paused { .. })).map(|(name, _)| name)
    };
    let class = move || {
        let here = here.read();
        let moving: Vec<&String> =
            here.iter().filter(|(_, health)| *health == Health::Up).map(|(name, _)| name).collect();
        let colour = if let [one] = moving[..] { colour(one) } else { "c-none".to_owned() };
        classes(&format!("st-line {colour}"), [("here", !moving.is_empty()), ("held", paused().is_some())])
    };
    let gutter = move || match here.get().as_slice() {
        [] => (number + 1).to_string().into_any(),
        here if is_shared => here.iter().map(|(name, _)| badge(name)).collect_view().into_any(),
        _ => view! { <i class="st-marker" role="img" aria-label="Current line"></i> }.into_any(),
    };
    let note = Memo::new(move |_| {
        let frame = scene.frame.read();
        let mut shown = frame.replicas.iter().take(end).skip(first).filter(|replica| !is_shared || replica.is_paused());
        shown.find_map(|replica| note(replica, anchor?, frame.time_ms))
    });
    view! {
        <div class=class data-anchor=anchor.map(|anchor| format!("{anchor:?}").to_lowercase())>
            {move || paused().map(|_| view! { <span class="st-pause-bar"><Icon name="snow" />"paused here"</span> })}
            <span class="st-gutter">{gutter}</span>
            <code inner_html=highlight::html("java", &text)></code>
            {move || note.get().map(|(text, is_old)| view! { <span class=classes("st-note", [("old", is_old)])>{text}</span> })}
        </div>
    }
    .into_any()
}

/// The index of the line that has the replica's marker. A replica that is paused after a line has run is shown before
/// the next one.
pub(super) fn marked_line(scenery: &Scenery, replica: &Replica) -> Option<usize> {
    if replica.is_paused() && replica.state().is_final() {
        return None;
    }
    let has_paid = replica.marker == Some(Anchor::Pay) && replica.note(Anchor::Pay).is_some();
    Some(scenery.line_of(if replica.is_paused() && has_paid { Anchor::Release } else { replica.marker? }))
}

/// The result beside a line, and whether it is a check that has grown old during a pause.
fn note(replica: &Replica, anchor: Anchor, now_ms: i64) -> Option<(String, bool)> {
    let text = replica.note(anchor)?;
    Some(match replica.health {
        Health::Paused { since_ms } if anchor == Anchor::Check && now_ms - since_ms > OLD_CHECK_MS => {
            (format!("{text}, {} ago", seconds(now_ms - since_ms)), true)
        }
        _ => (text.to_owned(), false),
    })
}
