//! The large machine, with a marker for each replica. If a state is too small for all its markers, a badge such as "+3"
//! stands in for the rest.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use film::MachineOutline;
use leptos::ev::KeyboardEvent;
use leptos::prelude::*;

use super::chart::{Chart, Point};
use super::layout::{self, MARKER_HEIGHT, MarkerGrid};
use super::marker::moving_marker;
use super::{MachineDefinition, Marker};
use crate::stage::badges::classes;
use crate::stage::layout::StageContext;
use crate::stage::replica::status_label;
use crate::ui::keyed::Keyed;
use crate::ui::{client, memo, reactive, rebuilt};

/// The room in a low desktop window, for which the server draws.
const DEFAULT_SIZE: Point = (900, 220);
/// On a phone, two wider markers do not fit side by side, so the states need more height.
const USUAL_MARKER_WIDTH: i32 = 38;

#[derive(Clone, Default, PartialEq)]
struct MarkerLayout {
    /// Each replica's position, and whether it has its own marker there.
    positions: BTreeMap<String, (Point, bool)>,
    /// The position of each "+3" badge, and the replicas that it stands for.
    overflow_badges: Vec<(Point, Vec<String>)>,
}

#[derive(Clone, Copy)]
struct Plot {
    stage: StageContext,
    markers: Memo<Vec<Marker>>,
    marker_layout: Memo<MarkerLayout>,
    marker_width: Memo<i32>,
}

pub(in crate::stage) fn plot(stage: StageContext, outline: Option<&'static MachineOutline>) -> AnyView {
    let machine =
        memo(move || MachineDefinition::of_replicas(outline, &stage.config.read_value(), &stage.frame.read()));
    let markers = memo(move || {
        let (config, frame) = (stage.config.read_value(), stage.frame.read());
        let marker = |replica| machine.read().marker(outline, &config, &frame, replica);
        frame.present(&config).into_iter().map(marker).collect::<Vec<_>>()
    });
    let marker_width = memo(move || {
        let letters = stage.short_names.read().iter().map(|(_, name)| name.chars().count()).max();
        17 + 7 * letters.unwrap_or(1) as i32
    });
    let (element, available_size) = client::measured(DEFAULT_SIZE);
    let count = memo(move || markers.read().len() as i32);
    let grid = move || MarkerGrid { count: count.get(), marker_width: marker_width.get() };
    let chart = memo(move || layout::large(&machine.read(), available_size.get(), grid()));
    let marker_layout = memo(move || marker_layout(stage, &chart.read(), grid(), &markers.read()));
    let plot = Plot { stage, markers, marker_layout, marker_width };
    let marker = move |name: String| {
        let replica_name = name.clone();
        let placed =
            memo(move || Some((plot.marker(&replica_name)?, marker_layout.read().positions.get(&replica_name)?.0)));
        plot.button(name, moving_marker(chart, placed, Callback::new(move |name| plot.badge(name))))
    };
    let has_wide_markers = move || marker_width.get() > USUAL_MARKER_WIDTH;
    view! {
        <div class=move || classes("fleet-plot", [("wide-markers", has_wide_markers())]) node_ref=element>
            <ul class="sr" aria-label="States">{reactive(move || plot.screen_reader_list(&machine.read()))}</ul>
            <svg class="chart" viewBox=move || chart.read().view_box() role="toolbar" aria-label="Replicas">
                <g aria-hidden="true">{reactive(move || chart.get().drawing(markers))}</g>
                <Keyed each=move || stage.names() key=Clone::clone children=marker />
                <Keyed each=move || marker_layout.get().overflow_badges key=Clone::clone children=move |(position, names)| plot.overflow_badge(position, names) />
            </svg>
        </div>
    }
    .into_any()
}

fn replicas_in_state(markers: &[Marker], state: &str) -> Vec<String> {
    markers.iter().filter(|marker| marker.path.last() == Some(&state)).map(|marker| marker.replica.clone()).collect()
}

/// The icon and the word of a fault that has struck the replica.
fn fault_icon_and_label(stage: StageContext, name: &str) -> Option<(&'static str, &'static str)> {
    let frame = stage.frame.read();
    let (icon, word) = status_label(frame.replica(name)?, &frame, stage.workload());
    let has_faulty_wire = frame.faults.iter().filter_map(film::link_of).any(|(from, _)| from == name);
    icon.zip(Some(word)).or(has_faulty_wire.then_some(("cut", "Faulty wire")))
}

/// If not all markers fit, the selected replica keeps its marker first, and then those with a fault.
fn marker_layout(stage: StageContext, chart: &Chart, grid: MarkerGrid, markers: &[Marker]) -> MarkerLayout {
    let mut marker_layout = MarkerLayout::default();
    for state in &chart.states {
        let mut names = replicas_in_state(markers, state.name);
        let positions = grid.positions(state, names.len());
        if let Some(last) = positions.last().filter(|_| positions.len() < names.len()) {
            let mut ranked = names.clone();
            ranked.sort_by_key(|name| Reverse((stage.is_selected(name), fault_icon_and_label(stage, name).is_some())));
            let overflow_names = ranked.split_off(positions.len() - 1);
            names.retain(|name| ranked.contains(name));
            marker_layout.positions.extend(overflow_names.iter().map(|name| (name.clone(), (*last, false))));
            marker_layout.overflow_badges.push((*last, overflow_names));
        }
        marker_layout
            .positions
            .extend(names.into_iter().zip(positions).map(|(name, position)| (name, (position, true))));
    }
    marker_layout
}

impl Plot {
    fn marker(self, name: &str) -> Option<Marker> {
        self.markers.read().iter().find(|marker| marker.replica == name).cloned()
    }

    fn title(self, name: &str) -> String {
        fault_icon_and_label(self.stage, name)
            .map_or_else(|| name.to_owned(), |(_, word)| format!("{name} ({})", word.to_lowercase()))
    }

    fn screen_reader_list(self, machine: &MachineDefinition) -> AnyView {
        let item = |state: &&str| {
            let names: Vec<String> =
                replicas_in_state(&self.markers.read(), state).iter().map(|name| self.title(name)).collect();
            let names = if names.is_empty() { "nobody".to_owned() } else { names.join(", ") };
            view! { <li>{format!("{state}: {names}")}</li> }.into_any()
        };
        machine.main_path.iter().chain(&machine.exits).map(item).collect_view().into_any()
    }

    /// The markers share one stop of the Tab key, and the arrow keys move among them.
    fn button(self, name: String, content: AnyView) -> AnyView {
        let stage = self.stage;
        let replica = stage.replica(name.clone());
        let name = StoredValue::new(name);
        let marker = memo(move || self.marker(&name.read_value()).unwrap_or_default());
        let class = move || {
            let is_in_overflow = self
                .marker_layout
                .read()
                .positions
                .get(&*name.read_value())
                .is_some_and(|(_, has_own_marker)| !has_own_marker);
            let replica = replica.read();
            classes(
                "fleet-marker",
                [
                    ("paused", replica.is_paused()),
                    ("crashed", !replica.is_alive()),
                    ("wrong", marker.read().is_overlapping),
                    ("counted", is_in_overflow),
                ],
            )
        };
        let state = move || marker.read().path.last().copied().unwrap_or_default();
        let is_tab_stop =
            move || stage.selection().or_else(|| stage.names().into_iter().next()) == Some(name.get_value());
        view! {
            <g
                class=class
                role="button"
                data-replica=name.get_value()
                data-state=state
                aria-label=move || format!("{}: {}", self.title(&name.read_value()), state())
                aria-pressed=move || stage.is_selected(&name.read_value()).to_string()
                tabindex=move || if is_tab_stop() { "0" } else { "-1" }
                on:click=move |_| stage.selected.set(Some(name.get_value()))
                on:keydown=move |event| on_key(stage, &name.get_value(), &event)
            >
                {content}
            </g>
        }
        .into_any()
    }

    fn badge(self, name: String) -> AnyView {
        let draw = move |(text, width, fault): (String, i32, Option<(&'static str, &'static str)>)| {
            let sign = fault.map(|(icon, _)| {
                view! { <circle cx=width / 2 - 2 cy="-10" r="7" /><use class="fleet-sign" href=format!("#i-{icon}") x=width / 2 - 7 y="-15" width="10" height="10" /> }
            });
            (marker_rect("fleet-ring", width, 3), marker_rect("", width, 0), view! { <text y="5">{text}</text> }, sign)
                .into_any()
        };
        let key =
            move || (self.stage.short_name(&name), self.marker_width.get(), fault_icon_and_label(self.stage, &name));
        rebuilt(key, draw)
    }

    /// Each click selects the next of the replicas.
    fn overflow_badge(self, (x, y): Point, names: Vec<String>) -> AnyView {
        let count = format!("+{}", names.len());
        let select = move |_| {
            let selected = self.stage.selection();
            self.stage
                .selected
                .set(names.iter().filter(|name| Some(*name) > selected.as_ref()).min().or(names.first()).cloned());
        };
        view! {
            <g class="fleet-crowd" transform=format!("translate({x} {y})") aria-hidden="true" on:click=select>
                {marker_rect("", self.marker_width.get_untracked(), 1)}<text y="4">{count}</text>
            </g>
        }
        .into_any()
    }
}

fn marker_rect(class: &'static str, width: i32, margin: i32) -> AnyView {
    let width = width + 2 * margin;
    let height = MARKER_HEIGHT + 2 * margin;
    view! { <rect class=class x=-width / 2 y=-height / 2 width=width height=height rx=6 + margin /> }.into_any()
}

fn on_key(stage: StageContext, name: &str, event: &KeyboardEvent) {
    let names = stage.names();
    let Some(current_index) = names.iter().position(|other| other == name) else { return };
    let next_index = match event.key().as_str() {
        _ if event.alt_key() || event.ctrl_key() || event.meta_key() => return,
        "Enter" | " " => current_index,
        "ArrowRight" | "ArrowDown" => (current_index + 1) % names.len(),
        "ArrowLeft" | "ArrowUp" => (current_index + names.len() - 1) % names.len(),
        "Home" => 0,
        "End" => names.len() - 1,
        _ => return,
    };
    event.prevent_default();
    stage.selected.set(Some(names[next_index].clone()));
    client::focus(&format!(".fleet-marker[data-replica={:?}]", names[next_index]));
}
