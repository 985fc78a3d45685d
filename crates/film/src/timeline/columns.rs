//! Lines up the marks of several runs. Where the same thing happens in two runs at about the same time, both marks share
//! a column, so the few milliseconds between them never look like a difference between the runs.

use super::{ItemEdge, Mark, MarkKind, Timeline};

/// The bounds of the time difference that counts as noise between two runs of one script. A busy machine reaches the
/// upper bound, and a short run gets a lower limit.
const NOISE_RANGE_MS: std::ops::RangeInclusive<u64> = 1000..=5000;
/// Lining up takes memory for each pair of a column and a mark. Runs with more pairs are only merged by time.
const MAX_DIFF_PAIRS: usize = 1_000_000;
/// In runs of one script that are shorter than this, all differences in time are noise.
const MIN_MEANINGFUL_SPAN_MS: u64 = 3000;
/// Unrelated things happen at the same time if they are at most this far apart.
const SAME_TIME_MS: u64 = 50;

/// What stands above each other in a stack of timelines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Alignment {
    /// The same moments, in runs of one script.
    #[default]
    Moments,
    /// Only the same times, in different jobs or in runs of different scripts.
    Times,
    /// Only the order, in a run whose time has mostly passed while a learner thought.
    Order,
}

impl Alignment {
    /// Whether only the order of these runs' marks means anything.
    pub(super) fn ignores_time(self, runs: &[&Timeline]) -> bool {
        let is_all_noise = runs.len() > 1 && runs.iter().all(|run| run.span_ms() < MIN_MEANINGFUL_SPAN_MS);
        self == Alignment::Order || (self == Alignment::Moments && is_all_noise)
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct MarkColumn {
    pub time_ms: i64,
    /// The index of a run, and of its mark. Never empty.
    pub marks: Vec<(usize, usize)>,
}

/// The columns of all beginnings and ends. Each run's marks keep their order, and the times never fall.
pub(super) fn columns(runs: &[&Timeline], alignment: Alignment) -> Vec<MarkColumn> {
    let longest_ms = runs.iter().map(|run| run.span_ms()).max().unwrap_or(0);
    let noise_ms = match alignment {
        Alignment::Moments if alignment.ignores_time(runs) => MIN_MEANINGFUL_SPAN_MS,
        Alignment::Moments => (longest_ms / 10).clamp(*NOISE_RANGE_MS.start(), *NOISE_RANGE_MS.end()),
        Alignment::Times | Alignment::Order => SAME_TIME_MS,
    };
    let mark_identity = |&(run, index): &(usize, usize)| {
        let mark: &Mark = &runs[run].marks[index];
        let kind = if mark.kind.is_job() { MarkKind::Job } else { mark.kind };
        (mark.edge, kind, &mark.lane, &mark.holder)
    };
    let is_same = |one: &MarkColumn, other: &MarkColumn| {
        one.time_ms.abs_diff(other.time_ms) <= noise_ms
            && one.marks.iter().any(|mark| mark_identity(mark) == mark_identity(&other.marks[0]))
    };
    let mut merged = Vec::new();
    for (run, timeline) in runs.iter().enumerate() {
        merged = merge_columns(merged, columns_of(run, timeline), &is_same, noise_ms);
    }
    for index in 1..merged.len() {
        merged[index].time_ms = merged[index].time_ms.max(merged[index - 1].time_ms);
    }
    merged
}

/// The marks that one event makes at one time stand above each other.
fn columns_of(run: usize, timeline: &Timeline) -> Vec<MarkColumn> {
    let mut columns: Vec<MarkColumn> = Vec::new();
    let mut previous = None;
    for (index, mark) in timeline.marks.iter().enumerate().filter(|(_, mark)| mark.edge != ItemEdge::Changes) {
        let moment = Some((mark.seq, mark.time_ms));
        match columns.last_mut().filter(|_| previous == moment) {
            Some(column) => column.marks.push((run, index)),
            None => columns.push(MarkColumn { time_ms: mark.time_ms, marks: vec![(run, index)] }),
        }
        previous = moment;
    }
    columns
}

/// Joins as many columns of the same kind as possible, as a diff does with lines. Where the runs do different things at
/// about the same time, those share their columns too.
fn merge_columns(
    old: Vec<MarkColumn>,
    new: Vec<MarkColumn>,
    is_same: &dyn Fn(&MarkColumn, &MarkColumn) -> bool,
    noise_ms: u64,
) -> Vec<MarkColumn> {
    let table_width = new.len() + 1;
    // How many columns can be joined from each pair of indices on.
    let mut joins = Vec::new();
    if old.len() * new.len() <= MAX_DIFF_PAIRS {
        joins = vec![0u16; (old.len() + 1) * table_width];
        for (i, j) in (0..old.len()).rev().flat_map(|i| (0..new.len()).rev().map(move |j| (i, j))) {
            joins[i * table_width + j] = match is_same(&old[i], &new[j]) {
                true => joins[(i + 1) * table_width + j + 1] + 1,
                false => joins[(i + 1) * table_width + j].max(joins[i * table_width + j + 1]),
            };
        }
    }
    let joins_from = |i: usize, j: usize| joins.get(i * table_width + j).copied().unwrap_or(0);
    let mut merged = Vec::new();
    let (mut i, mut j) = (0, 0);
    while let (Some(old_column), Some(new_column)) = (old.get(i), new.get(j)) {
        let is_near = old_column.time_ms.abs_diff(new_column.time_ms) <= noise_ms / 2;
        if is_same(old_column, new_column) || (is_near && joins_from(i + 1, j + 1) == joins_from(i, j)) {
            merged.push(MarkColumn {
                time_ms: old_column.time_ms,
                marks: [old_column.marks.as_slice(), &new_column.marks].concat(),
            });
            (i, j) = (i + 1, j + 1);
            continue;
        }
        let is_old_first = match joins_from(i + 1, j).cmp(&joins_from(i, j + 1)) {
            std::cmp::Ordering::Equal => old_column.time_ms <= new_column.time_ms,
            order => order.is_gt(),
        };
        merged.push(if is_old_first { old_column.clone() } else { new_column.clone() });
        (i, j) = if is_old_first { (i + 1, j) } else { (i, j + 1) };
    }
    merged.extend_from_slice(&old[i..]);
    merged.extend_from_slice(&new[j..]);
    merged
}
