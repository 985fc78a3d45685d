//! Checks the layout of every strategy's state diagram.

use domain::strategy::ALL;

use super::draw::MachineDrawing;
use super::graph::Graph;
use super::layout::{Layout, Orientation, PlacedBox};

fn laid_out(graph: &Graph) -> [Layout; 2] {
    [
        Layout::new(graph, |state| graph.states[state].len() as f64 * 6.2 + 14.0, 36.0),
        Layout::new(graph, |_| 36.0, 95.0),
    ]
}

fn inside(point: (f64, f64), one: &PlacedBox) -> bool {
    let (along, across) = (point.0 - one.along, point.1 - one.across);
    along > 0.5 && along < one.length - 0.5 && across > 0.5 && across < one.breadth - 0.5
}

/// Samples points along the polyline that draws a state transition.
fn points(corners: &[(f64, f64)]) -> impl Iterator<Item = (f64, f64)> {
    corners.windows(2).flat_map(|two| {
        let (a, b) = (two[0], two[1]);
        (0..=200).map(move |i| (a.0 + (b.0 - a.0) * f64::from(i) / 200.0, a.1 + (b.1 - a.1) * f64::from(i) / 200.0))
    })
}

#[test]
fn the_spine_shows_a_complete_attempt() {
    for info in ALL {
        let graph = Graph::new(info.transitions);
        let mut spine: Vec<usize> =
            (0..graph.states.len()).filter(|state| graph.grid_positions[*state].is_on_spine).collect();
        spine.sort_by_key(|state| graph.grid_positions[*state].column);
        let names: Vec<&str> = spine.iter().map(|state| graph.states[*state]).collect();
        assert_eq!((names.first(), names.last()), (Some(&"idle"), Some(&"idle")), "{}", info.name);
        let story: Vec<usize> = ["entering", "working", "effecting", "effect sent", "leaving"]
            .iter()
            .map(|state| {
                names.iter().position(|name| name == state).unwrap_or_else(|| panic!("{}: {state}", info.name))
            })
            .collect();
        assert!(story.is_sorted(), "{}: {names:?}", info.name);
        for two in spine.windows(2) {
            assert!(graph.edges.iter().any(|e| (e.from, e.to) == (two[0], two[1])), "{}: {names:?}", info.name);
        }
    }
}

#[test]
fn boxes_do_not_overlap_and_no_transition_crosses_one() {
    for info in ALL {
        let graph = Graph::new(info.transitions);
        for layout in laid_out(&graph) {
            for (i, a) in layout.boxes.iter().enumerate() {
                for b in &layout.boxes[..i] {
                    let apart = a.along + a.length <= b.along
                        || b.along + b.length <= a.along
                        || a.across + a.breadth <= b.across
                        || b.across + b.breadth <= a.across;
                    assert!(apart, "{}: {a:?} {b:?}", info.name);
                }
                assert!(a.along >= 0.0 && a.across >= 0.0, "{}", info.name);
                assert!(a.along + a.length <= layout.size.0 && a.across + a.breadth <= layout.size.1, "{}", info.name);
            }
            for (edge, way) in graph.edges.iter().zip(&layout.routes) {
                let what = format!("{}: {} → {}", info.name, graph.states[edge.from], graph.states[edge.to]);
                for point in points(way) {
                    assert!(!layout.boxes.iter().any(|one| inside(point, one)), "{what} runs through a box");
                    assert!(point.0 >= 0.0 && point.1 >= 0.0 && point.1 <= layout.size.1, "{what} leaves the picture");
                }
            }
        }
    }
}

/// The arrows of two transitions may cross. They may run along the same line only if they lead to the same state.
#[test]
fn transitions_to_different_states_do_not_overlap() {
    for info in ALL {
        let graph = Graph::new(info.transitions);
        for layout in laid_out(&graph) {
            let stretches = |i: usize| layout.routes[i].windows(2).map(|two| (two[0], two[1])).collect::<Vec<_>>();
            for i in 0..graph.edges.len() {
                for j in 0..i {
                    let (a, b) = (graph.edges[i], graph.edges[j]);
                    if a.to == b.to {
                        continue;
                    }
                    for (p, q) in stretches(i) {
                        for (r, s) in stretches(j) {
                            let shared = |at: fn((f64, f64)) -> f64, by: fn((f64, f64)) -> f64| {
                                let on_one_line = (at(p) - at(q)).abs() < 0.1
                                    && (at(r) - at(s)).abs() < 0.1
                                    && (at(p) - at(r)).abs() < 1.0;
                                let from = by(p).min(by(q)).max(by(r).min(by(s)));
                                let until = by(p).max(by(q)).min(by(r).max(by(s)));
                                on_one_line && until - from > 1.0
                            };
                            assert!(
                                !shared(|p| p.0, |p| p.1) && !shared(|p| p.1, |p| p.0),
                                "{}: {} → {} overlaps {} → {}",
                                info.name,
                                graph.states[a.from],
                                graph.states[a.to],
                                graph.states[b.from],
                                graph.states[b.to]
                            );
                        }
                    }
                }
            }
        }
    }
}

#[test]
fn the_horizontal_picture_fits_a_wide_screen_and_the_vertical_one_a_phone() {
    for info in ALL {
        let size = |orientation| {
            let drawing = MachineDrawing::new(info.transitions, orientation);
            (drawing.width, drawing.height)
        };
        let (across, down) = (size(Orientation::Across), size(Orientation::Down));
        assert!(across.0 <= 1384.0 && across.1 <= 260.0, "{}: {across:?}", info.name);
        assert!(down.0 <= 364.0, "{}: {down:?}", info.name);
    }
}
