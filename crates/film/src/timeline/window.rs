//! Chooses the ticks of a run that a timeline shows, and reads only their events. So the cost of a timeline hardly
//! grows with its run.

use std::ops::Range;

use domain::event::Event;
use domain::ids::Slot;
use domain::outcome::TickResult;

use super::{ItemEdge, Mark, MarkKind, Timeline};
use crate::excerpt::LogExcerpt;
use crate::focus::{first_events, range_between_resets};
use crate::order::in_order;
use crate::{Focus, LogIndex, StageClock};

/// All ticks of a run, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TickIndex(Vec<IndexedTick>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct IndexedTick {
    /// The `seq` of the tick's first event.
    first_seq: u64,
    /// The `seq` of the event that began the tick's part of the run. Resets divide a run into parts.
    part_start_seq: u64,
    slot: Slot,
}

/// Some successive ticks of one job.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TickWindow {
    pub job: String,
    /// Empty if the job has no ticks, as under a lock test.
    ticks: Vec<Slot>,
    /// The events from the first of these ticks to the job's next one.
    pub events: Range<u64>,
    /// How many ticks of the job come before these, and how many after them.
    pub left_out: (usize, usize),
}

impl TickIndex {
    pub fn of(log: &[Event], index: &LogIndex) -> TickIndex {
        let main_events = index.without_details(log);
        let mut ticks = Vec::new();
        let mut next = 0;
        while next < main_events.len() {
            let part = range_between_resets(&main_events, next);
            let part_ticks = first_events(&main_events, part.clone(), |_| true).into_iter();
            ticks.extend(part_ticks.map(|(first, slot)| IndexedTick {
                first_seq: main_events[first].seq,
                part_start_seq: main_events[part.start].seq,
                slot: slot.clone(),
            }));
            next = part.end.max(next) + 1;
        }
        TickIndex(ticks)
    }

    fn of_job(&self, job: &str) -> Vec<&IndexedTick> {
        self.0.iter().filter(|tick| tick.slot.schedule == job).collect()
    }

    /// The number of the tick in focus among those of its job, or else of the one that fired last before the event.
    pub fn number(&self, focus: &Focus, seq: u64) -> usize {
        let ticks = self.of_job(focus.job());
        let focused_tick = ticks.iter().rposition(|tick| matches!(focus, Focus::Tick(slot) if *slot == tick.slot));
        focused_tick.or_else(|| ticks.iter().rposition(|tick| tick.first_seq <= seq)).unwrap_or(0)
    }

    /// At most `max_ticks` ticks around the one with this number. More of them follow it than come before it, because
    /// what a fault does often shows only in later ticks.
    pub fn around(&self, job: &str, number: usize, max_ticks: usize) -> TickWindow {
        let ticks = self.of_job(job);
        let number = number.min(ticks.len().saturating_sub(1));
        let part = ticks.get(number).map(|tick| tick.part_start_seq);
        let part_start = ticks.partition_point(|tick| Some(tick.part_start_seq) < part);
        let part_end = ticks.partition_point(|tick| Some(tick.part_start_seq) <= part);
        let start = number.saturating_sub(max_ticks / 3).min(part_end.saturating_sub(max_ticks)).max(part_start);
        self.window(job, start..part_end.min(start + max_ticks))
    }

    /// The ticks of the other jobs that fire within a window, at most `max_ticks` of each job.
    pub fn beside(&self, window: &TickWindow, max_ticks: usize) -> Vec<TickWindow> {
        let other_ticks =
            self.0.iter().filter(|tick| window.events.contains(&tick.first_seq) && tick.slot.schedule != window.job);
        let jobs: std::collections::BTreeSet<&str> = other_ticks.map(|tick| tick.slot.schedule.as_str()).collect();
        let window_of_job = |job| {
            let ticks = self.of_job(job);
            let start = ticks.partition_point(|tick| tick.first_seq < window.events.start);
            let end = ticks.partition_point(|tick| tick.first_seq < window.events.end);
            self.window(job, start..end.min(start + max_ticks))
        };
        jobs.into_iter().map(window_of_job).collect()
    }

    fn window(&self, job: &str, range: Range<usize>) -> TickWindow {
        let ticks = self.of_job(job);
        let start = ticks.get(range.start).filter(|_| range.start > 0).map_or(0, |tick| tick.first_seq);
        TickWindow {
            job: job.to_owned(),
            ticks: ticks[range.clone()].iter().map(|tick| tick.slot.clone()).collect(),
            events: start..ticks.get(range.end).map_or(u64::MAX, |tick| tick.first_seq),
            left_out: (range.start, ticks.len() - range.end),
        }
    }
}

impl TickWindow {
    /// The numbers of its ticks among those of the job.
    pub fn numbers(&self) -> Range<usize> {
        self.left_out.0..self.left_out.0 + self.ticks.len()
    }

    /// `results` are the judge's. Also returns the clock, which tells where any other event lies.
    pub fn timeline(&self, log: &[Event], index: &LogIndex, results: &[TickResult]) -> Option<(Timeline, StageClock)> {
        let part = index.part_with(log, &self.ticks);
        let excerpt = LogExcerpt::of_ticks(&part, &self.job, &self.ticks)?;
        let clock = StageClock::of(&index.clock, &excerpt);
        let mut timeline = super::read(&excerpt, &in_order(excerpt.events.iter().copied()), &clock, &[], results);
        timeline.ticks_left_out = self.left_out;
        // A slow reading of the store can begin before the next tick, and yet find that tick's hold.
        let is_hold_of_next_tick =
            |mark: &mut Mark| (mark.kind, mark.edge) == (MarkKind::Hold, ItemEdge::Begins) && self.left_out.1 > 0;
        if timeline.marks.pop_if(is_hold_of_next_tick).is_some() {
            timeline.end_ms = timeline.marks.last().map_or(timeline.end_ms, |mark| mark.time_ms);
        }
        Some((timeline, clock))
    }
}
