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

/// The ticks of a run, each with its first event, and with the event that began its part between two resets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TickIndex(Vec<(u64, u64, Slot)>);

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
            let of_part = first_events(&main_events, part.clone(), |_| true).into_iter();
            ticks.extend(
                of_part.map(|(first, slot)| (main_events[first].seq, main_events[part.start].seq, slot.clone())),
            );
            next = part.end.max(next) + 1;
        }
        TickIndex(ticks)
    }

    fn of_job(&self, job: &str) -> Vec<&(u64, u64, Slot)> {
        self.0.iter().filter(|(.., slot)| slot.schedule == job).collect()
    }

    /// The number of the tick in focus among those of its job, or else of the one that fired last before the event.
    pub fn number(&self, focus: &Focus, seq: u64) -> usize {
        let ticks = self.of_job(focus.job());
        let own = ticks.iter().rposition(|(.., slot)| matches!(focus, Focus::Tick(tick) if tick == slot));
        own.or_else(|| ticks.iter().rposition(|(first, ..)| *first <= seq)).unwrap_or(0)
    }

    /// At most `count` ticks around the one with this number. More of them follow it than come before it, because
    /// what a fault does often shows only in later ticks.
    pub fn around(&self, job: &str, number: usize, count: usize) -> TickWindow {
        let ticks = self.of_job(job);
        let number = number.min(ticks.len().saturating_sub(1));
        let part = ticks.get(number).map(|(_, part, _)| *part);
        let first = ticks.partition_point(|(_, other, _)| Some(*other) < part);
        let end = ticks.partition_point(|(_, other, _)| Some(*other) <= part);
        let start = number.saturating_sub(count / 3).min(end.saturating_sub(count)).max(first);
        self.window(job, start..end.min(start + count))
    }

    /// The ticks of the other jobs that fire within a window, at most `count` of each job.
    pub fn beside(&self, window: &TickWindow, count: usize) -> Vec<TickWindow> {
        let within = self.0.iter().filter(|(seq, _, slot)| window.events.contains(seq) && slot.schedule != window.job);
        let jobs: std::collections::BTreeSet<&str> = within.map(|(.., slot)| slot.schedule.as_str()).collect();
        let of_job = |job| {
            let ticks = self.of_job(job);
            let start = ticks.partition_point(|(seq, ..)| *seq < window.events.start);
            self.window(job, start..ticks.partition_point(|(seq, ..)| *seq < window.events.end).min(start + count))
        };
        jobs.into_iter().map(of_job).collect()
    }

    fn window(&self, job: &str, range: Range<usize>) -> TickWindow {
        let ticks = self.of_job(job);
        let start = ticks.get(range.start).filter(|_| range.start > 0).map_or(0, |(seq, ..)| *seq);
        TickWindow {
            job: job.to_owned(),
            ticks: ticks[range.clone()].iter().map(|(.., slot)| slot.clone()).collect(),
            events: start..ticks.get(range.end).map_or(u64::MAX, |(seq, ..)| *seq),
            left_out: (range.start, ticks.len() - range.end),
        }
    }
}

impl TickWindow {
    /// The numbers of its ticks among those of the job.
    pub fn numbers(&self) -> Range<usize> {
        self.left_out.0..self.left_out.0 + self.ticks.len()
    }

    /// `results` are the judge's. `shared` is the earliest clock of the jobs on one axis. Also returns the clock, which
    /// tells where any other event lies.
    pub fn timeline(
        &self,
        log: &[Event],
        index: &LogIndex,
        results: &[TickResult],
        shared: Option<&StageClock>,
    ) -> Option<(Timeline, StageClock)> {
        let part = index.part_with(log, &self.ticks);
        let excerpt = LogExcerpt::of_ticks(&part, &self.job, &self.ticks)?;
        let mut clock = StageClock::of_log(&part, &excerpt)?;
        if let Some(shared) = shared {
            clock = clock.set_by(shared);
        }
        let mut timeline = super::read(&excerpt, &in_order(excerpt.events.iter().copied()), &clock, &[], results);
        timeline.ticks_left_out = self.left_out;
        // A slow reading of the store can begin before the next tick, and yet find that tick's hold.
        let is_next =
            |mark: &mut Mark| (mark.kind, mark.edge) == (MarkKind::Hold, ItemEdge::Begins) && self.left_out.1 > 0;
        if timeline.marks.pop_if(is_next).is_some() {
            timeline.end_ms = timeline.marks.last().map_or(timeline.end_ms, |mark| mark.time_ms);
        }
        Some((timeline, clock))
    }
}
