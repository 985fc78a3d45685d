//! Puts the points and bars of each run into their lanes. All measures are pixels, from the top left of the run's lanes.
//!
//! A drawing may be shown wider than it was made for. Places then move apart, and labels keep their size.

use super::axis::Axis;
use super::items::{TimelineItem, items};
use super::labels::{self, LabelPlacement, LabelRequest, PlacedLabels, TimelineLabel, is_pill, text_width, width_for};
use super::lanes::Lanes;
use super::{Alignment, ItemEdge, Lane, Mark, MarkKind, Timeline, TimelinePosition, Until};
use crate::short_text::rough_span;

pub const LANE_HEIGHT: f32 = 18.0;
const LANE_GAP: f32 = 2.0;
/// The height of a row of labels beside a lane.
const ROW_HEIGHT: f32 = 16.0;
/// The width of a bar that has just begun.
const MIN_BAR_WIDTH: f32 = 6.0;

/// One timeline, or several on one axis.
#[derive(Clone, Debug, PartialEq)]
pub struct TimelineStack {
    runs: Vec<Lanes>,
    axis: Axis,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Drawing {
    pub height: f32,
    pub lanes: Vec<LaneName>,
    /// From the bottom to the top.
    pub shapes: Vec<Shape>,
    pub labels: Vec<TimelineLabel>,
    /// Where the film stands. `None` if it has passed all marks of a whole timeline.
    pub now: Option<f32>,
    /// Where each moment begins, with its event and its frame.
    pub moments: Vec<(f32, u64, usize)>,
    /// How many labels have found no room.
    pub missing_labels: usize,
}

#[derive(Clone, Debug, PartialEq)]
pub struct LaneName {
    pub text: String,
    /// The replicas that it stands for.
    pub replicas: Vec<String>,
    pub y: f32,
    /// A lane has a row for each bar that runs beside another.
    pub height: f32,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Shape {
    pub kind: MarkKind,
    /// Empty for a point.
    pub x: std::ops::Range<f32>,
    pub y: f32,
    pub height: f32,
    pub replica: Option<String>,
    /// Whether it is what is left of a lease.
    pub is_ahead: bool,
    /// Whether it goes on beyond its right end.
    pub is_open: bool,
    /// Whether it began before the timeline does.
    pub is_earlier: bool,
}

/// A stretch of the axis in which next to no time passes.
#[derive(Clone, Debug, PartialEq)]
pub struct Zoom {
    pub x: std::ops::Range<f32>,
    /// The middle and the text of the label with its real length, if the times leave room for that.
    pub label: Option<(f32, String)>,
}

/// A request for a label, with the rest of what is drawn for it.
struct LaneItem {
    request: LabelRequest,
    replica: Option<String>,
    seq: u64,
    is_ahead: bool,
    is_open: bool,
    is_earlier: bool,
}

/// The items of one lane, and the positions of their labels.
struct LaneLayout {
    lane_items: Vec<LaneItem>,
    placed: PlacedLabels,
    rows: usize,
}

impl TimelineStack {
    pub fn new(timelines: &[Timeline], width: f32) -> TimelineStack {
        TimelineStack::aligned(timelines, width, Alignment::default())
    }

    pub fn aligned(timelines: &[Timeline], width: f32, alignment: Alignment) -> TimelineStack {
        let runs: Vec<Lanes> = timelines.iter().map(Lanes::of).collect();
        let axis = Axis::new(&runs.iter().map(|run| &run.timeline).collect::<Vec<_>>(), width, alignment);
        TimelineStack { runs, axis }
    }

    pub fn width(&self) -> f32 {
        self.axis.width
    }

    /// The times on the axis, with their places.
    pub fn times(&self) -> Vec<(f32, String)> {
        let first = self.runs.iter().find(|run| !run.timeline.marks.is_empty());
        first.map(|run| self.axis.times(&run.timeline)).unwrap_or_default()
    }

    pub fn zooms(&self) -> Vec<Zoom> {
        let times = self.times();
        let with_place = |(zoom, ms): (std::ops::Range<f32>, u64)| {
            let mut label_room = zoom.clone();
            for (x, text) in &times {
                let half_width = text_width(text) / 2.0 + MIN_BAR_WIDTH;
                if *x < zoom.start.midpoint(zoom.end) {
                    label_room.start = label_room.start.max(x + half_width);
                } else {
                    label_room.end = label_room.end.min(x - half_width);
                }
            }

            let length = if ms < 1000 { "under 1 s".to_owned() } else { rough_span(ms) };
            let texts = [format!("zoomed in: {length}"), length.clone(), length.replace("under ", "<")];
            let text = texts.into_iter().find(|text| label_room.end - label_room.start >= text_width(text));
            Zoom { x: zoom, label: text.map(|text| (label_room.start.midpoint(label_room.end), text)) }
        };
        self.axis.zooms().into_iter().map(with_place).collect()
    }

    /// Whether distances stand for time. Otherwise they show only the order.
    pub fn is_scaled(&self) -> bool {
        self.axis.is_scaled()
    }

    /// Where each moment of a run begins, with its event and its frame.
    pub fn moments(&self, run: usize) -> Vec<(f32, u64, usize)> {
        let Some(lanes) = self.runs.get(run) else { return Vec::new() };
        let marks =
            lanes.timeline.marks.iter().zip(&self.axis.marks[run]).filter(|(mark, _)| mark.edge != ItemEdge::Changes);
        marks.map(|(mark, x)| (*x, mark.seq, mark.frame)).collect()
    }

    fn renderer(&self, run: usize) -> RunRenderer<'_> {
        let Lanes { timeline, members } = &self.runs[run];
        RunRenderer { stack: self, timeline, members, mark_xs: &self.axis.marks[run] }
    }

    /// Where the film of a run stands.
    pub fn now(&self, run: usize, position: TimelinePosition) -> Option<f32> {
        let marks = &self.runs.get(run)?.timeline.marks;
        Some(match position.hides_rest {
            true => self.renderer(run).open_bars_end(position, &items(marks, Some(position.until))),
            false => self.renderer(run).now(position),
        })
    }

    /// Draws one run. Each lane is as high as it will be at the end, so that the picture stays put while it grows.
    pub fn draw(&self, run: usize, position: Option<TimelinePosition>) -> Drawing {
        let Some(lanes) = self.runs.get(run) else { return Drawing::default() };
        let renderer = self.renderer(run);
        let has_later_marks =
            |position: &TimelinePosition| lanes.timeline.marks.iter().any(|mark| !position.until.includes(mark));
        let cutoff = position.filter(|position| {
            position.hides_rest && (has_later_marks(position) || position.time_ms < lanes.timeline.end_ms)
        });
        let mut drawing = Drawing { height: LANE_GAP, ..Drawing::default() };
        let named_lanes = renderer.lanes(lanes);
        let first_replica = named_lanes.iter().position(|(lane, _)| matches!(lane, Lane::Replica(_))).unwrap_or(0);
        for (index, (lane, name)) in named_lanes.into_iter().enumerate() {
            let hosted_kinds: &[MarkKind] = match lane {
                Lane::Replica(_) if index == 0 => &[MarkKind::Overlap, MarkKind::Tick, MarkKind::Unpaid],
                Lane::Replica(_) => &[MarkKind::Overlap],
                _ => &[],
            };
            let full_layout = renderer.lay_out_lane(&lane, hosted_kinds, None);
            let min_rows = (full_layout.rows, full_layout.placed.rows_beside);
            let lane_layout =
                if cutoff.is_some() { renderer.lay_out_lane(&lane, hosted_kinds, cutoff) } else { full_layout };
            drawing.add_lane(name, lane_layout, min_rows, index <= first_replica);
        }
        drawing.stretch_shapes_across_lanes();
        drawing.shapes.sort_by_key(|shape| z_index(shape.kind));
        drawing.now = position
            .filter(|position| position.hides_rest || has_later_marks(position))
            .and_then(|at| self.now(run, at));
        drawing.moments = self.moments(run);
        drawing
    }
}

fn z_index(kind: MarkKind) -> u8 {
    match kind {
        MarkKind::Overlap | MarkKind::Tick | MarkKind::Unpaid | MarkKind::Breach => 0,
        MarkKind::Unlocked => 2,
        MarkKind::Pause => 3,
        _ if kind.is_bar() => 1,
        _ => 4,
    }
}

struct RunRenderer<'a> {
    stack: &'a TimelineStack,
    timeline: &'a Timeline,
    members: &'a [Vec<String>],
    mark_xs: &'a [f32],
}

impl RunRenderer<'_> {
    /// From top to bottom. The lock's lane lies between the first two replicas.
    fn lanes(&self, lanes: &Lanes) -> Vec<(Lane, LaneName)> {
        let named = |text: &str| LaneName { text: text.to_owned(), replicas: Vec::new(), y: 0.0, height: 0.0 };
        let replica_lanes = lanes.members.iter().enumerate().map(|(index, members)| {
            (Lane::Replica(members[0].clone()), LaneName { replicas: members.clone(), ..named(&lanes.name(index)) })
        });
        let mut named_lanes: Vec<_> = replica_lanes.collect();
        if let Some(store) = &self.timeline.store {
            named_lanes.insert(named_lanes.len().min(1), (Lane::Lock, named(store)));
        }
        let is_tick = |mark: &Mark| matches!(mark.kind, MarkKind::Tick | MarkKind::Unpaid);
        let mut top_marks =
            self.timeline.marks.iter().filter(|mark| mark.lane == Lane::Top && mark.kind != MarkKind::Overlap);
        // The axis names a lone tick, and compared runs save the height of this lane if they can. Among many ticks, a
        // name needs it to be unambiguous.
        let has_many_ticks = top_marks.clone().filter(|mark| mark.kind == MarkKind::Tick).count() > 2;
        let has_several_top_marks = self.stack.runs.len() == 1 && top_marks.clone().count() > 1;
        if top_marks.clone().any(|mark| mark.kind == MarkKind::Move) {
            named_lanes.insert(0, (Lane::Top, named("Moves")));
        } else if has_many_ticks || has_several_top_marks || top_marks.any(|mark| !is_tick(mark)) {
            named_lanes
                .insert(0, (Lane::Top, named(if self.timeline.marks.iter().any(is_tick) { "Ticks" } else { "" })));
        }
        named_lanes
    }

    /// The place of the film. It lies behind all marks that it shows, and before the next one.
    fn now(&self, TimelinePosition { until, time_ms, .. }: TimelinePosition) -> f32 {
        let marks = || self.timeline.marks.iter().zip(self.mark_xs).filter(|(mark, _)| mark.edge != ItemEdge::Changes);
        let last = marks().filter(|(mark, _)| until.includes(mark)).map(|(_, x)| *x).fold(0.0, f32::max);
        // An expiry can stand before the film's time, although the film has yet to show it.
        let is_ahead = |mark: &Mark| !until.includes(mark) && mark.time_ms.saturating_add(100) >= time_ms;
        let next = marks().find(|(mark, x)| is_ahead(mark) && **x > last).map_or(f32::INFINITY, |(_, x)| *x);
        self.stack.axis.x(time_ms.min(self.timeline.end_ms)).min(next).max(last).min(self.stack.axis.width)
    }

    /// Where a bar will end.
    fn end_x(&self, item: &TimelineItem) -> f32 {
        let marks = &self.timeline.marks;
        let is_end = |mark: &Mark| mark.item == marks[item.first].item && mark.edge == ItemEdge::Ends;
        marks.iter().position(is_end).map_or(f32::INFINITY, |last| self.mark_xs[last])
    }

    /// How far the bars reach that have not ended. One that has just begun has room for its shortest words.
    fn open_bars_end(&self, position: TimelinePosition, items: &[TimelineItem]) -> f32 {
        let open = items.iter().filter(|item| {
            item.last.is_none()
                && matches!(
                    item.kind,
                    MarkKind::Job
                        | MarkKind::Retry
                        | MarkKind::Hold
                        | MarkKind::Unlocked
                        | MarkKind::Pause
                        | MarkKind::Wait
                )
        });
        let label_width =
            |item: &TimelineItem| item.words.last().map_or(MIN_BAR_WIDTH, |words| width_for(item.kind, words));
        let ends = open.map(|item| (self.mark_xs[item.first] + label_width(item)).min(self.end_x(item)));
        ends.fold(self.now(position), f32::max).min(self.stack.axis.width)
    }

    /// The highest lane in which a job runs at the mark with this index.
    fn topmost_job(&self, index: usize, items: &[TimelineItem]) -> Option<&String> {
        let runs = |item: &&TimelineItem| {
            item.kind.is_job() && item.first <= index && item.last.is_none_or(|end| index <= end)
        };
        let has_job = |name: &&String| {
            items.iter().filter(runs).any(|job| matches!(job.lane, Lane::Replica(other) if other == *name))
        };
        let mut names = self.members.iter().map(|members| &members[0]);
        names.clone().find(has_job).or(names.next())
    }

    /// `hosted_kinds` are the items of the top lane whose labels stand beside this lane. Among those, the axis names the first tick.
    fn lay_out_lane(&self, lane: &Lane, hosted_kinds: &[MarkKind], position: Option<TimelinePosition>) -> LaneLayout {
        let end = TimelinePosition { until: Until::Event(u64::MAX), time_ms: self.timeline.end_ms, hides_rest: false };
        let all_items = self.timeline.items();
        let items = items(&self.timeline.marks, position.map(|position| position.until));
        let now = self.open_bars_end(position.unwrap_or(end), &items);
        let mut ticks = self.timeline.marks.iter().filter(|mark| mark.kind == MarkKind::Tick).map(|mark| mark.item);
        let (first_tick, has_more_ticks) = (ticks.next(), ticks.next().is_some());
        let is_in_lane = |item: &TimelineItem| match item.kind {
            MarkKind::Tick if hosted_kinds.contains(&item.kind) => {
                Some(self.timeline.marks[item.first].item) != first_tick
            }
            MarkKind::Unpaid if hosted_kinds.contains(&item.kind) => has_more_ticks,
            MarkKind::Overlap => {
                matches!(lane, Lane::Replica(name) if self.topmost_job(item.first, &all_items) == Some(name))
            }
            _ => item.lane == lane,
        };
        let mut lane_items: Vec<LaneItem> = Vec::new();
        for item in items.into_iter().filter(is_in_lane) {
            let mut lane_item = self.lane_item(&item, now, &lane_items);
            // Beside a longer run, a fault that never ends would seem to heal.
            if item.kind == MarkKind::Fault && item.last.is_none() && position.is_none() {
                lane_item.request.x.end = self.stack.axis.width;
            }
            if hosted_kinds.contains(&item.kind) {
                (lane_item.request.stays_beside, lane_item.request.is_optional) = (true, false);
            }
            let rest = self.rest_of_hold(&item, &lane_item, position.unwrap_or(end).time_ms, position.is_none());
            lane_items.push(lane_item);
            lane_items.extend(rest);
        }
        let requests: Vec<LabelRequest> = lane_items.iter().map(|lane_item| lane_item.request.clone()).collect();
        let rows = requests.iter().map(|request| request.row + 1).max().unwrap_or(1);
        LaneLayout { placed: labels::place(&requests, self.stack.axis.width), lane_items, rows }
    }

    fn lane_item(&self, item: &TimelineItem, now: f32, earlier_items: &[LaneItem]) -> LaneItem {
        let axis = &self.stack.axis;
        let mark = &self.timeline.marks[item.first];
        let start = self.mark_xs[item.first];
        let end = match (item.last, item.until_ms) {
            _ if !item.kind.is_bar() => start,
            (Some(last), _) => self.mark_xs[last],
            // Nobody takes it up again, so its words may have the room behind it.
            (None, None) if item.kind == MarkKind::Doubt => axis.width,
            (None, until_ms) => {
                now.min(until_ms.map_or(now, |ms| axis.x(ms))).min(self.end_x(item)).max(start + MIN_BAR_WIDTH)
            }
        };
        let is_solid = |kind| matches!(kind, MarkKind::Job | MarkKind::Retry | MarkKind::Hold | MarkKind::Doubt);
        let solid_bars = earlier_items.iter().map(|lane_item| &lane_item.request).filter(|bar| is_solid(bar.kind));
        let row = match is_solid(item.kind) {
            true => (0..).find(|row| solid_bars.clone().all(|bar| bar.row != *row || bar.x.end <= start + 0.5)),
            // A point belongs to the bar that ends next.
            false => solid_bars
                .filter(|bar| bar.x.end >= start)
                .min_by(|a, b| a.x.end.total_cmp(&b.x.end))
                .map(|bar| bar.row),
        };
        let replica = if let Lane::Replica(name) = item.lane { Some(name) } else { mark.holder.as_ref() };
        let is_optional = matches!(
            item.kind,
            MarkKind::Job | MarkKind::Hold | MarkKind::Down | MarkKind::Release | MarkKind::Tick | MarkKind::Renewal
        );
        LaneItem {
            request: LabelRequest {
                kind: item.kind,
                words: item.words.clone(),
                x: start..end.min(axis.width),
                row: row.unwrap_or(0),
                is_optional,
                stays_beside: item.kind == MarkKind::Fault,
            },
            replica: replica.cloned(),
            seq: mark.seq,
            is_ahead: false,
            is_open: false,
            is_earlier: mark.is_earlier,
        }
    }

    /// What is left of a running lease, or the open end of a lock without an expiry.
    fn rest_of_hold(&self, item: &TimelineItem, hold: &LaneItem, now_ms: i64, is_whole: bool) -> Option<LaneItem> {
        let axis = &self.stack.axis;
        let (words, end) = match item.until_ms {
            _ if item.kind != MarkKind::Hold || item.last.is_some() => return None,
            Some(until_ms) if until_ms > now_ms => {
                (format!("{} left", rough_span(until_ms.abs_diff(now_ms))), axis.x(until_ms))
            }
            None if is_whole => ("still held".to_owned(), f32::INFINITY),
            _ => return None,
        };
        let x = hold.request.x.end..end.clamp(hold.request.x.end, axis.width.max(hold.request.x.end));
        Some(LaneItem {
            request: LabelRequest { words: vec![words], x, is_optional: !is_whole, ..hold.request.clone() },
            replica: hold.replica.clone(),
            seq: hold.seq,
            is_ahead: true,
            is_open: end > axis.width,
            is_earlier: false,
        })
    }
}

impl Drawing {
    /// Stretches an overlap over the lanes of its jobs, and a vertical line, such as a tick, down to the bottom.
    fn stretch_shapes_across_lanes(&mut self) {
        let jobs: Vec<Shape> = self.shapes.iter().filter(|shape| shape.kind.is_job()).cloned().collect();
        for shape in &mut self.shapes {
            match shape.kind {
                MarkKind::Overlap => {
                    let within = jobs.iter().filter(|job| job.x.start <= shape.x.end && shape.x.start <= job.x.end);
                    let top = within.clone().map(|job| job.y).fold(shape.y, f32::min);
                    let bottom = within.map(|job| job.y).fold(shape.y, f32::max) + LANE_HEIGHT;
                    (shape.y, shape.height) = (top - 2.0, bottom - top + 4.0);
                }
                MarkKind::Tick | MarkKind::Unpaid | MarkKind::ClockSet | MarkKind::Breach => {
                    shape.height = self.height - shape.y
                }
                _ => {}
            }
        }
    }

    /// Adds a lane below the others. `min_rows` is the number of rows that it has anyway, within it and beside it.
    fn add_lane(
        &mut self,
        name: LaneName,
        LaneLayout { lane_items, placed, rows }: LaneLayout,
        min_rows: (usize, usize),
        are_labels_above: bool,
    ) {
        let lane_height = rows.max(min_rows.0) as f32 * (LANE_HEIGHT + LANE_GAP) - LANE_GAP;
        let side_rows_height = placed.rows_beside.max(min_rows.1) as f32 * ROW_HEIGHT;
        let top = if are_labels_above { self.height + side_rows_height } else { self.height };
        let row_top = |row: usize| match are_labels_above {
            true => top - 1.0 - (row + 1) as f32 * ROW_HEIGHT,
            false => top + lane_height + 1.0 + row as f32 * ROW_HEIGHT,
        };
        for (index, LaneItem { request, replica, seq, is_ahead, is_open, is_earlier }) in
            lane_items.into_iter().enumerate()
        {
            let LabelRequest { kind, x, row, .. } = request;
            let placement = &placed.positions[index];
            let y = top + row as f32 * (LANE_HEIGHT + LANE_GAP);
            let mut shape =
                Shape { kind, x, y, height: LANE_HEIGHT, replica: replica.clone(), is_ahead, is_open, is_earlier };
            if kind == MarkKind::Fault {
                let row = placement.as_ref().and_then(|placement| placement.beside).unwrap_or(0);
                (shape.y, shape.height) = (row_top(row) + if are_labels_above { ROW_HEIGHT - 1.0 } else { 1.0 }, 0.0);
            }
            let is_replaced = is_pill(kind)
                && z_index(kind) > 0
                && placement.as_ref().is_some_and(|placement| placement.beside.is_none());
            if placed.has_symbol[index] && !is_replaced {
                self.shapes.push(shape);
            }
            let Some(placement) = placement else { continue };
            let edge = if are_labels_above { y } else { y + LANE_HEIGHT };
            let (middle, place) = match placement.beside {
                None => (y + LANE_HEIGHT / 2.0, LabelPlacement::InLane),
                Some(row) => {
                    let needs_line = !matches!(kind, MarkKind::Fault | MarkKind::Overlap);
                    (row_top(row) + ROW_HEIGHT / 2.0, LabelPlacement::Beside(needs_line.then_some(edge)))
                }
            };
            let (text, offset) = (placement.text.clone(), placement.left - placement.x);
            self.labels.push(TimelineLabel {
                kind,
                text,
                x: placement.x,
                offset,
                width: placement.width,
                y: middle,
                place,
                replica,
                seq,
            });
        }
        self.lanes.push(LaneName { y: top, height: lane_height, ..name });
        self.height += lane_height + side_rows_height + LANE_GAP;
        self.missing_labels += placed.missing;
    }
}
