//! Tests that the judge stays fast on long logs.

use std::time::Duration;

use nix::time::{ClockId, clock_gettime};

use super::*;

/// Builds a log in which nine replicas run every slot at once, without a lock. That gives 36 overlapping pairs per
/// slot.
fn crowd(events: usize) -> TestLog {
    let mut log = TestLog::default();
    let mut n: u32 = 0;
    while log.events.len() < events {
        n += 1;
        let ms = u64::from(n) * 1000;
        for replica in ["A", "B", "C", "D", "E", "F", "G", "H", "I"] {
            let attempt = format!("{replica}.1.{n}");
            log.due(ms, &attempt, i64::from(n)).acquired(ms + 1, &attempt, Some(n.into()), Some(ms + 900));
            log.entered(ms + 2, &attempt).accepted(ms + 300, &attempt, i64::from(n), Some(n.into()));
            log.left(ms + 350, &attempt).command("release", &attempt, [ms + 351, ms + 353], Some(ms + 352), 0);
            log.finished(ms + 354, &attempt, i64::from(n), Outcome::Executed);
        }
    }
    log
}

/// Runs `work` five times and returns the lowest CPU time. Unlike wall time, CPU time excludes other processes.
fn processor_time<T>(work: impl Fn() -> T) -> Duration {
    let now = || Duration::from(clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).unwrap());
    let measure = |_| {
        let began = now();
        work();
        now() - began
    };
    (0..5).map(measure).min().unwrap_or_default()
}

#[test]
fn time_grows_no_faster_than_the_log() {
    let (short, long) = (crowd(8000), crowd(64_000));
    let judge = long.judge();
    let verdict = judge.verdict();
    assert_eq!(verdict.overlaps.len(), verdict.effects_per_slot.len() * 36);
    // Eight times as many events take about eight times as long. With quadratic cost it would be 64 times.
    let reading = [processor_time(|| short.judge()), processor_time(|| long.judge())];
    assert!(reading[1] < reading[0] * 32, "reading took {reading:?}");
    let short = short.judge();
    let judging = [processor_time(|| short.verdict()), processor_time(|| judge.verdict())];
    assert!(judging[1] < judging[0] * 32, "verdicts took {judging:?}");
}

#[test]
fn number_of_overlaps_is_limited() {
    let mut log = TestLog::default();
    for n in 1..=3000 {
        log.entered(n, &format!("A.1.{n}"));
    }
    log.ended(4000);
    assert_eq!(log.verdict().overlaps.len(), crate::judge::overlap::MAX_OVERLAPS);
}
