//! A large state machine with labelled arrows, along which markers travel. It is narrow enough for a phone.

use leptos::prelude::*;
use leptos::svg;

use super::marks::{classes, colour};
use crate::ui::keyed::Keyed;
use crate::ui::{memo, reactive};

pub(crate) type Point = (i32, i32);

const WIDTH: i32 = 360;
const HALF_HEIGHT: i32 = 14;
const LINE_HEIGHT: i32 = 19;
/// How far apart the markers on one state stand.
const MARKER_GAP: i32 = 20;

#[derive(Clone)]
pub(crate) struct Chart {
    half_width: i32,
    states: Vec<(&'static str, Point)>,
    arrows: Vec<Arrow>,
}

#[derive(Clone)]
struct Arrow {
    from: &'static str,
    to: &'static str,
    points: Vec<Point>,
    label: &'static str,
    label_at: Label,
}

#[derive(Clone, Copy)]
enum Label {
    Centred(Point),
    From(Point),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Marker {
    /// Empty for a marker that belongs to no replica.
    pub replica: String,
    /// The states so far. While it is empty, the marker is not drawn.
    pub path: Vec<&'static str>,
}

/// The centre of a state in a chart of two columns.
pub(crate) const fn cell(column: i32, row: i32) -> Point {
    (56 + 254 * column, 46 + 64 * row)
}

impl Chart {
    pub(crate) fn new(state_width: i32, states: impl IntoIterator<Item = (&'static str, Point)>) -> Chart {
        Chart { half_width: state_width / 2, states: states.into_iter().collect(), arrows: Vec::new() }
    }

    /// Adds an arrow that leads down, sideways, or sideways and then down. A label's second line stands below it.
    pub(crate) fn arrow(mut self, from: &'static str, label: &'static str, to: &'static str) -> Chart {
        let (x, y) = self.centre(from);
        let (to_x, to_y) = self.centre(to);
        let side = self.half_width * (to_x - x).signum();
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
    pub(crate) fn back(self, from: &'static str, label: &'static str, to: &'static str) -> Chart {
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

    fn centre(&self, state: &str) -> Point {
        self.states.iter().find(|(name, _)| *name == state).map_or((0, 0), |(_, centre)| *centre)
    }

    fn between(&self, states: &[&str]) -> Option<&Arrow> {
        self.arrows.iter().find(|arrow| states == [arrow.from, arrow.to])
    }

    /// Where the marker with this index rests on a state.
    fn seat(&self, state: &str, index: usize) -> Point {
        let (x, y) = self.centre(state);
        let seats = 2 * self.half_width / MARKER_GAP + 1;
        let index = index as i32;
        (
            x - self.half_width + 6 + MARKER_GAP * (index % seats),
            y + (HALF_HEIGHT + 2) * if index < seats { -1 } else { 1 },
        )
    }

    /// The way of a marker through these states, measured from where it ends.
    fn route(&self, states: &[&str], index: usize) -> Option<String> {
        let [first, .., last] = states else { return None };
        let end = self.seat(last, index);
        let arrows = states.windows(2).filter_map(|two| self.between(two)).flat_map(|arrow| arrow.points.clone());
        let points = [self.seat(first, index)].into_iter().chain(arrows).chain([end]);
        Some(line(points.map(|(x, y)| (x - end.0, y - end.1))))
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

    pub(crate) fn view(self, title: String, markers: Memo<Vec<Marker>>) -> AnyView {
        let height = self.states.iter().map(|(_, (_, y))| y + HALF_HEIGHT + 12).max().unwrap_or_default();
        let arrows = self.arrows.iter().map(|one| arrow(one.clone(), markers)).collect_view();
        let states =
            self.states.iter().map(|&(name, centre)| state(name, centre, self.half_width, markers)).collect_view();
        let chart = StoredValue::new(self);
        let label = move || chart.read_value().in_words(&title, &markers.read());
        view! {
            <svg class="chart" viewBox=format!("0 0 {WIDTH} {height}") role="img" aria-label=label>
                {arrows}
                {states}
                <Keyed each=move || 0..markers.read().len() key=|index| *index children=move |index| marker(chart, markers, index) />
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
    let (anchor, (label_x, label_y)) = match label_at {
        Label::Centred(at) => ("middle", at),
        Label::From(at) => ("start", at),
    };
    let words = label
        .lines()
        .zip(0..)
        .map(|(text, row)| view! { <text x=label_x y=label_y + row * LINE_HEIGHT text-anchor=anchor>{text}</text> });
    let is_taken = move || markers.read().iter().any(|marker| marker.path.windows(2).any(|two| two == [from, to]));
    view! { <g class=move || classes("st-edge", [("taken", is_taken())])><path d=line(points) + &head />{words.collect_view()}</g> }.into_any()
}

fn state(name: &'static str, (x, y): Point, half_width: i32, markers: Memo<Vec<Marker>>) -> AnyView {
    let class = move || {
        let markers = markers.read();
        let is_now = markers.iter().any(|marker| marker.path.last() == Some(&name));
        classes(
            "st-state c-none",
            [("now", is_now), ("visited", markers.iter().any(|marker| marker.path.contains(&name)))],
        )
    };
    view! {
        <g class=class>
            <rect x=x - half_width y=y - HALF_HEIGHT width=2 * half_width height=2 * HALF_HEIGHT rx=HALF_HEIGHT />
            <text x=x y=y + 5>{name}</text>
        </g>
    }
    .into_any()
}

/// A marker travels if its path has grown, and jumps otherwise.
fn marker(chart: StoredValue<Chart>, markers: Memo<Vec<Marker>>, index: usize) -> AnyView {
    let replica = memo(move || markers.read().get(index).map(|marker| marker.replica.clone()).unwrap_or_default());
    let path = memo(move || markers.read().get(index).map(|marker| marker.path.clone()).unwrap_or_default());
    let trip = Memo::new(move |before: Option<&(Vec<&'static str>, Option<String>)>| {
        let path = path.get();
        let known = before.filter(|(known, _)| path.starts_with(known)).map_or(path.len(), |(known, _)| known.len());
        let route = chart.read_value().route(&path[known.saturating_sub(1)..], index);
        (path, route)
    });
    let draw = move |(path, route): (Vec<&'static str>, Option<String>)| {
        path.last().map(|state| badge(replica, chart.read_value().seat(state, index), route))
    };
    view! { <Keyed each=move || [trip.get()] key=Clone::clone children=draw /> }.into_any()
}

fn badge(replica: Memo<String>, (x, y): Point, route: Option<String>) -> AnyView {
    let badge = NodeRef::<svg::G>::new();
    // The content security policy forbids a style attribute in the HTML.
    Effect::new(move |_| {
        if let Some((badge, route)) = badge.get().zip(route.as_ref()) {
            _ = badge.style().set_property("offset-path", &format!("path('{route}')"));
        }
    });
    let class = move || {
        format!("st-owner {}", if replica.read().is_empty() { "c-none".to_owned() } else { colour(&replica.read()) })
    };
    view! {
        <g transform=format!("translate({x} {y})")>
            <g class=class node_ref=badge>
                <rect x="-9" y="-9" width="18" height="18" rx="5" />
                <text y="5">{reactive(move || replica.get())}</text>
            </g>
        </g>
    }
    .into_any()
}
