//! The swimlane diagram of a run, with rows for each replica, the store, the network and the bank.

use film::Node;
use leptos::prelude::*;

use crate::lesson::scenes::lanes::{self, Lane, LaneSymbol, NumberedHighlight};
use crate::lesson::scenes::state::{Phase, SceneState};
use crate::ui::icons::Icon;
use crate::ui::{hue, words};

/// The legend's entries, as (first lesson step that uses the symbol, swimlane, CSS classes, meaning).
const LEGEND: [(u8, &str, &str, &str); 10] = [
    (2, "A", "asks a from", "A ring with a dotted line: A asks for the lock."),
    (
        1,
        "A",
        "works a from to",
        "A bar: A believes it may run the job, and is working. Lengths are not to scale, so long waits get a label.",
    ),
    (5, "A", "works a from to halt", "A bar with lines below it: A is paused, and notices nothing."),
    (5, "A", "dead a from", "A thin line: A is dead."),
    (2, "store", "held a from to", "A block: the store says that A has the lock."),
    (2, "store", "held kept from to", "A grey block: the store remembers that the slot is done."),
    (5, "store", "expired from", "A cross: the lease has run out."),
    (1, "bank", "paid a", "A diamond: the bank took a payment from A. A red ring: the slot is paid twice."),
    (1, "bank", "refused a", "A crossed-out diamond: the bank refused a payment."),
    (4, "links", "cut", "Dots: the network holds messages back."),
];

const LEGEND_TITLE: &str = "How to read the picture";

pub(super) fn picture(state: SceneState) -> AnyView {
    let run = Memo::new(move |_| state.run_id());
    // Playback reorders some events, so take the highest event number of all frames shown so far.
    let last_event = move || {
        let learned = state.learned.read();
        learned.run.as_ref()?.frames.iter().take(state.at.get() + 1).map(|frame| frame.seq).max()
    };
    let link = move || {
        let href = format!("/runs/{}?at={}", run.get()?, last_event()?);
        let title = "Opens a detailed view of the run at this moment, in a new tab";
        Some(view! { <a class="btn btn-quiet btn-s" href=href target="_blank" title=title>"Show everything ↗"</a> })
    };
    let title = move || match run.get() {
        Some(_) => state.scene(|scene| scene.title.clone()),
        None => LEGEND_TITLE.to_owned(),
    };
    view! {
        <section class="panel run-film" aria-label="The run">
            <header class="film-h">
                <h2>{title} <span>{move || state.run_label().map(|label| format!(" · {label}"))}</span></h2>
                <span class="grow"></span>
                {move || chip(state)}
                {move || run.read().is_some().then(|| legend_popover(state.page(|page| page.step)))}
                {link}
            </header>
            {move || if run.read().is_some() { lanes_view(state) } else { legend(state.page(|page| page.step)) }}
        </section>
    }
    .into_any()
}

fn chip(state: SceneState) -> AnyView {
    let (class, text) = match (state.phase(), state.frame(|frame| words::short(frame.at_us))) {
        (_, None) => ("chip", "Nothing runs yet".to_owned()),
        (Phase::Step, _) if state.is_busy.get() => ("chip chip-solid", "Running your step …".to_owned()),
        (Phase::Step, _) => ("chip", "Waits for you".to_owned()),
        (Phase::Stop, Some(time)) => ("chip chip-solid", format!("Stopped at {time}")),
        (Phase::Keep | Phase::Retry, Some(time)) => ("chip", format!("Over after {time}")),
        (_, Some(time)) => ("chip", time),
    };
    let pace = (state.phase() == Phase::Watch).then(|| view! { <span class="hide-s">" · shown event by event"</span> });
    view! { <span class=class><span>{text} {pace}</span></span> }.into_any()
}

fn lanes_view(state: SceneState) -> AnyView {
    let learned = state.learned.read();
    let frames = learned.run.as_ref().map_or(&[][..], |run| &run.frames);
    let shown = frames.get(..=state.at.get()).unwrap_or(frames);
    let (detail, look, is_by_hand) = state.scene(|scene| (scene.detail, scene.look.clone(), scene.is_by_hand));
    // Do not highlight time gaps in a manually stepped run: they are only the learner's thinking time.
    let shown = &if is_by_hand { shown.to_vec() } else { lanes::stretched(shown) };
    let columns = lanes::columns(shown.len());
    let pauses = if is_by_hand { Vec::new() } else { lanes::pauses(shown) };
    let pauses = pauses.into_iter().map(|label| LaneSymbol { label, ..LaneSymbol::default() }).collect();
    let moment = state.phase();
    let lines = lanes::lanes(shown, detail).into_iter().map(|lane| {
        let class = match moment {
            Phase::Stop if lane.id == look => "lane look",
            Phase::Watch if lane.has_changed => "lane changed",
            _ => "lane",
        };
        lane_view(lane, columns, class)
    });
    view! {
        <div class="lanes">
            <div class="lane axis" aria-hidden="true"><span></span> {track(pauses, &[], columns)}</div>
            {lines.collect_view()}
        </div>
    }
    .into_any()
}

fn lane_view(lane: Lane, columns: usize, class: &'static str) -> AnyView {
    let nodes = (1..).zip(lane.nodes).map(|(number, state)| node(number, state)).collect_view();
    let track = track(lane.marks, &lane.highlights, columns);
    let highlights = lane.highlights.into_iter().map(|NumberedHighlight { number, text, .. }| {
        view! { <span class="highlight"><span class="pin">{number}</span> " " {text}</span> }
    });
    view! {
        <div class=class>
            {lane_name(&lane.id)} {track}
            <p class=if lane.is_harm { "now bad" } else { "now" }>
                {lane.is_harm.then(|| view! { <Icon name="oct" small=true /> " " })} {lane.status_text}
                <small>{lane.note} {nodes}</small>
                {highlights.collect_view()}
            </p>
            <span class="look-h">"Look here"</span>
        </div>
    }
    .into_any()
}

/// Renders one row of the diagram: its symbols and highlight numbers, padded with empty cells up to `columns`.
fn track(mut marks: Vec<LaneSymbol>, highlights: &[NumberedHighlight], columns: usize) -> AnyView {
    marks.resize(columns, LaneSymbol::default());
    let marks = marks.into_iter().enumerate().map(|(column, LaneSymbol { class, label })| {
        let highlight = highlights.iter().find(|highlight| highlight.column == column);
        let pin = highlight.map(|highlight| view! { <span class="pin">{highlight.number}</span> });
        view! { <i class=class><b data-label=label></b> {pin}</i> }
    });
    view! { <span class="track" aria-hidden="true">{marks.collect_view()}</span> }.into_any()
}

fn node(number: u8, state: Node) -> AnyView {
    let (class, sign, meaning) = match &state {
        Node::Held(holder) => (hue(holder).to_string(), holder.as_str(), holder.as_str()),
        Node::Free | Node::Restarted => ("ghost".to_owned(), "–", "free"),
        Node::Down => ("ghost".to_owned(), "×", "down"),
    };
    view! {
        <span class="redis-node" role="img" aria-label=format!("node {number}: {meaning}")>
            {number} <span class=format!("rep rep-s {class}")>{sign.to_owned()}</span>
        </span>
    }
    .into_any()
}

fn lane_name(id: &str) -> AnyView {
    let (class, name, verb) = match id {
        "store" => ("name".to_owned(), "Store", "says"),
        "links" => ("name".to_owned(), "Network", ""),
        "bank" => ("name".to_owned(), "Bank", ""),
        replica => (format!("rep rep-l {}", hue(replica)), replica, "replica"),
    };
    view! { <p class="who"><span class=class>{name.to_owned()}</span> <span class="hide-s">{verb}</span></p> }
        .into_any()
}

fn legend(step: u8) -> AnyView {
    let lines = LEGEND.into_iter().filter(|(since, ..)| *since <= step).map(|(_, lane, class, text)| {
        let mark = track(vec![LaneSymbol { class: class.to_owned(), label: String::new() }], &[], 1);
        view! { <li class="lane reading">{lane_name(lane)} <p>{mark} {text}</p></li> }
    });
    view! { <ul class="lanes">{lines.collect_view()}</ul> }.into_any()
}

/// Renders a button that opens the legend in a popover. The inline legend is hidden while a run is shown.
fn legend_popover(step: u8) -> AnyView {
    view! {
        <button type="button" class="btn btn-quiet btn-s" popovertarget="legend">"Legend"</button>
        <section id="legend" class="panel explanation" popover="auto" aria-label=LEGEND_TITLE>
            <header>
                <h2>{LEGEND_TITLE}</h2>
                <button class="btn btn-s" popovertarget="legend" popovertargetaction="hide">"Close"</button>
            </header>
            {legend(step)}
        </section>
    }
    .into_any()
}
