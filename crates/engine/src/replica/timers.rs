//! Finds the slots that are due. Each replica sets one timer per schedule, using its own wall clock and the schedule's
//! time zone. A slot is identified by its fire time and does not depend on when a process was started. [`Timers::due`]
//! handles slots that were missed because the replica was stopped or its clock was set ahead.

use std::collections::{BTreeMap, BTreeSet};

use locks::catalog::{Misfire, Schedule};
use locks::ids::Slot;
use locks::setup::{LOCAL_TIME, PROCESS_START, Setup};
use scenario::cron::timetable::Timetable;

/// How late a timer may fire before its slot counts as missed under the misfire policy `skip`.
const GRACE_MS: i64 = 1000;

/// The maximum number of a schedule's overdue slots to handle at once, not counting the first. Further ones are
/// skipped, because a clock jump can make a year of slots overdue.
const MAX_LISTED: usize = 100;
/// Number of fired slots that are remembered per schedule, so that a clock that is set back does not run them again.
const MAX_REMEMBERED: usize = 10_000;

#[derive(Default)]
pub(super) struct Timers {
    bound: Vec<BoundSchedule>,
    /// The times of the slots that have already fired, keyed by schedule.
    fired: BTreeMap<String, BTreeSet<i64>>,
    /// The wall clock at the last check.
    last_ms: i64,
    /// The time from which intervals are counted, in milliseconds since the Unix epoch. Set only in the deliberately
    /// broken variant `binder/process-start`.
    counts_from_ms: Option<i64>,
    /// Set only for the broken variant `binder/local-time`: timers fire whenever the local time matches, even twice
    /// when daylight saving time ends.
    ignores_clock_changes: bool,
    /// Simulates outdated time zone data: maps a time zone to the zone whose rules the replica uses instead.
    zone_rules: BTreeMap<String, String>,
}

struct BoundSchedule {
    schedule: String,
    timetable: Timetable,
    misfire: Misfire,
    /// The offset added to the schedule's fire times. It is 0, except in the deliberately broken variant
    /// `binder/process-start`.
    shift_ms: i64,
    /// The next fire time, in milliseconds since the Unix epoch. `None` if the schedule never fires again.
    next_ms: Option<i64>,
}

/// Slots whose time has come, ordered by fire time.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Due {
    /// The slots to run now, including late ones.
    pub(super) run: Vec<Slot>,
    /// Late slots that run one after the other, under the misfire rule `all`.
    pub(super) backlog: Vec<Slot>,
    /// Missed slots that are not run.
    pub(super) missed: Vec<Slot>,
    /// For each schedule that missed more than `MAX_LISTED` slots: the first slot that is left out of the lists above.
    pub(super) unlisted: Vec<Slot>,
}

impl BoundSchedule {
    fn new(schedule: &Schedule, timers: &Timers) -> Result<BoundSchedule, String> {
        let zone = timers.zone_rules.get(&schedule.time_zone).unwrap_or(&schedule.time_zone);
        let mut timetable =
            Timetable::new(&schedule.cron, zone).map_err(|error| format!("schedule {}: {error}", schedule.name))?;
        if timers.ignores_clock_changes {
            timetable = timetable.ignoring_clock_changes();
        }
        let misfire = schedule.misfire;
        let before = timers.counts_from_ms.and_then(|from_ms| Some(from_ms - timetable.at_or_before(from_ms)?));
        let (schedule, shift_ms) = (schedule.name.clone(), before.unwrap_or_default());
        Ok(BoundSchedule { schedule, timetable, misfire, shift_ms, next_ms: None })
    }

    fn after(&self, ms: i64) -> Option<i64> {
        Some(self.timetable.after(ms - self.shift_ms)? + self.shift_ms)
    }

    /// Sets the timer to the first fire time after `after_ms` that is not in `fired`.
    fn set(&mut self, after_ms: i64, fired: Option<&BTreeSet<i64>>) {
        self.next_ms = self.after(after_ms);
        while let Some(next_ms) = self.next_ms.filter(|ms| fired.is_some_and(|fired| fired.contains(ms))) {
            self.next_ms = self.after(next_ms);
        }
    }

    fn slot(&self, fire_ms: i64) -> Slot {
        Slot { schedule: self.schedule.clone(), fire_ms }
    }
}

impl Timers {
    pub(super) fn new(setup: &Setup, replica: &str, started_ms: i64) -> Timers {
        Timers {
            counts_from_ms: setup.has_broken(PROCESS_START).then_some(started_ms),
            ignores_clock_changes: setup.has_broken(LOCAL_TIME),
            zone_rules: setup.replica.get(replica).map(|own| own.zone_rules.clone()).unwrap_or_default(),
            ..Timers::default()
        }
    }

    /// Rewinds the timers of `schedules` to `since_ms`, so that the slots since then become overdue.
    pub(super) fn rewind(&mut self, schedules: &[String], since_ms: i64) {
        for bound in self.bound.iter_mut().filter(|bound| schedules.contains(&bound.schedule)) {
            bound.set(since_ms, self.fired.get(&bound.schedule));
        }
    }

    /// Sets the timers for a new catalog. Invalid schedules are skipped, and their errors are returned.
    pub(super) fn bind(&mut self, catalog: &[Schedule], now_ms: i64) -> Vec<String> {
        let (mut bound, mut problems) = (Vec::new(), Vec::new());
        for schedule in catalog.iter().filter(|schedule| !schedule.paused) {
            match BoundSchedule::new(schedule, self) {
                Ok(one) => bound.push(one),
                Err(problem) => problems.push(problem),
            }
        }
        self.bound = bound;
        self.reset(now_ms);
        problems
    }

    /// Sets each timer to its next fire time after `now_ms`. Overdue slots are skipped.
    pub(super) fn reset(&mut self, now_ms: i64) {
        self.last_ms = now_ms;
        for bound in &mut self.bound {
            bound.set(now_ms, self.fired.get(&bound.schedule));
        }
    }

    /// When the next slot is due.
    pub(super) fn next_ms(&self) -> Option<i64> {
        self.bound.iter().filter_map(|bound| bound.next_ms).min()
    }

    /// Returns the slots that are due. The schedule's misfire rule decides which overdue slots still run.
    pub(super) fn due(&mut self, now_ms: i64) -> Due {
        if now_ms < self.last_ms {
            // The clock was set back, so some slots are due again. Run only those that have not run yet.
            self.reset(now_ms);
        }
        self.last_ms = now_ms;
        let mut due = Due::default();
        for bound in &mut self.bound {
            let fired = self.fired.entry(bound.schedule.clone()).or_default();
            for nth in 0.. {
                let Some(fire_ms) = bound.next_ms.filter(|fire_ms| *fire_ms <= now_ms) else { break };
                let (slot, is_on_time) = (bound.slot(fire_ms), now_ms - fire_ms < GRACE_MS);
                match bound.misfire {
                    _ if nth > MAX_LISTED && !is_on_time => {
                        due.unlisted.push(slot);
                        bound
                            .set(if bound.misfire == Misfire::First { now_ms } else { now_ms - GRACE_MS }, Some(fired));
                        continue;
                    }
                    Misfire::First if nth > 0 => due.missed.push(slot),
                    Misfire::Skip if !is_on_time => due.missed.push(slot),
                    rule => {
                        let is_catching_up = rule == Misfire::All && (nth > 0 || !is_on_time);
                        if is_catching_up { &mut due.backlog } else { &mut due.run }.push(slot);
                        fired.insert(fire_ms);
                        if fired.len() > MAX_REMEMBERED {
                            fired.pop_first();
                        }
                    }
                }
                bound.set(fire_ms, Some(fired));
            }
        }
        for slots in [&mut due.run, &mut due.missed] {
            slots.sort_by_key(|slot| slot.fire_ms);
        }
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn schedule(name: &str, cron: &str, time_zone: &str) -> Schedule {
        Schedule { time_zone: time_zone.to_owned(), ..Schedule::new(name, cron) }
    }

    /// 2025-11-29 22:10:00 UTC.
    const NOW: i64 = 1_764_454_200_000;

    fn bound(cron: &str, zone: &str, now_ms: i64) -> Timers {
        let mut timers = Timers::default();
        assert_eq!(timers.bind(&[schedule("s", cron, zone)], now_ms), Vec::<String>::new());
        timers
    }

    /// Returns each slot's fire time in seconds after `NOW`.
    fn seconds(slots: &[Slot]) -> Vec<i64> {
        slots.iter().map(|slot| (slot.fire_ms - NOW) / 1_000).collect()
    }

    #[test]
    fn slots_do_not_depend_on_when_the_process_started() {
        for started in [NOW + 1, NOW + 2_345, NOW + 4_999] {
            let mut timers = bound("*/5 * * * * *", "UTC", started);
            assert_eq!(timers.next_ms(), Some(NOW + 5_000));
            assert_eq!(timers.due(NOW + 4_999), Due::default());
            assert_eq!(timers.due(NOW + 5_012).run, vec![Slot { schedule: "s".to_owned(), fire_ms: NOW + 5_000 }]);
            assert_eq!(timers.next_ms(), Some(NOW + 10_000));
        }
    }

    #[test]
    fn intervals_do_not_depend_on_when_the_process_started() {
        for started in [NOW + 1, NOW + 31_000] {
            let mut timers = bound("@every 45s +15s", "UTC", started);
            // The timer fires 15 s after each multiple of 45 s since the Unix epoch. `NOW` is one of these times.
            assert_eq!(timers.next_ms(), Some(NOW + 45_000));
            assert_eq!(seconds(&timers.due(NOW + 45_001).run), [45]);
            assert_eq!(timers.next_ms(), Some(NOW + 90_000));
        }
    }

    #[test]
    fn process_start_variant_gives_each_process_its_own_slots() {
        let [one, other] = [NOW + 1_200, NOW + 1_201].map(|started| {
            let mut timers = Timers { counts_from_ms: Some(started), ..Timers::default() };
            timers.bind(&[schedule("s", "*/5 * * * * *", "UTC")], started + 300);
            let first = timers.next_ms().unwrap();
            timers.due(first + 10);
            [first, timers.next_ms().unwrap()].map(|fire_ms| fire_ms - NOW)
        });
        assert_eq!((one, other), ([6_200, 11_200], [6_201, 11_201]));
    }

    #[test]
    fn after_a_jump_the_first_slot_runs_late_and_the_others_are_missed() {
        let mut timers = bound("*/5 * * * * *", "UTC", NOW);
        let due = timers.due(NOW + 21_000);
        assert_eq!((seconds(&due.run), seconds(&due.missed)), (vec![5], vec![10, 15, 20]));
        assert_eq!(due.unlisted, []);
        assert_eq!(timers.next_ms(), Some(NOW + 25_000));
    }

    #[test]
    fn a_clock_that_is_set_back_runs_each_slot_exactly_once() {
        let mut timers = bound("*/5 * * * * *", "UTC", NOW);
        assert_eq!(seconds(&timers.due(NOW + 5_000).run), [5]);
        assert_eq!(seconds(&timers.due(NOW + 22_000).run), [10]);
        assert_eq!(seconds(&timers.due(NOW + 25_000).run), [25]);
        assert_eq!(timers.due(NOW + 1_000), Due::default());
        assert_eq!(timers.next_ms(), Some(NOW + 15_000), "the slots at 5 s and 10 s have run already");
        assert_eq!(seconds(&timers.due(NOW + 15_000).run), [15]);
        assert_eq!(seconds(&timers.due(NOW + 20_000).run), [20]);
        assert_eq!(timers.next_ms(), Some(NOW + 30_000), "the slot at 25 s has run already");
    }

    #[test]
    fn a_new_catalog_does_not_run_a_slot_twice() {
        let mut timers = bound("*/5 * * * * *", "UTC", NOW);
        timers.due(NOW + 5_000);
        timers.bind(&[schedule("s", "* * * * * *", "UTC")], NOW + 4_000);
        assert_eq!(timers.next_ms(), Some(NOW + 6_000));
    }

    #[test]
    fn a_jump_of_a_year_lists_only_some_missed_slots() {
        let mut timers = bound("* * * * * *", "UTC", NOW);
        let now_ms = NOW + 365 * 86_400_000;
        let due = timers.due(now_ms);
        assert_eq!((seconds(&due.run), due.missed.len()), (vec![1], MAX_LISTED));
        assert_eq!(seconds(&due.unlisted), [MAX_LISTED as i64 + 2]);
        assert_eq!(timers.next_ms(), Some(now_ms + 1_000));
    }

    #[test]
    fn misfire_rule_decides_which_overdue_slots_run() {
        let after_jump = |misfire, now_ms| {
            let mut timers = Timers::default();
            timers.bind(&[Schedule { misfire, ..Schedule::new("s", "*/5 * * * * *") }], NOW);
            let due = timers.due(NOW + now_ms);
            [seconds(&due.run), seconds(&due.backlog), seconds(&due.missed)]
        };
        assert_eq!(after_jump(Misfire::All, 15_010), [vec![], vec![5, 10, 15], vec![]]);
        assert_eq!(after_jump(Misfire::Skip, 15_010), [vec![15], vec![], vec![5, 10]]);
        assert_eq!(after_jump(Misfire::Skip, 17_000), [vec![], vec![], vec![5, 10, 15]]);
        assert_eq!(after_jump(Misfire::Skip, 86_400_000)[0], [86_400]);
    }

    #[test]
    fn a_cron_step_may_start_at_any_value() {
        let mut timers = bound("1/5 * * * * *", "UTC", NOW);
        assert_eq!(timers.due(NOW + 1_000).run.len(), 1);
        assert_eq!(timers.next_ms(), Some(NOW + 6_000));
    }

    #[test]
    fn fire_times_use_the_time_zone_of_the_schedule() {
        let berlin = bound("0 0 6 * * *", "Europe/Berlin", NOW).next_ms();
        let utc = bound("0 0 6 * * *", "UTC", NOW).next_ms();
        assert_eq!(utc.zip(berlin).map(|(utc, berlin)| utc - berlin), Some(3_600_000));
    }

    #[test]
    fn invalid_schedules_are_reported_and_the_others_are_bound() {
        let mut timers = Timers::default();
        let problems = timers.bind(
            &[
                schedule("bad", "every day", "UTC"),
                schedule("uneven", "@every now and then", "UTC"),
                schedule("lost", "* * * * * *", "Mars/Base"),
                schedule("good", "* * * * * *", "UTC"),
            ],
            NOW,
        );
        assert_eq!(problems.len(), 3);
        assert_eq!(timers.due(NOW + 1_000).run.len(), 1);
    }
}
