//! Decides on the lanes of the replicas. In a fleet, those that do the same share one.

use super::{ItemEdge, Lane, Mark, MarkKind, Timeline};
use crate::{MIN_FLEET_SIZE, short_name};

/// Replicas do a thing at the same time if they are at most this far apart, or a twentieth of the whole timeline.
const SAME_TIME_MS: u64 = 2000;
/// A longer name of a lane has no room in the margin.
pub const NAME_CHARS: usize = 9;

/// A timeline in which one replica stands for all that share its lane.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Lanes {
    pub timeline: Timeline,
    /// The replicas of each lane. The first one has the lane's marks.
    pub members: Vec<Vec<String>>,
}

impl Lanes {
    pub fn of(timeline: &Timeline) -> Lanes {
        let marks = &timeline.marks;
        let tolerance_ms = SAME_TIME_MS.max(timeline.span_ms() / 20);
        // For each lane, its replicas with the indices of their marks.
        let mut lanes: Vec<Vec<(&String, Vec<usize>)>> = Vec::new();
        for name in &timeline.replicas {
            let is_in_replica_lane =
                |index: &usize| matches!(&marks[*index].lane, Lane::Replica(other) if other == name);
            let mark_indices: Vec<usize> = (0..marks.len()).filter(is_in_replica_lane).collect();
            let has_same_marks = |other_indices: &[usize]| {
                mark_indices.len() == other_indices.len()
                    && mark_indices
                        .iter()
                        .zip(other_indices)
                        .all(|(a, b)| is_alike(&marks[*a], &marks[*b], tolerance_ms))
            };
            match lanes.iter_mut().find(|lane| timeline.replicas.len() >= MIN_FLEET_SIZE && has_same_marks(&lane[0].1))
            {
                Some(lane) => lane.push((name, mark_indices)),
                None => lanes.push(vec![(name, mark_indices)]),
            }
        }
        lanes.sort_by_key(|lane| lane.len() > 1);
        let mut kept_marks: Vec<Option<Mark>> = marks.iter().cloned().map(Some).collect();
        for lane in lanes.iter().filter(|lane| lane.len() > 1) {
            merge_lane_marks(marks, lane, &mut kept_marks);
        }
        Lanes {
            timeline: Timeline { marks: kept_marks.into_iter().flatten().collect(), ..timeline.clone() },
            members: lanes.iter().map(|lane| lane.iter().map(|(name, _)| (*name).clone()).collect()).collect(),
        }
    }

    /// The short name of a lane, such as `B–I`.
    pub fn name(&self, lane: usize) -> String {
        let members = &self.members[lane];
        let is_range = self.timeline.replicas.windows(members.len()).any(|range| range == members);
        let replicas: Vec<&str> = self.timeline.replicas.iter().map(String::as_str).collect();
        match members.as_slice() {
            [only] if replicas.iter().any(|name| name.chars().count() > NAME_CHARS) => short_name(only, &replicas),
            [only] => only.clone(),
            all if all.iter().any(|name| name.chars().count() > 1) => format!("{} alike", all.len()),
            [first, _, .., last] if is_range => format!("{first}–{last}"),
            all if all.len() <= 3 => all.join(", "),
            all => format!("{} others", all.len()),
        }
    }
}

/// Replicas that get a tick late do so in waves, which stay apart however quickly they follow each other.
fn is_alike(one: &Mark, other: &Mark, tolerance_ms: u64) -> bool {
    let tolerance_ms = if one.kind == MarkKind::Late { 0 } else { tolerance_ms };
    // The words of an end have a duration, which is never quite the same.
    let says_the_same = one.edge == ItemEdge::Ends || one.words() == other.words();
    (one.edge, one.kind) == (other.edge, other.kind)
        && says_the_same
        && one.time_ms.abs_diff(other.time_ms) <= tolerance_ms
}

/// Keeps one copy of each mark that the replicas of a shared lane have in common. A bar reaches from the first
/// replica's beginning to the last one's end.
fn merge_lane_marks(marks: &[Mark], lane: &[(&String, Vec<usize>)], kept_marks: &mut [Option<Mark>]) {
    for (position, first_index) in lane[0].1.iter().enumerate() {
        let alike_indices = || lane.iter().map(|(_, indices)| indices[position]);
        let Mark { item, edge, kind, lane: shared_lane, .. } = marks[*first_index].clone();
        // A note that follows a bar waits for the last replica too, or it would lie on that bar.
        let follows_bar = position > 0 && marks[lane[0].1[position - 1]].edge == ItemEdge::Ends;
        let is_last = edge == ItemEdge::Ends || (kind == MarkKind::Note && follows_bar);
        let chosen = if is_last { alike_indices().max() } else { alike_indices().min() }.unwrap_or(*first_index);
        alike_indices().for_each(|index| kept_marks[index] = None);
        let shared_by = if kind.is_bar() { None } else { Some(lane.len()) };
        kept_marks[chosen] = Some(Mark { item, lane: shared_lane, shared_by, ..marks[chosen].clone() });
    }
}
