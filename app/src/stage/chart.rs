//! A large state machine with labelled arrows, along which markers travel. Its standard layout is narrow enough for
//! a phone. `fleet` has another, with room for many markers.

mod marker;

use leptos::prelude::*;

pub(crate) use self::marker::Marker;
pub(super) use self::marker::travelling;
use super::marks::classes;
use crate::ui::keyed::Keyed;
use crate::ui::memo;

pub(crate) type Point = (i32, i32);

const WIDTH: i32 = 360;
const HALF_HEIGHT: i32 = 14;
const LINE_HEIGHT: i32 = 19;
/// How far apart the markers on one state stand.
const MARKER_GAP: i32 = 20;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Chart {
    pub(super) states: Vec<State>,
    pub(super) arrows: Vec<Arrow>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct State {
    pub name: &'static str,
    /// The top left corner.
    pub corner: Point,
    pub size: Point,
    pub name_at: Label,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Arrow {
    pub from: &'static str,
    pub to: &'static str,
    pub points: Vec<Point>,
    pub label: &'static str,
    pub label_at: Label,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Label {
    Centred(Point),
    From(Point),
}

impl Label {
    fn view(self, text: &'static str) -> AnyView {
        let (anchor, (x, y)) = match self {
            Label::Centred(at) => ("middle", at),
            Label::From(at) => ("start", at),
        };
        let row = |(line, row): (&'static str, i32)| view! { <text x=x y=y + row * LINE_HEIGHT text-anchor=anchor>{line}</text> };
        text.lines().zip(0..).map(row).collect_view().into_any()
    }
}

/// The centre of a state in a chart of two columns.
pub(crate) const fn cell(column: i32, row: i32) -> Point {
    (56 + 254 * column, 46 + 64 * row)
}

impl Chart {
    pub(crate) fn new(state_width: i32, states: impl IntoIterator<Item = (&'static str, Point)>) -> Chart {
        let state = |(name, (x, y))| State {
            name,
            corner: (x - state_width / 2, y - HALF_HEIGHT),
            size: (state_width, 2 * HALF_HEIGHT),
            name_at: Label::Centred((x, y + 5)),
        };
        Chart { states: states.into_iter().map(state).collect(), arrows: Vec::new() }
    }

    pub(crate) fn of_outline(outline: &film::Outline) -> Chart {
        let chart = Chart::new(96, outline.states.iter().map(|&(name, (column, row), _)| (name, cell(column, row))));
        outline.arrows.iter().fold(chart, |chart, &(from, label, to)| {
            if to == outline.first() { chart.back(from, label, to) } else { chart.arrow(from, label, to) }
        })
    }

    /// Adds an arrow that leads down, sideways, or sideways and then down. A label's second line stands below it.
    pub(crate) fn arrow(mut self, from: &'static str, label: &'static str, to: &'static str) -> Chart {
        let (x, y) = self.centre(from);
        let (to_x, to_y) = self.centre(to);
        let side = self.half_width() * (to_x - x).signum();
        let top = (to_x, to_y - HALF_HEIGHT);
        if x == to_x {
            self.arrows.push(Arrow {
                from,
                to,
                points: vec![(x, y + HALF_HEIGHT), top],
                label,
                label_at: Label::From((x + 9, y + 36)),
            });
            return self;
        }
        let points =
            if y == to_y { vec![(x + side, y), (to_x - side, y)] } else { vec![(x + side, y), (to_x, y), top] };
        self.bent(from, label, to, &points, ((x + to_x) / 2, y - 5))
    }

    /// Adds an arrow that leads back over the top.
    fn back(self, from: &'static str, label: &'static str, to: &'static str) -> Chart {
        let (x, y) = self.centre(from);
        let (to_x, to_y) = self.centre(to);
        let level = to_y - 29;
        let points = [(x + 24, y - HALF_HEIGHT), (x + 24, level), (to_x, level), (to_x, to_y - HALF_HEIGHT)];
        self.bent(from, label, to, &points, ((x + to_x) / 2, level - 5))
    }

    /// Adds an arrow through these points.
    pub(crate) fn bent(
        mut self,
        from: &'static str,
        label: &'static str,
        to: &'static str,
        points: &[Point],
        label_at: Point,
    ) -> Chart {
        self.arrows.push(Arrow { from, to, points: points.to_vec(), label, label_at: Label::Centred(label_at) });
        self
    }

    pub(super) fn state(&self, name: &str) -> Option<&State> {
        self.states.iter().find(|state| state.name == name)
    }

    fn centre(&self, name: &str) -> Point {
        self.state(name).map_or((0, 0), |State { corner, size, .. }| (corner.0 + size.0 / 2, corner.1 + size.1 / 2))
    }

    fn half_width(&self) -> i32 {
        self.states.first().map_or(0, |state| state.size.0 / 2)
    }

    fn between(&self, states: &[&str]) -> Option<&Arrow> {
        self.arrows.iter().find(|arrow| states == [arrow.from, arrow.to])
    }

    /// Where the marker with this index rests on a state.
    fn seat(&self, state: &str, index: usize) -> Point {
        let (x, y) = self.centre(state);
        let seats = 2 * self.half_width() / MARKER_GAP + 1;
        let index = index as i32;
        (
            x - self.half_width() + 6 + MARKER_GAP * (index % seats),
            y + (HALF_HEIGHT + 2) * if index < seats { -1 } else { 1 },
        )
    }

    fn in_words(&self, title: &str, markers: &[Marker]) -> String {
        let now =
            markers.iter().filter_map(|marker| Some(format!(" {} now: {}.", marker.replica, marker.path.last()?)));
        let arrows = self
            .arrows
            .iter()
            .map(|arrow| format!(" {} to {}: {}.", arrow.from, arrow.to, arrow.label.replace('\n', " ")));
        [format!("{title}.")].into_iter().chain(now).chain(arrows).collect()
    }

    /// The arrows and the states, lit as far as the markers have come.
    pub(super) fn drawing(&self, markers: Memo<Vec<Marker>>) -> AnyView {
        let arrows = self.arrows.iter().map(|one| arrow(one.clone(), markers));
        arrows.chain(self.states.iter().map(|one| state(*one, markers))).collect_view().into_any()
    }

    pub(crate) fn view(self, title: String, markers: Memo<Vec<Marker>>) -> AnyView {
        let height = self.states.iter().map(|state| state.corner.1 + state.size.1 + 12).max().unwrap_or_default();
        let drawing = self.drawing(markers);
        let chart = memo(move || self.clone());
        let label = move || chart.read().in_words(&title, &markers.read());
        let badge = move |index: usize| {
            let placed = memo(move || {
                let marker = markers.read().get(index)?.clone();
                let seat = chart.read().seat(marker.path.last()?, index);
                Some((marker, seat))
            });
            let letter = |name: &str| {
                view! { <rect x="-9" y="-9" width="18" height="18" rx="5" /><text y="5">{name.to_owned()}</text> }
                    .into_any()
            };
            travelling(chart, placed, Callback::new(move |name: String| letter(&name)))
        };
        view! {
            <svg class="chart" viewBox=format!("0 0 {WIDTH} {height}") role="img" aria-label=label>
                {drawing}
                <Keyed each=move || 0..markers.read().len() key=|index| *index children=badge />
            </svg>
        }
        .into_any()
    }
}

fn line(points: impl IntoIterator<Item = Point>) -> String {
    format!("M{}", points.into_iter().map(|(x, y)| format!("{x} {y}")).collect::<Vec<_>>().join("L"))
}

fn arrow(Arrow { from, to, points, label, label_at }: Arrow, markers: Memo<Vec<Marker>>) -> AnyView {
    let [.., before, (x, y)] = points[..] else { return ().into_any() };
    let dx = (x - before.0).signum();
    let dy = (y - before.1).signum();
    let head = line([(x - 6 * dx - 4 * dy, y - 6 * dy - 4 * dx), (x, y), (x - 6 * dx + 4 * dy, y - 6 * dy + 4 * dx)]);
    let is_taken = move || markers.read().iter().any(|marker| marker.path.windows(2).any(|two| two == [from, to]));
    view! { <g class=move || classes("st-edge", [("taken", is_taken())])><path d=line(points) + &head />{label_at.view(label)}</g> }.into_any()
}

fn state(State { name, corner: (x, y), size: (width, height), name_at }: State, markers: Memo<Vec<Marker>>) -> AnyView {
    let class = move || {
        let markers = markers.read();
        let is_now = markers.iter().any(|marker| marker.path.last() == Some(&name));
        let is_wrong = markers.iter().any(|marker| marker.is_overlapping && marker.path.last() == Some(&name));
        classes(
            "st-state c-none",
            [
                ("now", is_now),
                ("wrong", is_wrong),
                ("visited", markers.iter().any(|marker| marker.path.contains(&name))),
            ],
        )
    };
    view! {
        <g class=class>
            <rect x=x y=y width=width height=height rx=HALF_HEIGHT />
            {name_at.view(name)}
        </g>
    }
    .into_any()
}
