//! Computes the boxes and arrows of a state machine's picture. All sizes are in pixels.

use std::fmt::Write;

use super::TransitionRow;
use super::graph::Graph;
use super::layout::{Layout, Orientation};

/// The approximate width of a letter, and the margin around a name, in pixels.
const LETTER_WIDTH: f64 = 6.2;
const PADDING: f64 = 14.0;
/// The height of a state's box. It fits the state's name and one row of replica badges.
const BOX_HEIGHT: f64 = 36.0;
/// The minimum width of a box.
const MIN_WIDTH: f64 = 46.0;
const CORNER_RADIUS: f64 = 5.0;

pub(crate) struct MachineDrawing {
    pub width: f64,
    pub height: f64,
    pub arrows: Vec<DrawnArrow>,
    pub states: Vec<StateBox>,
}

pub(crate) struct DrawnArrow {
    pub transition: TransitionRow,
    /// The SVG path of the line.
    pub line: String,
    /// The SVG path of the arrow head.
    pub head: String,
}

pub(crate) struct StateBox {
    pub name: &'static str,
    /// A unique key for the box. `name` is not unique, because the initial state is drawn again as the end state.
    pub key: &'static str,
    /// The top left corner.
    pub corner: (f64, f64),
    pub size: (f64, f64),
}

impl MachineDrawing {
    pub(crate) fn new(transitions: &'static [TransitionRow], orientation: Orientation) -> MachineDrawing {
        let graph = Graph::new(transitions);
        let width_of = |state: usize| {
            (domain::strategy::label_in_words(graph.states[state]).chars().count() as f64 * LETTER_WIDTH + PADDING)
                .max(MIN_WIDTH)
        };
        let widest = (0..graph.states.len()).map(width_of).fold(MIN_WIDTH, f64::max);
        let layout = match orientation {
            Orientation::Across => Layout::new(&graph, width_of, BOX_HEIGHT),
            Orientation::Down => Layout::new(&graph, |_| BOX_HEIGHT, widest),
        };
        let to_xy = |(along, across): (f64, f64)| match orientation {
            Orientation::Across => (along, across),
            Orientation::Down => (across, along),
        };
        let arrows = graph.edges.iter().zip(&layout.routes).map(|(edge, corners)| {
            let corners: Vec<_> = corners.iter().copied().map(to_xy).collect();
            let transition = (graph.states[edge.from], edge.on, graph.states[edge.to]);
            DrawnArrow { transition, line: rounded_path(&corners), head: arrow_head(&corners) }
        });
        let states = layout.boxes.iter().enumerate().map(|(state, placed)| StateBox {
            name: graph.states[state],
            key: graph.key(state),
            corner: to_xy((placed.along, placed.across)),
            size: to_xy((placed.length, placed.breadth)),
        });
        let (width, height) = to_xy(layout.size);
        MachineDrawing {
            width: width.round(),
            height: height.round(),
            arrows: arrows.collect(),
            states: states.collect(),
        }
    }
}

/// The SVG path of a transition, with rounded corners.
fn rounded_path(corners: &[(f64, f64)]) -> String {
    let mut svg_path = String::new();
    for (i, (x, y)) in corners.iter().enumerate() {
        match (i.checked_sub(1).and_then(|before| corners.get(before)), corners.get(i + 1)) {
            (None, _) => _ = write!(svg_path, "M{x:.1} {y:.1}"),
            (_, None) => _ = write!(svg_path, "L{x:.1} {y:.1}"),
            (Some(before), Some(after)) => {
                let here = (*x, *y);
                let (curve_start, curve_end) = (corner_end(here, *before), corner_end(here, *after));
                _ = write!(
                    svg_path,
                    "L{:.1} {:.1}Q{x:.1} {y:.1} {:.1} {:.1}",
                    curve_start.0, curve_start.1, curve_end.0, curve_end.1
                );
            }
        }
    }
    svg_path
}

/// Returns the point on the line from `here` to `there` where the rounded corner at `here` ends. The point is one
/// corner radius from `here`, but at most halfway to `there`.
fn corner_end(here: (f64, f64), there: (f64, f64)) -> (f64, f64) {
    let (dx, dy) = (there.0 - here.0, there.1 - here.1);
    let length = dx.abs().max(dy.abs());
    let fraction = if length > 0.0 { CORNER_RADIUS.min(length / 2.0) / length } else { 0.0 };
    (here.0 + dx * fraction, here.1 + dy * fraction)
}

/// The arrow head at the end of a transition.
fn arrow_head(corners: &[(f64, f64)]) -> String {
    let [.., before, (x, y)] = corners else { return String::new() };
    let (dx, dy) = ((x - before.0).signum() * f64::from((x - before.0).abs() > 0.05), (y - before.1).signum());
    let dy = if dx == 0.0 { dy } else { 0.0 };
    let (base_x, base_y) = (x - dx * 5.5, y - dy * 5.5);
    format!(
        "M{x:.1} {y:.1}L{:.1} {:.1}L{:.1} {:.1}z",
        base_x - dy * 3.0,
        base_y - dx * 3.0,
        base_x + dy * 3.0,
        base_y + dx * 3.0
    )
}
