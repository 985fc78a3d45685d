//! Gives each column its place. The time between two columns is drawn to scale. On top of that, each column gets a
//! small step of its own, and as much room for the words in its lane as the picture can spare.
//!
//! A column is a group of marks that share one x position. All positions and widths are in pixels.

use std::collections::BTreeMap;
use std::ops::Range;

use super::columns::{Alignment, MarkColumn, columns};
use super::items::{TimelineItem, items};
use super::labels::{SYMBOL_WIDTH, text_width, width_for};
use super::{Lane, MarkKind, Timeline};
use crate::{span, time_of_day};

/// A shorter timeline is not drawn to scale, because its times are mostly noise.
const MIN_SCALED_SPAN_MS: u64 = 1500;
const MIN_COLUMN_GAP_PX: f32 = 4.0;
/// The room at the right end, for the bars that have not ended.
const END_PADDING_PX: f32 = 14.0;
/// The label sizes to try, the largest first. Each comes with the share of the width that must remain for drawing time
/// to scale.
const MIN_TIME_SHARE_BY_LABEL_SIZE: [(LabelSize, f32); 5] = [
    (LabelSize::Long, 0.68),
    (LabelSize::Short, 0.5),
    (LabelSize::Symbols { spread: 0.75 }, 0.5),
    (LabelSize::Symbols { spread: 0.5 }, 0.5),
    (LabelSize::Symbols { spread: 0.25 }, 0.5),
];
const MIN_TIME_SHARE_WITH_MOVES: f32 = 0.1;
/// How far a timeline without a scale is stretched to fill its width.
const MAX_STRETCH: f32 = 2.0;
/// A zoomed-in stretch of the axis is pointed out only if it is at least this wide.
const MIN_ZOOM_WIDTH_PX: f32 = 56.0;
/// The distances between two times on the axis, in seconds.
const GRID_INTERVALS_S: [i64; 19] =
    [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21_600, 43_200, 86_400, 172_800, 604_800];
/// How many times finer a grid may be than the one that has room for all its times.
const MAX_GRID_REFINEMENT: i64 = 6;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Axis {
    pub width: f32,
    /// The time and the x position of each column, followed by those of the axis's end.
    column_positions: Vec<(i64, f32)>,
    /// For each run, the place of each mark.
    pub marks: Vec<Vec<f32>>,
    px_per_ms: f32,
}

/// How much room the words get.
#[derive(Clone, Copy, PartialEq)]
enum LabelSize {
    Long,
    Short,
    /// Only the symbols have room, and their words stand beside the lane. So that a reader can tell whose words those
    /// are, each symbol also gets this share of what its short words would need.
    Symbols {
        spread: f32,
    },
}

/// The horizontal space that a mark needs before the next column.
#[derive(Clone, Copy, Default)]
struct SpaceRequest {
    /// The least distance to the previous column.
    min_gap: f32,
    /// The width of its item, by [`LabelSize`].
    widths: [f32; 3],
    /// The index of its lane among those of all runs. `None` if it does not keep the next item of its lane away.
    lane: Option<usize>,
    /// If the mark begins a hold, the lane of the holder, whose job is about to begin.
    holder_lane: Option<usize>,
    kind: Option<MarkKind>,
    /// If the mark ends a bar, the index of the mark that began the bar.
    bar_start: Option<usize>,
}

impl SpaceRequest {
    fn width(&self, label_size: LabelSize) -> f32 {
        let [long, short, symbol] = self.widths;
        match label_size {
            LabelSize::Long => long,
            LabelSize::Short => short,
            LabelSize::Symbols { spread } => symbol + (short - symbol).max(0.0) * spread,
        }
    }
}

impl Axis {
    pub fn new(runs: &[&Timeline], width: f32, alignment: Alignment) -> Axis {
        let columns = columns(runs, alignment);
        let start_ms = columns.first().map_or(0, |column| column.time_ms);
        let end_ms = end_ms(runs, start_ms).max(columns.last().map_or(start_ms, |column| column.time_ms));
        let span_ms = end_ms.abs_diff(start_ms);
        let is_scaled = span_ms >= MIN_SCALED_SPAN_MS && !alignment.ignores_time(runs);
        let mut lanes = Vec::new();
        let space_requests: Vec<Vec<SpaceRequest>> =
            (0..).zip(runs).map(|(run, timeline)| space_requests(run, timeline, is_scaled, &mut lanes)).collect();
        let lay_out = |label_size, px_per_ms| {
            let mut axis = Axis { width, column_positions: Vec::new(), marks: Vec::new(), px_per_ms };
            axis.place_columns(&columns, &space_requests, lanes.len(), end_ms, label_size);
            axis
        };
        let full_scale = if is_scaled { width / span_ms as f32 } else { 0.0 };
        // The names of a learner's moves come first, and time gets what they leave.
        let has_moves = space_requests.iter().flatten().any(|request| request.kind == Some(MarkKind::Move));
        let min_scale = |share: f32| full_scale * if has_moves { MIN_TIME_SHARE_WITH_MOVES } else { share };
        let fits = |(label_size, share): &(LabelSize, f32)| lay_out(*label_size, min_scale(*share)).end() <= width;
        let (label_size, share) = MIN_TIME_SHARE_BY_LABEL_SIZE
            .into_iter()
            .find(fits)
            .unwrap_or((LabelSize::Symbols { spread: 0.0 }, MIN_TIME_SHARE_BY_LABEL_SIZE[1].1));
        // A binary search for the largest scale at which the axis still fits.
        let mut scales = min_scale(share)..full_scale;
        for _ in 0..10 {
            let middle = scales.start.midpoint(scales.end);
            scales = if lay_out(label_size, middle).end() <= width { middle..scales.end } else { scales.start..middle };
        }
        let mut axis = lay_out(label_size, scales.start);
        axis.stretch((width / axis.end()).min(MAX_STRETCH));
        axis
    }

    fn place_columns(
        &mut self,
        columns: &[MarkColumn],
        space_requests: &[Vec<SpaceRequest>],
        lane_count: usize,
        end_ms: i64,
        label_size: LabelSize,
    ) {
        self.marks = space_requests.iter().map(|run| vec![0.0; run.len()]).collect();
        let mut lane_ends = vec![0.0f32; lane_count];
        // Where the latest payment of each run ends. A tick that crossed it would seem to be the one that is paid.
        let mut payment_ends = vec![0.0f32; space_requests.len()];
        let mut previous_ms = columns.first().map_or(end_ms, |column| column.time_ms);
        let mut previous_x = 0.0;
        for column in columns {
            let mut x = previous_x + self.px_per_ms * column.time_ms.abs_diff(previous_ms) as f32;
            for &(run, mark) in &column.marks {
                let request = space_requests[run][mark];
                let end_of_bar = |first: usize| self.marks[run][first] + space_requests[run][first].width(label_size);
                let bar_end = request.bar_start.filter(|first| !column.marks.contains(&(run, *first))).map(end_of_bar);
                let min_gap = if self.column_positions.is_empty() { 0.0 } else { request.min_gap };
                let lane_end = request.lane.map(|lane| lane_ends[lane]);
                x = x.max(previous_x + min_gap);
                x = x.max(bar_end.or(lane_end).unwrap_or(0.0));
                x = x.max(request.holder_lane.map_or(0.0, |lane| lane_ends[lane] - MIN_COLUMN_GAP_PX));
                if request.kind == Some(MarkKind::Tick) {
                    x = x.max(payment_ends[run]);
                }
                // A bar that a move ends gets its room before that move, so that its end stands close to its cause.
                if request.kind == Some(MarkKind::Move) {
                    let caused =
                        space_requests[run][mark + 1..].iter().take_while(|next| next.kind != Some(MarkKind::Move));
                    let ended = caused.filter_map(|next| next.bar_start).filter(|first| *first < mark);
                    x = ended.map(end_of_bar).fold(x, f32::max);
                }
            }
            for &(run, mark) in &column.marks {
                let request = space_requests[run][mark];
                let end = x + request.width(label_size);
                self.marks[run][mark] = x;
                if let Some(lane) = request.lane {
                    lane_ends[lane] = lane_ends[lane].max(end);
                }
                if matches!(request.kind, Some(MarkKind::Paid | MarkKind::PaidAgain | MarkKind::Refused)) {
                    payment_ends[run] = payment_ends[run].max(end);
                }
            }
            (previous_ms, previous_x) = (column.time_ms, x);
            self.column_positions.push((column.time_ms, x));
        }
        let end_x = previous_x + self.px_per_ms * end_ms.abs_diff(previous_ms) as f32;
        self.column_positions.push((end_ms, end_x));
        self.column_positions.push((end_ms, lane_ends.into_iter().fold(end_x + END_PADDING_PX, f32::max)));
    }

    fn stretch(&mut self, factor: f32) {
        self.px_per_ms *= factor;
        self.column_positions.iter_mut().for_each(|(_, x)| *x *= factor);
        self.marks.iter_mut().flatten().for_each(|x| *x *= factor);
    }

    fn end(&self) -> f32 {
        self.column_positions.last().map_or(0.0, |(_, x)| *x)
    }

    /// The place of a time, which may lie beyond the picture's edge. Among columns of that time, it is the first.
    pub fn x(&self, time_ms: i64) -> f32 {
        let next = self.column_positions.partition_point(|(ms, _)| *ms < time_ms);
        let Some(&(before_ms, before)) = next.checked_sub(1).and_then(|index| self.column_positions.get(index)) else {
            return self.column_positions.first().map_or(0.0, |(_, x)| *x);
        };
        let passed_ms = time_ms.abs_diff(before_ms) as f32;
        match self.column_positions.get(next) {
            Some(&(next_ms, x)) => before + (x - before) * passed_ms / next_ms.abs_diff(before_ms) as f32,
            None if self.px_per_ms > 0.0 => before + self.px_per_ms * passed_ms,
            None => f32::INFINITY,
        }
    }

    /// The times to write on the axis, with their places. They follow the clock of `run`.
    pub fn times(&self, run: &Timeline) -> Vec<(f32, String)> {
        let (Some(&(start_ms, _)), Some(&(end_ms, _))) = (self.column_positions.first(), self.column_positions.last())
        else {
            return Vec::new();
        };
        if self.px_per_ms == 0.0 {
            let tick = run.first_tick_ms().unwrap_or(start_ms);
            let first = time_label(run, run.reading_ms(tick), 1000);
            let is_clock_set = run.marks.iter().any(|mark| mark.kind == MarkKind::ClockSet);
            let not_to_scale_note = format!("all within {} s, not to scale", end_ms.abs_diff(start_ms) / 1000 + 1);
            let text = match run.zero_ms {
                _ if is_clock_set => first,
                Some(_) => not_to_scale_note,
                None => format!("{first}, {not_to_scale_note}"),
            };
            return vec![(0.0, text)];
        }
        let fits = |step_ms: &i64| *step_ms as f32 * self.px_per_ms >= text_width("00:00:00") * 1.8;
        let step_ms = GRID_INTERVALS_S
            .into_iter()
            .map(|s| s * 1000)
            .find(fits)
            .unwrap_or((end_ms.saturating_sub(start_ms) / 3).max(1));
        // A single time gives no scale, so a narrow axis takes a finer grid, and names as much of it as fits.
        let finer = GRID_INTERVALS_S
            .into_iter()
            .rev()
            .map(|s| s * 1000)
            .filter(|ms| *ms < step_ms && step_ms / ms <= MAX_GRID_REFINEMENT);
        let mut times = self.times_every(step_ms, run, start_ms, end_ms);
        for step_ms in finer {
            if times.len() < 2 {
                times = self.times_every(step_ms, run, start_ms, end_ms);
            }
        }
        times
    }

    fn times_every(&self, step_ms: i64, run: &Timeline, start_ms: i64, end_ms: i64) -> Vec<(f32, String)> {
        let clock_changes_ms = run.marks.iter().filter(|mark| mark.kind == MarkKind::ClockSet).map(|mark| mark.time_ms);
        let edges: Vec<i64> =
            [start_ms].into_iter().chain(clock_changes_ms).chain([end_ms.saturating_add(1)]).collect();
        let mut times: Vec<(f32, String)> = Vec::new();
        for part in edges.windows(2) {
            let shift_ms = run.reading_ms(part[0]).saturating_sub(part[0]);
            // The first tick fires a moment after its round time.
            let from_ms = part[0].saturating_add(shift_ms).saturating_sub(step_ms / 20);
            let first_ms = from_ms.saturating_add(step_ms - 1 - from_ms.saturating_sub(1).rem_euclid(step_ms));
            let readings = std::iter::successors(Some(first_ms), |ms| ms.checked_add(step_ms));
            for reading_ms in readings.take_while(|ms| ms.saturating_sub(shift_ms) < part[1]) {
                let (x, text) = (self.x(reading_ms.saturating_sub(shift_ms)), time_label(run, reading_ms, step_ms));
                let is_free = times.last().is_none_or(|(last, words)| last + text_width(words) * 1.3 <= x);
                if is_free && (reading_ms >= 0 || run.zero_ms.is_none()) && x + text_width(&text) / 2.0 <= self.width {
                    times.push((x, text));
                }
            }
        }
        times
    }

    /// The stretches whose width comes mostly from the room for their marks, each with its real length in milliseconds.
    pub fn zooms(&self) -> Vec<(Range<f32>, u64)> {
        let mut zooms: Vec<(Range<f32>, u64)> = Vec::new();
        for pair in self.column_positions.windows(2).filter(|_| self.is_scaled()) {
            let ((from_ms, from), (to_ms, to)) = (pair[0], pair[1]);
            let ms = to_ms.abs_diff(from_ms);
            let scaled_width = self.px_per_ms * ms as f32;
            match zooms.last_mut() {
                _ if scaled_width > (to - from) / 2.0 && scaled_width > MIN_COLUMN_GAP_PX => {}
                Some((zoom, length_ms)) if zoom.end == from => (zoom.end, *length_ms) = (to, *length_ms + ms),
                _ => zooms.push((from..to, ms)),
            }
        }
        zooms.retain(|(zoom, _)| zoom.end - zoom.start >= MIN_ZOOM_WIDTH_PX);
        zooms
    }

    pub fn is_scaled(&self) -> bool {
        self.px_per_ms > 0.0
    }
}

/// The axis goes on to the end of a running lease, unless that would more than double its length.
fn end_ms(runs: &[&Timeline], start_ms: i64) -> i64 {
    let end_ms = runs.iter().filter(|run| !run.marks.is_empty()).map(|run| run.end_ms).max().unwrap_or(start_ms);
    let running =
        runs.iter().flat_map(|run| run.items()).filter(|item| item.kind == MarkKind::Hold && item.last.is_none());
    let is_near = |until_ms: &i64| until_ms.saturating_sub(end_ms) <= end_ms.saturating_sub(start_ms);
    running.filter_map(|item| item.until_ms).filter(is_near).fold(end_ms, i64::max)
}

fn space_requests<'a>(
    run: usize,
    timeline: &'a Timeline,
    is_scaled: bool,
    lanes: &mut Vec<(usize, &'a Lane)>,
) -> Vec<SpaceRequest> {
    let mut space_requests =
        vec![SpaceRequest { min_gap: MIN_COLUMN_GAP_PX, ..SpaceRequest::default() }; timeline.marks.len()];
    let mut latest_item_by_lane: BTreeMap<usize, TimelineItem> = BTreeMap::new();
    for item in items(&timeline.marks, None) {
        let lane = lanes.iter().position(|lane| *lane == (run, item.lane)).unwrap_or_else(|| {
            lanes.push((run, item.lane));
            lanes.len() - 1
        });
        let is_repeat =
            latest_item_by_lane.get(&lane).is_some_and(|last| (last.kind, &last.words) == (item.kind, &item.words));
        let request = &mut space_requests[item.first];
        request.kind = Some(item.kind);
        if item.kind == MarkKind::Renewal || (item.kind == MarkKind::Skip && is_repeat && is_scaled) {
            request.min_gap = 0.0;
            continue;
        }
        let [long, short] =
            [item.words.first(), item.words.last()].map(|words| words.map_or(0.0, |words| width_for(item.kind, words)));
        request.widths = match item.kind {
            MarkKind::Overlap | MarkKind::Fault => [SYMBOL_WIDTH; 3],
            MarkKind::Down | MarkKind::Release | MarkKind::Expiry | MarkKind::Tick => [0.0; 3],
            // A short bar that made room for all its words would look as if it had lasted long.
            _ if item.kind.is_bar() && is_scaled => {
                [short.max(SYMBOL_WIDTH), short.max(SYMBOL_WIDTH), SYMBOL_WIDTH / 2.0]
            }
            _ if item.kind.is_bar() => [long.max(SYMBOL_WIDTH), short.max(SYMBOL_WIDTH), SYMBOL_WIDTH / 2.0],
            _ if *item.lane == Lane::Lock => [short, short, SYMBOL_WIDTH],
            _ => [long, short, SYMBOL_WIDTH],
        };
        let is_in_lane = !matches!(
            item.kind,
            MarkKind::Overlap | MarkKind::Fault | MarkKind::Down | MarkKind::Release | MarkKind::Expiry
        );
        request.lane = is_in_lane.then_some(lane);
        let is_holder_lane = |(of_run, lane): &(usize, &Lane)| {
            *of_run == run
                && matches!(lane, Lane::Replica(name) if Some(name) == timeline.marks[item.first].holder.as_ref())
        };
        request.holder_lane = lanes.iter().position(is_holder_lane);
        if let Some(last) = item.last {
            space_requests[last].bar_start = Some(item.first);
        }
        latest_item_by_lane.insert(lane, item);
    }
    space_requests
}

/// A time on an axis whose times are `step_ms` apart.
fn time_label(run: &Timeline, reading_ms: i64, step_ms: i64) -> String {
    match (run.zero_ms.is_some(), reading_ms) {
        (true, ..1000) => "0".to_owned(),
        (true, _) if reading_ms % 60_000 == 0 && reading_ms % 3_600_000 != 0 => format!("{} min", reading_ms / 60_000),
        (true, _) if step_ms < 60_000 => format!("{} s", reading_ms / 1000),
        (true, _) => span(reading_ms.unsigned_abs()),
        (false, _) => time_of_day(reading_ms)[..if step_ms < 60_000 { 8 } else { 5 }].to_owned(),
    }
}
