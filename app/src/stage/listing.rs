//! A replica's code, with a marker and with results as a debugger shows them.

use domain::strategy::Anchor;
use film::{Health, Line, Replica, Scenery, seconds};
use leptos::prelude::*;

use super::layout::Scene;
use super::marks::{badge, classes, colour};
use crate::ui::icons::Icon;
use crate::ui::{highlight, memo, reactive};

/// A check that lies further back than this is shown with its age.
pub(super) const OLD_CHECK_MS: i64 = 500;

/// What the call that asks for the lock does by itself after a timeout.
const CLEAN_UP: &str = "  ↳ on timeout: cleanUp(JOB, me);";

/// The listing with the markers of these replicas. If there are several, each marker is its replica's letter.
pub(super) fn listing(scene: Scene, names: Vec<String>) -> AnyView {
    let scenery = scene.scenery.read_value().of_replica(names.first().map_or("", String::as_str)).clone();
    let lines = scenery.lines.clone();
    let scene = Scene { scenery: StoredValue::new(scenery), ..scene };
    let names = StoredValue::new(names);
    let lines = lines.into_iter().enumerate().map(|(number, text)| line(scene, names, number, text));
    view! {
        <div class="st-listing">
            {lines.collect_view()}
            <div class="st-line brace"><span class="st-gutter"></span><code>"}"</code></div>
            {super::script::script(scene, names)}
        </div>
    }
    .into_any()
}

fn line(scene: Scene, names: StoredValue<Vec<String>>, number: usize, Line { anchor, text }: Line) -> AnyView {
    let is_shared = names.read_value().len() > 1;
    let is_own = move |replica: &&Replica| names.read_value().contains(&replica.name);
    let here = memo(move || {
        let frame = scene.frame.read();
        let is_here = |replica: &&Replica| scene.scenery.with_value(|all| marked_line(all, replica)) == Some(number);
        frame
            .replicas
            .iter()
            .filter(is_own)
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
        _ => view! { <i class="st-marker" role="img" aria-label="Next line"></i> }.into_any(),
    };
    let note = memo(move || {
        let frame = scene.frame.read();
        let mut own = frame.replicas.iter().filter(is_own);
        if !is_shared {
            return note(own.next()?, anchor?, frame.time_ms);
        }
        // A shared listing has room only for the check of a paused replica.
        let paused = own.find(|replica| replica.is_paused() && anchor == Some(Anchor::Check))?;
        note(paused, Anchor::Check, frame.time_ms).map(|(text, is_old)| (format!("{}: {text}", paused.name), is_old))
    });
    let clean_up = move || {
        let cleans_up = scene.frame.read().replicas.iter().filter(is_own).any(|replica| replica.cleans_up);
        cleans_up
            .then(|| view! { <div class="st-line inner"><span class="st-gutter"></span><code>{CLEAN_UP}</code></div> })
    };
    view! {
        <div class=class data-anchor=anchor.map(|anchor| format!("{anchor:?}").to_lowercase())>
            {reactive(move || {
                paused().map(|_| view! { <span class="st-pause-bar"><Icon name="snow" />"paused here"</span> })
            })}
            <span class="st-gutter">{reactive(gutter)}</span>
            <code title=(anchor == Some(Anchor::Tick)).then(|| text.clone()) inner_html=highlight::html("java", &text)></code>
            {reactive(move || {
                note.get().map(|(text, is_old)| view! { <span class=classes("st-note", [("old", is_old)])>{text}</span> })
            })}
        </div>
        {(anchor == Some(Anchor::Acquire)).then(|| reactive(clean_up))}
    }
    .into_any()
}

/// The index of the line that the replica runs next. `None` if its method has returned, and it plans no retry.
pub(super) fn marked_line(scenery: &Scenery, replica: &Replica) -> Option<usize> {
    if replica.state().is_final() {
        return replica.plans_retry.then(|| scenery.line_of(Anchor::Look));
    }
    Some(scenery.line_of(replica.marker?))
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
