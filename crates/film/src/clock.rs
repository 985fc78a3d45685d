//! The clock on the stage: the run's clock, as it is set when a film's first tick fires. Within a film it is never set,
//! so that the time between two frames is the difference of their times.

use std::ops::RangeInclusive;

use domain::action::Action;
use domain::event::Kind;
use domain::ids::Slot;
use domain::log_model::RunClock;

use crate::excerpt::LogExcerpt;
use crate::focus::slot_of;

/// How long before its first tick a film opens.
pub(crate) const OPENING_MS: i64 = 1000;

/// Converts times of the log, in microseconds, into the time that the stage shows, in milliseconds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StageClock {
    run: RunClock,
    /// What this clock reads, less [`RunClock::elapsed_ms`].
    offset_ms: i64,
    /// What it reads at the film's first tick or call.
    pub(crate) origin_ms: i64,
    /// Whether a script or a learner chose the time of that tick. The clock then waits for it.
    pub(crate) is_scripted: bool,
}

impl StageClock {
    /// A clock that waits for a tick at `tick_ms`.
    pub(crate) fn before(tick_ms: i64) -> StageClock {
        StageClock { origin_ms: tick_ms, is_scripted: true, ..StageClock::default() }
    }

    pub(crate) fn of(run: &RunClock, excerpt: &LogExcerpt) -> StageClock {
        let setup = &excerpt.setup;
        let is_on_timers = setup.application.is_some() || (setup.cron && setup.start_time.is_none());
        let find = |is_wanted: fn(&Kind) -> bool| excerpt.events.iter().find(|event| is_wanted(&event.kind));

        let first_move = find(|kind| is_call(kind) || slot_of(kind).is_some());
        let origin = first_move.or_else(|| find(|kind| matches!(kind, Kind::TimeSet { .. })));
        let is_scripted = origin.is_some_and(|event| !is_on_timers && !is_call(&event.kind));

        let origin_us = origin.or(excerpt.events.first()).map_or(0, |event| event.at_us);
        let origin_ms = run.time_ms(origin_us);
        let offset_ms = origin_ms.saturating_sub(run.elapsed_ms(origin_us));
        StageClock { run: run.clone(), offset_ms, origin_ms, is_scripted }
    }

    /// What the clock reads at a time of the log.
    pub fn ms(&self, at_us: u64) -> i64 {
        self.offset_ms.saturating_add(self.run.elapsed_ms(at_us))
    }

    pub(crate) fn tick_ms(&self, slot: &Slot) -> i64 {
        self.run.tick_ms(slot)
    }

    /// The time between two readings, without the time that a script's steps really take.
    pub fn story_ms(&self, from_ms: i64, until_ms: i64) -> u64 {
        self.run.story_ms(from_ms.saturating_sub(self.offset_ms), until_ms.saturating_sub(self.offset_ms))
    }

    pub(crate) fn skips_within(&self, times_us: RangeInclusive<u64>) -> bool {
        self.run.skipped_between(times_us.start().saturating_sub(1), *times_us.end()) > 0
    }
}

fn is_call(kind: &Kind) -> bool {
    matches!(kind, Kind::StepBegan { action: Action::Call(_), .. })
}
