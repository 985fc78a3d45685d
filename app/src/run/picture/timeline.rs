//! Draws a static timeline of a finished run, in the same style as the live timeline.

use locks::event::Event;

use super::quorum::Quorum;
use super::{Picture, Shape, Timeline};
use crate::run::state::RunState;
use crate::run::state::view::timeline::{self, Lanes, Scale, ShownSchedules, Vocabulary};

/// The height of one Redis node's line, in pixels.
const NODE_HEIGHT: f64 = 5.0;
/// The minimum distance between axis ticks, in pixels.
const MIN_TICK_DISTANCE: f64 = 60.0;

/// A run that is prepared for drawing.
#[derive(Clone, Debug)]
pub struct FinishedRun {
    pub stage: RunState,
    pub quorum: Quorum,
}

impl FinishedRun {
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event> + Clone) -> FinishedRun {
        let stage = without_shutdown(RunState::of(events.clone()));
        FinishedRun { quorum: Quorum::of(&stage, events), stage }
    }

    /// The start and end time of [`FinishedRun::timeline`]: the run's active period, plus room for the last label.
    pub fn shown_period(&self) -> (u64, u64) {
        let (from, to) = active_period(&self.stage);
        (from.saturating_sub((to - from) / 24), to + (to - from) / 3)
    }

    /// Draws the whole run on a linear scale that fits into `width`, in the lesson's words.
    pub fn timeline(&self, width: f64, label: String) -> Timeline {
        let stage = &self.stage;
        let (begin, end) = self.shown_period();
        let scale = Scale::linear(begin, end, width);
        let mut lanes = Lanes { words: Vocabulary::LESSON, ..Lanes::new(stage, &shown_schedules(stage)) };
        // Insert a timeline row for the Redis nodes above the row of effects.
        let (has_nodes, nodes_y) = (self.quorum.nodes > 0, lanes.sink);
        if has_nodes {
            for y in [&mut lanes.sink, &mut lanes.judge, &mut lanes.height] {
                *y += f64::from(self.quorum.nodes) * NODE_HEIGHT + 8.0;
            }
        }
        let mut shapes = Vec::new();
        let (zero_us, tick) = (active_period(stage).0, tick_us(width / (end - begin) as f64));
        let ticks = (0..).map(|n| (n * tick, scale.x(zero_us + n * tick)));
        for (at_us, x) in ticks.take_while(|(_, x)| *x < width - 12.0) {
            let anchor = if at_us == 0 { "start" } else { "middle" };
            shapes.push(Shape::path(format!("M{x:.1} 14V{}", lanes.height), "axl"));
            shapes.push(Shape::text(x, 11.0, anchor, "ax", &tick_label(at_us, tick)));
        }
        let tops =
            lanes.replicas.iter().map(|(_, y)| *y).chain([timeline::AXIS_HEIGHT, lanes.store, lanes.sink, lanes.judge]);
        for y in tops.chain(has_nodes.then_some(nodes_y)) {
            shapes.push(Shape::horizontal_line(0.0, width, y - 0.5, "lane-l"));
        }
        if stage.uses_store() {
            shapes.push(Shape::horizontal_line(0.0, width, lanes.store + lanes.store_height / 2.0, "lk-free"));
        }
        shapes.extend(marks(stage, &scale, &lanes, width, stage.at_us));
        shapes.extend(self.quorum.shapes(&scale, stage.at_us, nodes_y + 4.0, NODE_HEIGHT));
        with_lane_names(stage, has_nodes, Picture { width, height: lanes.height, label, shapes })
    }
}

/// Draws a run up to `end_us`. `scale` may compress idle periods.
pub fn timeline_on_scale(stage: &RunState, scale: &Scale, end_us: u64, width: f64, label: String) -> Timeline {
    let lanes = Lanes::new(stage, &shown_schedules(stage));
    let mut shapes = vec![Shape::TimelineMarks(timeline::background(stage, scale, &lanes, (0.0, width)))];
    shapes.extend(marks(stage, scale, &lanes, width, end_us));
    with_lane_names(stage, false, Picture { width, height: lanes.height, label, shapes })
}

fn marks(stage: &RunState, scale: &Scale, lanes: &Lanes, width: f64, end_us: u64) -> Vec<Shape> {
    let y = lanes.store + lanes.store_height / 2.0 + 4.0;
    let no_lock = (!stage.uses_store()).then(|| Shape::text(8.0, y, "start", "t t-s", "no lock"));
    let marks = timeline::marks(stage, &shown_schedules(stage), scale, lanes, (0.0, width), end_us);
    no_lock.into_iter().chain([Shape::TimelineMarks(marks.into_iter().map(|mark| mark.svg).collect())]).collect()
}

fn with_lane_names(stage: &RunState, has_nodes: bool, picture: Picture) -> Timeline {
    let replicas = stage.replicas.keys().cloned().collect();
    Timeline { replicas, has_nodes, sink: stage.setup.sink.to_string(), picture }
}

/// Returns the cron schedules to draw in a static timeline: all that fired at least once.
pub fn shown_schedules(stage: &RunState) -> ShownSchedules {
    let mut names: Vec<String> = stage.slots.keys().cloned().collect();
    if names.len() > 1 { ShownSchedules::All(names) } else { ShownSchedules::One(names.pop().unwrap_or_default()) }
}

/// The times of the first and the last activity.
pub fn active_period(stage: &RunState) -> (u64, u64) {
    let busy = timeline::busy(stage, &shown_schedules(stage), stage.at_us);
    let from = busy.iter().map(|(from, _)| *from).min().unwrap_or(stage.origin_us);
    let to = busy.iter().map(|(_, to)| *to).max().unwrap_or(stage.at_us);
    (from, to.max(from + 1))
}

/// Removes the process exits after the run's last activity. They belong to the normal shutdown and are not faults.
pub fn without_shutdown(mut stage: RunState) -> RunState {
    let (_, end) = active_period(&stage);
    stage.track.downtimes.retain(|stop| stop.span.0 <= end);
    stage
}

/// Returns the smallest round tick interval at which the axis labels do not overlap.
pub(super) fn tick_us(px_per_us: f64) -> u64 {
    let mut steps = (0..8).flat_map(|power| [1, 2, 5].map(|factor| factor * 1_000 * 10_u64.pow(power)));
    steps.find(|step| *step as f64 * px_per_us >= MIN_TICK_DISTANCE).unwrap_or(60_000_000)
}

/// Formats an axis label in seconds. Only the label at zero includes the unit.
pub(super) fn tick_label(at_us: u64, tick_us: u64) -> String {
    let unit = if at_us == 0 { " s" } else { "" };
    match tick_us {
        0..100_000 => format!("{}.{:02}{unit}", at_us / 1_000_000, at_us % 1_000_000 / 10_000),
        100_000..1_000_000 => format!("{}.{}{unit}", at_us / 1_000_000, at_us % 1_000_000 / 100_000),
        _ => format!("{}{unit}", at_us / 1_000_000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_are_round_and_far_enough_apart() {
        assert_eq!(tick_us(300.0 / 4e6), 1_000_000);
        assert_eq!(tick_us(1032.0 / 3.2e6), 200_000);
        assert_eq!(tick_label(0, 200_000), "0.0 s");
        assert_eq!(tick_label(1_400_000, 200_000), "1.4");
        assert_eq!(tick_label(12_000_000, 1_000_000), "12");
    }
}
