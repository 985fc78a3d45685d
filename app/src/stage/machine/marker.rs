//! A marker on a chart, and its way along the arrows.
//!
//! A *marker* is the badge that shows which state a replica, or the lock, is in.

use leptos::prelude::*;
use leptos::svg;

use super::chart::{Chart, Point, svg_path};
use crate::stage::badges::colour;
use crate::ui::rebuilt;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Marker {
    /// Empty for the marker of a lock that nobody holds.
    pub replica: String,
    /// The states so far. While it is empty, the marker is not drawn.
    pub path: Vec<&'static str>,
    /// Whether it has taken the arrow that leads from a state back to the same state.
    pub has_looped: bool,
    /// Rises whenever the path begins anew.
    pub tries: u32,
    /// Whether the replica runs the job while another one does.
    pub is_overlapping: bool,
}

/// A marker, and where it rests.
type PlacedMarker = Option<(Marker, Point)>;

impl Marker {
    pub(super) fn has_taken(&self, from: &str, to: &str) -> bool {
        (from == to && self.has_looped) || self.path.windows(2).any(|pair| pair == [from, to])
    }

    /// The states that lead here from an earlier position. Empty if the marker has gone back.
    fn path_from(&self, previous: &Marker) -> Vec<&'static str> {
        // A state stands twice only while its own arrow is being taken.
        let mut previous_path = previous.path.clone();
        previous_path.dedup();
        if self.tries > previous.tries {
            previous.path.last().into_iter().chain(&self.path).copied().collect()
        } else if self.tries == previous.tries && self.path.starts_with(&previous_path) {
            self.path[previous_path.len().saturating_sub(1)..].to_vec()
        } else {
            Vec::new()
        }
    }
}

/// The line that a marker follows, measured from where it ends. `None` if it jumps.
fn route(chart: &Chart, previous: &PlacedMarker, current: &PlacedMarker) -> Option<String> {
    let ((old, start), (new, end)) = previous.as_ref().zip(current.as_ref())?;
    let states = new.path_from(old);
    if states.is_empty() || (states.len() == 1 && start == end) {
        return None;
    }
    let arrow_between = |pair: &[&str]| chart.arrows.iter().find(|arrow| pair == [arrow.from, arrow.to]);
    let arrow_points = states.windows(2).filter_map(arrow_between).flat_map(|arrow| arrow.points.clone());
    let points = [*start].into_iter().chain(arrow_points).chain([*end]);
    Some(svg_path(points.map(|(x, y)| (x - end.0, y - end.1))))
}

/// Draws a marker that travels to each new place. `draw_marker` draws it around the origin, given its replica's name.
pub(super) fn moving_marker(
    chart: Memo<Chart>,
    placed: Memo<PlacedMarker>,
    draw_marker: Callback<String, AnyView>,
) -> AnyView {
    let placement_and_route = Memo::new(move |previous: Option<&(PlacedMarker, Option<String>)>| {
        let current = placed.get();
        let route = previous.and_then(|(previous, _)| route(&chart.read_untracked(), previous, &current));
        (current, route)
    });
    let key = move || {
        placement_and_route.get().0.map(|(marker, position)| (marker.replica, position, marker.path, marker.tries))
    };
    rebuilt(key, move |key| {
        let Some((replica, (x, y), ..)) = key else { return ().into_any() };
        let route = placement_and_route.get().1;
        let badge = NodeRef::<svg::G>::new();
        // The content security policy forbids a style attribute in the HTML.
        Effect::new(move |_| {
            if let Some((badge, route)) = badge.get().zip(route.as_ref()) {
                _ = badge.style().set_property("offset-path", &format!("path('{route}')"));
            }
        });
        let class = format!("st-owner {}", colour(&replica));
        view! { <g transform=format!("translate({x} {y})")><g class=class node_ref=badge>{draw_marker.run(replica)}</g></g> }
            .into_any()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marker_travels_forward_and_through_a_retry_but_jumps_back() {
        let marker = |path: &[&'static str], tries| Marker { path: path.to_vec(), tries, ..Marker::default() };
        let out = marker(&["Acquiring", "Skipped"], 1);
        assert_eq!(out.path_from(&marker(&["Acquiring"], 1)), ["Acquiring", "Skipped"]);
        assert_eq!(marker(&out.path, 2).path_from(&out), ["Skipped", "Acquiring", "Skipped"]);
        assert!(marker(&["Acquiring"], 1).path_from(&out).is_empty());
    }
}
