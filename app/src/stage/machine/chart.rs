//! A machine whose states and arrows have their places, and its drawing. The current state is filled, visited states are
//! solid, and the others are dotted.

use leptos::prelude::*;

use super::layout::{self, TALL_HEIGHT};
use super::marker::moving_marker;
use super::{MachineDefinition, Marker};
use crate::stage::badges::{classes, colour};
use crate::stage::layout::StageContext;
use crate::ui::{client, memo, reactive, rebuilt};

pub(super) type Point = (i32, i32);

pub(super) const TEXT_LINE_HEIGHT: i32 = 15;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Chart {
    /// It exceeds the room only if the machine would not fit with one line of markers in each state.
    pub size: Point,
    pub states: Vec<ChartState>,
    pub arrows: Vec<ChartArrow>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct ChartState {
    pub name: &'static str,
    /// The top left corner.
    pub corner: Point,
    pub size: Point,
    pub label: ChartLabel,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct ChartArrow {
    pub from: &'static str,
    pub to: &'static str,
    pub points: Vec<Point>,
    pub label: ChartLabel,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ChartLabel {
    pub lines: Vec<String>,
    /// The value of SVG's `text-anchor`.
    anchor: &'static str,
    /// The place of the first line.
    pub at: Point,
}

impl ChartLabel {
    pub(super) fn new(text: &str, anchor: &'static str, at: Point, width: i32) -> ChartLabel {
        ChartLabel { lines: wrap_text(text, width), anchor, at }
    }

    fn view(self) -> AnyView {
        let (x, y) = self.at;
        let line = |(row, text): (i32, String)| view! { <text x=x y=y + row * TEXT_LINE_HEIGHT text-anchor=self.anchor>{text}</text> };
        (0..).zip(self.lines).map(line).collect_view().into_any()
    }
}

pub(super) fn width_of(text: &str) -> i32 {
    film::timeline::text_width(text) as i32
}

/// Breaks a text into lines that fit `width`. Widths are estimated for bold letters, and labels are not bold, so a line
/// may be a little longer.
pub(super) fn wrap_text(text: &str, width: i32) -> Vec<String> {
    let width = width + width / 14;
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if width_of(&format!("{line} {word}")) <= width => *line += &format!(" {word}"),
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

impl ChartState {
    pub(super) fn centre(&self) -> Point {
        (self.corner.0 + self.size.0 / 2, self.corner.1 + self.size.1 / 2)
    }

    pub(super) fn bottom_right(&self) -> Point {
        (self.corner.0 + self.size.0, self.corner.1 + self.size.1)
    }
}

impl Chart {
    /// Builds a chart of `states` and the machine's arrows between them. `route` gets an arrow's start state, its
    /// label, its end state, and whether another arrow leads back.
    pub(super) fn with_arrows(
        size: Point,
        states: Vec<ChartState>,
        machine: &MachineDefinition,
        route: impl Fn(&ChartState, &str, &ChartState, bool) -> (Vec<Point>, ChartLabel),
    ) -> Chart {
        let mut chart = Chart { size, states, arrows: Vec::new() };
        for &(from, text, to) in &machine.arrows {
            let Some((start, end)) = chart.state(from).zip(chart.state(to)) else { continue };
            let is_two_way = machine.arrows.iter().any(|back| (back.2, back.0) == (from, to));
            let (points, label) = route(start, text, end, is_two_way);
            chart.arrows.push(ChartArrow { from, to, points, label });
        }
        chart
    }

    pub(super) fn state(&self, name: &str) -> Option<&ChartState> {
        self.states.iter().find(|state| state.name == name)
    }

    pub(super) fn view_box(&self) -> String {
        format!("0 0 {} {}", self.size.0, self.size.1)
    }

    /// The arrows and the states, lit as far as the markers have come.
    pub(super) fn drawing(self, markers: Memo<Vec<Marker>>) -> AnyView {
        let arrows = self.arrows.into_iter().map(|chart_arrow| draw_arrow(chart_arrow, markers));
        arrows
            .chain(self.states.into_iter().map(|chart_state| draw_state(chart_state, markers)))
            .collect_view()
            .into_any()
    }
}

/// The machine on a card, in the colour of its marker's replica.
pub(in crate::stage) fn small(
    stage: StageContext,
    title: &'static str,
    machine: Memo<MachineDefinition>,
    marker: Memo<Marker>,
) -> AnyView {
    let (element, available_size) = client::measured((340, 24));
    let chart = memo(move || {
        layout::small(&machine.read(), layout::zoomed(available_size.get(), (360, 80)), &marker.read().path)
    });
    let markers = memo(move || vec![marker.get()]);
    let placed = memo(move || {
        let (x, y) = chart.read().state(marker.read().path.last()?)?.corner;
        (available_size.get().1 >= TALL_HEIGHT && !marker.read().replica.is_empty())
            .then(|| (marker.get(), (x + 4, y - 4)))
    });
    let draw_marker = move |name: String| rebuilt(move || stage.short_name(&name), small_badge);
    let label = move || format!("{title}: {}", marker.read().path.last().unwrap_or(&"none yet"));
    view! {
        <div class=move || format!("st-machine {}", colour(&marker.read().replica)) node_ref=element>
            <svg class="chart" viewBox=move || chart.read().view_box() role="img" aria-label=label>
                {reactive(move || chart.get().drawing(markers))}
                {moving_marker(chart, placed, Callback::new(draw_marker))}
            </svg>
        </div>
    }
    .into_any()
}

pub(super) fn badge_width(text: &str) -> i32 {
    9 + 7 * text.chars().count() as i32
}

/// Draws a badge whose first letter is at the origin.
pub(super) fn small_badge(text: String) -> AnyView {
    let width = badge_width(&text);
    view! { <rect x="-8" y="-8" width=width height="16" rx="4" /><text x=width / 2 - 8 y="4">{text}</text> }.into_any()
}

pub(super) fn svg_path(points: impl IntoIterator<Item = Point>) -> String {
    format!("M{}", points.into_iter().map(|(x, y)| format!("{x} {y}")).collect::<Vec<_>>().join("L"))
}

fn draw_arrow(ChartArrow { from, to, points, label }: ChartArrow, markers: Memo<Vec<Marker>>) -> AnyView {
    let [.., before, (x, y)] = points[..] else { return ().into_any() };
    let dx = (x - before.0).signum();
    let dy = (y - before.1).signum();
    let head =
        svg_path([(x - 4 * dx - 3 * dy, y - 4 * dy - 3 * dx), (x, y), (x - 4 * dx + 3 * dy, y - 4 * dy + 3 * dx)]);
    let is_taken = move || markers.read().iter().any(|marker| marker.has_taken(from, to));
    view! { <g class=move || classes("st-edge", [("taken", is_taken())])><path d=svg_path(points) + &head />{label.view()}</g> }.into_any()
}

fn draw_state(
    ChartState { name, corner: (x, y), size: (width, height), label }: ChartState,
    markers: Memo<Vec<Marker>>,
) -> AnyView {
    let class = move || {
        let markers = markers.read();
        let markers_here = || markers.iter().filter(|marker| marker.path.last() == Some(&name));
        let is_visited = markers.iter().any(|marker| marker.path.contains(&name));
        let is_wrong = markers_here().any(|marker| marker.is_overlapping);
        classes("st-state", [("now", markers_here().next().is_some()), ("wrong", is_wrong), ("visited", is_visited)])
    };
    view! { <g class=class><rect x=x y=y width=width height=height rx="11" />{label.view()}</g> }.into_any()
}
