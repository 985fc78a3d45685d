//! The clock on the stage. It also counts the time that a run has skipped.

use std::ops::RangeInclusive;

use domain::action::Action;
use domain::event::{Event, Kind};

use crate::excerpt::LogExcerpt;
use crate::focus::slot_of;

/// How long before its first tick a film opens.
pub(crate) const OPENING_MS: i64 = 1000;

/// Converts times of the log, in microseconds, into the time that the stage shows, in milliseconds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StageClock {
    /// The log time at which the clock is anchored: that of the first tick or call, if there is one.
    origin_us: u64,
    /// What the clock reads at that moment.
    pub(crate) origin_ms: i64,
    /// Whether a script chose the time of the first tick. The clock then waits for that tick.
    pub(crate) is_scripted: bool,
    /// When time was skipped, and how many milliseconds.
    skips: Vec<(u64, u64)>,
}

impl StageClock {
    /// A clock that waits for a tick at `tick_ms`.
    pub(crate) fn before(tick_ms: i64) -> StageClock {
        StageClock { origin_us: u64::MAX, origin_ms: tick_ms, is_scripted: true, skips: Vec::new() }
    }

    /// `None` if the log does not begin with its run's set-up.
    pub(crate) fn of_log(log: &[&Event], excerpt: &LogExcerpt) -> Option<StageClock> {
        let Event { at_us, kind: Kind::Began { wall_ms, .. } | Kind::Undone { wall_ms, .. }, .. } = log.first()? else {
            return None;
        };
        let wall_clock = StageClock { origin_us: *at_us, origin_ms: *wall_ms, ..StageClock::default() };
        let setup = &excerpt.setup;
        let is_on_timers = setup.application.is_some() || (setup.cron && setup.start_time.is_none());
        let before_first_tick = excerpt.events.iter().take_while(|event| slot_of(&event.kind).is_none());
        let earlier_events = excerpt.lead_in.iter().chain(before_first_tick);
        let skipped_before_ms = earlier_events.copied().map(skip_ms).fold(0, i64::saturating_add_unsigned);
        let first_move_clock = excerpt.events.iter().find_map(|event| {
            let (origin_ms, is_scripted) = match (&event.kind, slot_of(&event.kind)) {
                (Kind::StepBegan { action: Action::Call(_), .. }, _) => (0, false),
                (_, Some(_)) if is_on_timers => (wall_clock.ms(event.at_us), false),
                (_, slot) => (slot?.fire_ms.saturating_add(skipped_before_ms), true),
            };
            Some(StageClock { origin_us: event.at_us, origin_ms, is_scripted, skips: Vec::new() })
        });
        let script_clock = || {
            excerpt.events.iter().find_map(|event| match event.kind {
                Kind::TimeSet { time_ms } => Some(StageClock::before(time_ms)),
                _ => None,
            })
        };
        let skips = time_skips(excerpt.lead_in.iter().chain(&excerpt.events).copied());
        Some(StageClock { skips, ..first_move_clock.or_else(script_clock).unwrap_or(wall_clock) })
    }

    /// What the clock reads at a time of the log.
    pub fn ms(&self, at_us: u64) -> i64 {
        let since_ms = self.elapsed_with_skips_ms(at_us).saturating_sub(self.elapsed_with_skips_ms(self.origin_us));
        self.origin_ms.saturating_add(since_ms)
    }

    /// Timers fire by the machine's clock, which no skip moves. So the film of each of their ticks begins at that time.
    pub(crate) fn timers_ms(&self, at_us: u64) -> Option<i64> {
        let since_ms = (at_us / 1000).cast_signed().saturating_sub((self.origin_us / 1000).cast_signed());
        (!self.is_scripted).then(|| self.origin_ms.saturating_add(since_ms))
    }

    /// Of the clocks of several jobs in one run, the one that the others can follow.
    pub fn earliest<'a>(clocks: impl Iterator<Item = &'a StageClock>) -> Option<&'a StageClock> {
        clocks.min_by_key(|clock| clock.origin_us)
    }

    /// This clock with the origin of an earlier job's clock. On timers, a clock would otherwise count only the skips
    /// since its own first tick.
    pub(crate) fn aligned_with(self, earliest: &StageClock) -> StageClock {
        if self.is_scripted || earliest.is_scripted { self } else { StageClock { skips: self.skips, ..*earliest } }
    }

    pub(crate) fn skips_within(&self, times_us: RangeInclusive<u64>) -> bool {
        self.skips.iter().any(|(skip_us, _)| times_us.contains(skip_us))
    }

    fn elapsed_with_skips_ms(&self, at_us: u64) -> i64 {
        let skipped = self.skips.iter().filter(|(skip_us, _)| *skip_us <= at_us);
        skipped.fold((at_us / 1000).cast_signed(), |sum, (_, ms)| sum.saturating_add_unsigned(*ms))
    }
}

/// The time after which a tick is named, if it was planned for `planned_ms` and fires at `now_ms`. A script takes a
/// moment to fire a tick, which must not turn 02:01 into 02:01:01.
pub(crate) fn tick_ms(planned_ms: i64, now_ms: i64) -> i64 {
    const SCRIPT_LAG_MS: i64 = 10_000;
    let is_on_the_minute = planned_ms % 60_000 == 0 && now_ms.saturating_sub(planned_ms) < SCRIPT_LAG_MS;
    if is_on_the_minute { planned_ms } else { now_ms.max(planned_ms) }
}

/// The time that an event skips.
pub(crate) fn skip_ms(event: &Event) -> u64 {
    match event.kind {
        Kind::StepBegan { action: Action::Elapse { ms }, .. } => ms,
        _ => 0,
    }
}

/// The log time and the length in milliseconds of each skip: the `elapse` steps that did not fail, and the time that a
/// replay has repeated.
fn time_skips<'a>(events: impl Iterator<Item = &'a Event>) -> Vec<(u64, u64)> {
    let mut skips = Vec::new();
    for event in events {
        match &event.kind {
            Kind::StepBegan { step, action: Action::Elapse { ms } } => skips.push((Some(*step), (event.at_us, *ms))),
            Kind::TimeRepeated { ms } => skips.push((None, (event.at_us, *ms))),
            Kind::StepEnded { step, problem: Some(_) } => _ = skips.pop_if(|(skip, _)| *skip == Some(*step)),
            _ => {}
        }
    }
    skips.into_iter().map(|(_, skip)| skip).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_script_does_not_rename_a_tick_but_skipped_time_does() {
        assert_eq!([59_000, 61_200, 660_000].map(|now_ms| tick_ms(60_000, now_ms)), [60_000, 60_000, 660_000]);
        assert_eq!(tick_ms(5000, 7000), 7000);
    }
}
