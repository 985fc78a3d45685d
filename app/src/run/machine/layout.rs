//! Lays out a state diagram in two rows. The first row (the spine) holds the states of a successful attempt, in order.
//! The second row holds the other states. Coordinates are *along* the spine and *across* it.
//!
//! The picture is turned only when it is drawn, so the same rules work from left to right on wide screens and from top
//! to bottom on phones:
//!
//! - A transition to the next state of the spine is a straight line.
//! - Other transitions between states of the spine run on lanes outside of it. Transitions to the same state share a
//!   lane, and shorter lanes are nearer.
//! - Transitions from and to states beside the spine run on lanes between the two rows.
//! - Each line has its own port at a box, so that lines do not overlap.

use super::graph::{Graph, GridPosition};

/// Distance between two parallel routing lanes for transition lines.
const LANE_SPACING: f64 = 9.0;
/// Distance between a state's box and the nearest routing lane.
const LANE_MARGIN: f64 = 12.0;
/// Distance between two columns.
const COLUMN_GAP: f64 = 20.0;
/// The minimum gap between the ends of two routing lanes that lie on the same line.
const LANE_END_GAP: f64 = 10.0;
/// Space at the edges of the picture.
const MARGIN: f64 = 3.0;
/// Half the distance between the two lines that connect boxes in the same column.
const PAIR_OFFSET: f64 = 4.0;

/// The direction in which the diagram's main path (the spine) runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Orientation {
    /// The main path runs from left to right.
    Across,
    /// The main path runs from top to bottom.
    Down,
}

/// The position and size of a state's box.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct PlacedBox {
    pub along: f64,
    pub across: f64,
    pub length: f64,
    pub breadth: f64,
}

impl PlacedBox {
    fn middle(self) -> f64 {
        self.along + self.length / 2.0
    }
}

/// The positions of all boxes and lines.
#[derive(Clone, Debug)]
pub(super) struct Layout {
    pub boxes: Vec<PlacedBox>,
    /// The corner points of each transition's line, as coordinates along and across the diagram's main path.
    pub routes: Vec<Vec<(f64, f64)>>,
    /// The diagram's size, parallel and perpendicular to its main path.
    pub size: (f64, f64),
}

/// How a transition's line is routed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Routing {
    /// The line goes straight to the next state on the main path.
    Straight,
    /// The line directly connects two states in the same column.
    Facing,
    /// The line connects two states of the main path, but detours along the outer side of that path.
    Outer,
    /// The line runs in the gap between the main path's row and the row of the other states.
    Inner,
}

fn routing(from: GridPosition, to: GridPosition) -> Routing {
    match (from.is_on_spine && to.is_on_spine, from.column, to.column) {
        (true, from, to) if to == from + 1 => Routing::Straight,
        (true, ..) => Routing::Outer,
        (false, a, b) if a == b => Routing::Facing,
        _ => Routing::Inner,
    }
}

/// A routing track that is shared by transitions with the same target state.
struct RoutingLane {
    routing: Routing,
    target_state: usize,
    /// Where the lane begins and ends, along the spine.
    start: f64,
    end: f64,
    /// 0 for the lane that is nearest to the spine's boxes.
    level: usize,
}

/// The point where a transition's line attaches to a state's box.
struct BoxPort {
    state: usize,
    /// Whether the port is on the box's outer edge, which faces away from the second row of states.
    is_outer: bool,
    lane: usize,
    /// Whether the line ends at this port. Otherwise it begins here.
    is_entry: bool,
    /// The sort key for ports on the same edge of a box. Negative if the line leads back toward the start state.
    sort_key: f64,
}

impl Layout {
    /// Computes the layout of a graph. `length` gives each box's size parallel to the main path. `breadth` is the size
    /// perpendicular to the main path, and is the same for all boxes.
    pub fn new(graph: &Graph, length: impl Fn(usize) -> f64, breadth: f64) -> Layout {
        let boxes = place_boxes(graph, length, breadth);
        let routings: Vec<Routing> = graph
            .edges
            .iter()
            .map(|edge| routing(graph.grid_positions[edge.from], graph.grid_positions[edge.to]))
            .collect();
        let lanes = build_lanes(graph, &boxes, &routings);
        let lanes_breadth = |routing: Routing| {
            let levels =
                lanes.iter().filter(|lane| lane.routing == routing).map(|lane| lane.level + 1).max().unwrap_or(0);
            if levels == 0 { 0.0 } else { LANE_MARGIN + (levels - 1) as f64 * LANE_SPACING }
        };
        let spine_across = MARGIN + lanes_breadth(Routing::Outer);
        let has_second_row = graph.grid_positions.iter().any(|grid_position| !grid_position.is_on_spine);
        let second_row_across = spine_across + breadth + lanes_breadth(Routing::Inner) + LANE_MARGIN;
        let place = |(state, state_box): (usize, &PlacedBox)| PlacedBox {
            across: if graph.grid_positions[state].is_on_spine { spine_across } else { second_row_across },
            ..*state_box
        };
        let boxes: Vec<PlacedBox> = boxes.iter().enumerate().map(place).collect();
        let ports = place_ports(graph, &boxes, &routings, &lanes);
        let lane_across = |lane: &RoutingLane| match lane.routing {
            Routing::Outer => spine_across - LANE_MARGIN - lane.level as f64 * LANE_SPACING,
            _ => spine_across + breadth + LANE_MARGIN + lane.level as f64 * LANE_SPACING,
        };
        let port = |state: usize, lane: usize, is_entry: bool| {
            let is_wanted =
                |port: &&(BoxPort, f64)| (port.0.state, port.0.lane, port.0.is_entry) == (state, lane, is_entry);
            ports.iter().find(is_wanted).map_or(boxes[state].middle(), |(_, along)| *along)
        };
        // Returns the position, perpendicular to the main path, of the box edge where a transition's line attaches.
        let box_edge_across = |state: usize, routing: Routing| {
            let state_box = boxes[state];
            let is_far_edge = graph.grid_positions[state].is_on_spine && routing != Routing::Outer;
            if is_far_edge { state_box.across + state_box.breadth } else { state_box.across }
        };
        let routes = graph.edges.iter().zip(&routings).map(|(edge, routing)| {
            let (from, to) = (boxes[edge.from], boxes[edge.to]);
            match routing {
                Routing::Straight => {
                    let across = from.across + breadth / 2.0;
                    vec![(from.along + from.length, across), (to.along, across)]
                }
                Routing::Facing => {
                    let along = from.middle()
                        + if graph.grid_positions[edge.from].is_on_spine { -PAIR_OFFSET } else { PAIR_OFFSET };
                    vec![
                        (along, box_edge_across(edge.from, Routing::Inner)),
                        (along, box_edge_across(edge.to, Routing::Inner)),
                    ]
                }
                _ => {
                    let is_lane_of_edge = |lane: &RoutingLane| lane.routing == *routing && lane.target_state == edge.to;
                    let lane_index = lanes.iter().position(is_lane_of_edge).unwrap_or(0);
                    let level = lanes.get(lane_index).map_or(0.0, lane_across);
                    let (start_along, end_along) =
                        (port(edge.from, lane_index, false), port(edge.to, lane_index, true));
                    vec![
                        (start_along, box_edge_across(edge.from, *routing)),
                        (start_along, level),
                        (end_along, level),
                        (end_along, box_edge_across(edge.to, *routing)),
                    ]
                }
            }
        });
        let routes = routes.collect();
        let end = boxes.iter().map(|state_box| state_box.along + state_box.length).fold(0.0, f64::max);
        let total_breadth = if has_second_row { second_row_across + breadth } else { spine_across + breadth };
        Layout { boxes, routes, size: (end + MARGIN, total_breadth + MARGIN) }
    }
}

fn place_boxes(graph: &Graph, length: impl Fn(usize) -> f64, breadth: f64) -> Vec<PlacedBox> {
    let mut widest = vec![0.0_f64; graph.columns()];
    for (state, grid_position) in graph.grid_positions.iter().enumerate() {
        widest[grid_position.column] = widest[grid_position.column].max(length(state));
    }
    let mut starts = Vec::with_capacity(widest.len());
    let mut along = MARGIN;
    for width in &widest {
        starts.push(along);
        along += width + COLUMN_GAP;
    }
    let place = |(state, grid_position): (usize, &GridPosition)| {
        let length = length(state);
        PlacedBox {
            along: starts[grid_position.column] + (widest[grid_position.column] - length) / 2.0,
            across: 0.0,
            length,
            breadth,
        }
    };
    graph.grid_positions.iter().enumerate().map(place).collect()
}

/// Builds the routing lanes for transition lines. Shorter lanes are placed first, each as close to the state boxes as
/// possible without overlapping another lane.
fn build_lanes(graph: &Graph, boxes: &[PlacedBox], routings: &[Routing]) -> Vec<RoutingLane> {
    let mut lanes: Vec<RoutingLane> = Vec::new();
    for (edge, routing) in graph.edges.iter().zip(routings) {
        if !matches!(routing, Routing::Outer | Routing::Inner) {
            continue;
        }
        let (a, b) = (boxes[edge.from].middle(), boxes[edge.to].middle());
        match lanes.iter_mut().find(|lane| lane.routing == *routing && lane.target_state == edge.to) {
            Some(lane) => (lane.start, lane.end) = (lane.start.min(a).min(b), lane.end.max(a).max(b)),
            None => lanes.push(RoutingLane {
                routing: *routing,
                target_state: edge.to,
                start: a.min(b),
                end: a.max(b),
                level: 0,
            }),
        }
    }
    lanes.sort_by(|a, b| (a.end - a.start).total_cmp(&(b.end - b.start)));
    for at in 0..lanes.len() {
        let (before, rest) = lanes.split_at_mut(at);
        let lane = &mut rest[0];
        // A lane is measured between box centres, but its line may attach anywhere on the target box. So extend the
        // other lane by half a box at each end before testing for overlap.
        let overlaps = |other: &&RoutingLane| {
            let reach = LANE_END_GAP + boxes[other.target_state].length / 2.0;
            other.routing == lane.routing && other.start - reach < lane.end && lane.start < other.end + reach
        };
        let used_levels: Vec<usize> = before.iter().filter(overlaps).map(|other| other.level).collect();
        lane.level = (0..=used_levels.len()).find(|level| !used_levels.contains(level)).unwrap_or(used_levels.len());
    }
    lanes
}

/// Places the ports, where lines attach to state boxes. On each box edge, ports of backward lines come before ports of
/// forward lines. Within each group, they are ordered so that their lines do not cross.
fn place_ports(graph: &Graph, boxes: &[PlacedBox], routings: &[Routing], lanes: &[RoutingLane]) -> Vec<(BoxPort, f64)> {
    let mut ports: Vec<BoxPort> = Vec::new();
    for (edge, routing) in graph.edges.iter().zip(routings) {
        let Some(lane) = lanes.iter().position(|lane| lane.routing == *routing && lane.target_state == edge.to) else {
            continue;
        };
        let mut add = |state: usize, other: usize, is_entry: bool| {
            if ports.iter().any(|port| (port.state, port.lane, port.is_entry) == (state, lane, is_entry)) {
                return;
            }
            let level = lanes[lane].level as f64 + 1.0;
            let is_forward = boxes[other].middle() > boxes[state].middle();
            // The farther a lane is from the box, the nearer its port is to the box's centre. This keeps the lines of
            // different lanes from crossing.
            let sort_key = if is_forward { 1.0 / level } else { -1.0 / level };
            let is_outer = *routing == Routing::Outer;
            ports.push(BoxPort { state, is_outer, lane, is_entry, sort_key });
        };
        add(edge.from, edge.to, false);
        add(edge.to, edge.from, true);
    }
    let is_facing = |state: usize| {
        let is_facing_edge = |(edge, routing): (&super::graph::Edge, &Routing)| {
            *routing == Routing::Facing && (edge.from == state || edge.to == state)
        };
        graph.edges.iter().zip(routings).any(is_facing_edge)
    };
    let mut placed = Vec::with_capacity(ports.len());
    for (state, state_box) in boxes.iter().enumerate() {
        for is_outer in [true, false] {
            let is_on_this_edge = |port: &BoxPort| port.state == state && port.is_outer == is_outer;
            let (mut edge_ports, rest): (Vec<BoxPort>, Vec<BoxPort>) = ports.into_iter().partition(is_on_this_edge);
            ports = rest;
            edge_ports.sort_by(|a, b| a.sort_key.total_cmp(&b.sort_key));
            let backward_count = edge_ports.iter().filter(|port| port.sort_key < 0.0).count();
            let centre_gap = if !is_outer && is_facing(state) { PAIR_OFFSET + 3.0 } else { 0.0 };
            let half_length = state_box.length / 2.0 - 3.0;
            let count = edge_ports.len();
            for (nth, port) in edge_ports.into_iter().enumerate() {
                let along = if centre_gap > 0.0 {
                    // Keep the centre of the box edge free for lines between states in the same column.
                    let (nth, count) = if nth < backward_count {
                        (nth, backward_count)
                    } else {
                        (nth - backward_count, count - backward_count)
                    };
                    let offset = (nth as f64 + 0.5) / count as f64 * (half_length - centre_gap);
                    if port.sort_key < 0.0 {
                        state_box.middle() - half_length + offset
                    } else {
                        state_box.middle() + centre_gap + offset
                    }
                } else {
                    state_box.middle() - half_length + (nth as f64 + 0.5) / count as f64 * 2.0 * half_length
                };
                placed.push((port, along));
            }
        }
    }
    placed
}
