//! Tests of runs during which the machine slept. The timers tick every second, and the lease is 3000 ms.

use super::*;
use crate::outcome::TickOutcome;
use crate::setup::Setup;

/// The machine falls asleep at 1500 ms, for a minute. Returns the log and the time at which it goes on.
fn after_sleep(skipped_ms: u64) -> (TestLog, u64) {
    let mut log = TestLog { period_ms: 1000, ..TestLog::default() };
    log.began("live", None, Setup::default()).add(1500, Source::Runner, Kind::Slept { ms: 60_000, skipped_ms });
    (log, 61_500 - skipped_ms)
}

#[test]
fn the_clock_counts_a_sleep_once_and_names_each_tick_of_it() {
    for skipped_ms in [60_000, 0] {
        let (log, awake_ms) = after_sleep(skipped_ms);
        let clock = RunClock::of(&log.events);
        let later_us = (awake_ms + 500) * 1000;

        assert_eq!((clock.time_ms(1_000_000), clock.time_ms(later_us)), (1000, 62_000));
        assert_eq!((clock.wall_ms(later_us), clock.log_time_us(62_000)), (Some(62_000), Some(later_us)));
        for fire_ms in [1000, 2000, 61_000, 62_000] {
            assert_eq!(clock.tick_ms(&slot(fire_ms)), fire_ms);
        }
    }
}

#[test]
fn the_ticks_of_a_sleep_are_neither_unpaid_nor_late() {
    for skipped_ms in [60_000, 0] {
        let (mut log, ms) = after_sleep(skipped_ms);
        log.due(ms + 1, "A.1.1", 2).finished(ms + 1, "A.1.1", 2, Outcome::Skipped);
        log.due(ms + 2, "A.1.2", 3).settled(ms + 200, "A.1.2", 3, EffectAnswer::Accepted);
        log.finished(ms + 201, "A.1.2", 3, Outcome::Executed);
        log.due(ms + 500, "A.1.3", 62).finished(ms + 501, "A.1.3", 62, Outcome::Skipped).ended(ms + 2000);

        let verdict = log.verdict();
        let ticks: Vec<_> = verdict.ticks.iter().map(|tick| (tick.slot.fire_ms, tick.outcome)).collect();
        assert_eq!(ticks, [(3000, Some(TickOutcome::Once)), (62_000, Some(TickOutcome::Never))]);
        assert_eq!(verdict.disturbances, [Disturbance::Sleep]);
    }
}
