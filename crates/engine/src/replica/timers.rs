//! Finds the slots that are due. Each replica sets one timer per schedule, using its own wall clock and the schedule's
//! time zone. A slot is identified by its fire time and does not depend on when a process was started. [`Timers::due`]
//! handles slots that were missed because the replica was stopped or its clock was set ahead.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use domain::catalog::{Misfire, Schedule};
use domain::ids::Slot;
use domain::setup::{LOCAL_TIME, NO_MEMORY, PROCESS_START, Setup};
use scenario::cron::InvalidSchedule;
use scenario::cron::timetable::Timetable;

/// A slot that is less late than this is on time. It is also the default grace time of the misfire rule `skip`.
const ON_TIME_MS: i64 = 1000;

/// The maximum number of a schedule's late slots that run one after the other.
const MAX_CATCH_UP_SLOTS: usize = 101;
/// The maximum number of missed slots to log at once, because a clock jump can make a year of slots overdue. The
/// schedules that are overdue share it, but each may log `MIN_LOGGED_MISSES`.
const MAX_LOGGED_MISSES: usize = 1000;
const MIN_LOGGED_MISSES: usize = 100;
/// Number of fired slots that are remembered per schedule, so that a clock that is set back does not run them again.
const MAX_REMEMBERED_SLOTS: usize = 10_000;

#[derive(Default)]
pub(super) struct Timers {
    bound: Vec<BoundSchedule>,
    /// The times of the slots that have already fired, keyed by schedule.
    fired: BTreeMap<String, BTreeSet<i64>>,
    /// The wall clock at the last check.
    last_ms: i64,
    /// The time from which intervals are counted, in milliseconds since the Unix epoch. Set only in the deliberately
    /// broken variant `binder/process-start`.
    interval_origin_ms: Option<i64>,
    /// Set only for the broken variant `binder/local-time`: timers fire whenever the local time matches, even twice
    /// when daylight saving time ends.
    ignores_clock_changes: bool,
    /// Set only for the broken variant `binder/no-memory`: `fired` stays empty.
    forgets_slots: bool,
    /// Simulates outdated time zone data: maps a time zone to the zone whose rules the replica uses instead.
    zone_rules: BTreeMap<String, String>,
}

struct BoundSchedule {
    schedule: String,
    timetable: Timetable,
    misfire: Misfire,
    /// A slot that is this late never runs.
    grace_ms: Option<i64>,
    /// The offset added to the schedule's fire times. It is 0, except in the deliberately broken variant
    /// `binder/process-start`.
    shift_ms: i64,
    /// The next fire time, in milliseconds since the Unix epoch. `None` if the schedule never fires again.
    next_ms: Option<i64>,
}

/// Slots whose time has come, ordered by fire time.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct DueSlots {
    /// The slots to run now, including late ones.
    pub(super) run: Vec<Slot>,
    /// Late slots that run one after the other, under the misfire rules `all` and `skip`.
    pub(super) backlog: Vec<Slot>,
    /// Missed slots that are not run.
    pub(super) missed: Vec<Slot>,
    /// For each schedule that missed more slots than are logged: the first slot that is left out of the lists above.
    pub(super) unlisted: Vec<Slot>,
}

impl BoundSchedule {
    fn new(schedule: &Schedule, timers: &Timers) -> Result<BoundSchedule, InvalidSchedule> {
        let zone = timers.zone_rules.get(&schedule.time_zone).unwrap_or(&schedule.time_zone);
        let mut timetable = Timetable::in_dialect(&schedule.cron, zone, schedule.dialect)?;
        if timers.ignores_clock_changes {
            timetable = timetable.ignoring_clock_changes();
        }
        let misfire = schedule.misfire;
        let grace_ms =
            schedule.misfire_grace_ms.map(u64::cast_signed).or((misfire == Misfire::Skip).then_some(ON_TIME_MS));
        let offset_ms = timers.interval_origin_ms.and_then(|from_ms| Some(from_ms - timetable.at_or_before(from_ms)?));
        let (schedule, shift_ms) = (schedule.name.clone(), offset_ms.unwrap_or_default());
        Ok(BoundSchedule { schedule, timetable, misfire, grace_ms, shift_ms, next_ms: None })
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

    /// The fire times after `after_ms` and up to `now_ms` that have not fired yet.
    fn unfired_between(&self, after_ms: i64, now_ms: i64, fired: &BTreeSet<i64>) -> impl Iterator<Item = i64> {
        let times = successors(self.after(after_ms), |ms| self.after(*ms));
        times.take_while(move |ms| *ms <= now_ms).filter(|ms| !fired.contains(ms))
    }

    /// The fire times from `oldest_ms` to `now_ms` that the misfire rule runs, in ascending order.
    fn misfires_to_run(&self, oldest_ms: i64, now_ms: i64, fired: &BTreeSet<i64>) -> Vec<i64> {
        let too_old_ms = self.grace_ms.map_or(i64::MIN, |grace_ms| now_ms - grace_ms).max(oldest_ms - 1);
        let in_grace = self.unfired_between(too_old_ms, now_ms, fired);
        match self.misfire {
            Misfire::First => in_grace.take(1).collect(),
            Misfire::Latest => {
                let latest_ms = self.timetable.at_or_before(now_ms - self.shift_ms).map(|ms| ms + self.shift_ms);
                latest_ms.into_iter().filter(|ms| *ms > too_old_ms && !fired.contains(ms)).collect()
            }
            Misfire::All | Misfire::Skip => {
                let mut times: Vec<i64> = in_grace.take(MAX_CATCH_UP_SLOTS).collect();
                let last_ms = times.last().copied().unwrap_or(too_old_ms);
                times.extend(self.unfired_between(last_ms.max(now_ms - ON_TIME_MS), now_ms, fired));
                times
            }
        }
    }

    fn slot(&self, fire_ms: i64) -> Slot {
        Slot { schedule: self.schedule.clone(), fire_ms }
    }
}

impl Timers {
    pub(super) fn new(setup: &Setup, replica: &str, started_ms: i64) -> Timers {
        Timers {
            interval_origin_ms: setup.has_broken(PROCESS_START).then_some(started_ms),
            ignores_clock_changes: setup.has_broken(LOCAL_TIME),
            forgets_slots: setup.has_broken(NO_MEMORY),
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
                Ok(timer) => bound.push(timer),
                Err(error) => problems.push(format!("schedule {}: {error}", schedule.name)),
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
    pub(super) fn due(&mut self, now_ms: i64) -> DueSlots {
        if now_ms < self.last_ms {
            // The clock was set back, so some slots are due again. Run only those that have not run yet.
            self.reset(now_ms);
        }
        self.last_ms = now_ms;
        let mut due = DueSlots::default();
        let overdue = self.bound.iter().filter(|bound| bound.next_ms.is_some_and(|ms| ms <= now_ms)).count();
        let max_listed = (MAX_LOGGED_MISSES / overdue.max(1)).max(MIN_LOGGED_MISSES);
        for bound in &mut self.bound {
            let Some(oldest_ms) = bound.next_ms.filter(|ms| *ms <= now_ms) else { continue };
            let fired = self.fired.entry(bound.schedule.clone()).or_default();
            let to_run = bound.misfires_to_run(oldest_ms, now_ms, fired);
            let others = bound.unfired_between(oldest_ms - 1, now_ms, fired).filter(|ms| !to_run.contains(ms));
            let mut missed: Vec<Slot> = others.take(max_listed + 1).map(|ms| bound.slot(ms)).collect();
            due.unlisted.extend(missed.drain(max_listed.min(missed.len())..));
            due.missed.append(&mut missed);

            let is_late = to_run.first().is_some_and(|ms| now_ms - ms >= ON_TIME_MS);
            let is_catching_up = is_late && matches!(bound.misfire, Misfire::All | Misfire::Skip);
            let destination = if is_catching_up { &mut due.backlog } else { &mut due.run };
            destination.extend(to_run.iter().map(|ms| bound.slot(*ms)));
            if !self.forgets_slots {
                fired.extend(to_run);
            }
            while fired.len() > MAX_REMEMBERED_SLOTS {
                fired.pop_first();
            }
            bound.set(now_ms, Some(fired));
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
            assert_eq!(timers.due(NOW + 4_999), DueSlots::default());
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
            let mut timers = Timers { interval_origin_ms: Some(started), ..Timers::default() };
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
        assert_eq!(timers.due(NOW + 1_000), DueSlots::default());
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
        assert_eq!((seconds(&due.run), due.missed.len()), (vec![1], MAX_LOGGED_MISSES));
        assert_eq!(seconds(&due.unlisted), [MAX_LOGGED_MISSES as i64 + 2]);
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

    /// The slots that run and the number of missed ones, when a schedule with a slot every 5 s is checked at `now_s`.
    fn after_downtime(misfire: Misfire, misfire_grace_ms: Option<u64>, now_s: i64) -> (Vec<i64>, usize) {
        let mut timers = Timers::default();
        timers.bind(&[Schedule { misfire, misfire_grace_ms, ..Schedule::new("s", "*/5 * * * * *") }], NOW);
        let due = timers.due(NOW + now_s * 1000);
        (seconds(&[due.run, due.backlog].concat()), due.missed.len())
    }

    #[test]
    fn latest_runs_the_newest_slot_however_many_were_missed() {
        assert_eq!(after_downtime(Misfire::Latest, None, 5), (vec![5], 0));
        assert_eq!(after_downtime(Misfire::Latest, None, 23), (vec![20], 3));
        assert_eq!(after_downtime(Misfire::Latest, None, 86_403), (vec![86_400], MAX_LOGGED_MISSES));
    }

    #[test]
    fn every_rule_chooses_among_the_slots_within_the_grace_time() {
        assert_eq!(after_downtime(Misfire::First, Some(10_000), 23), (vec![15], 3));
        assert_eq!(after_downtime(Misfire::Latest, Some(10_000), 23), (vec![20], 3));
        assert_eq!(after_downtime(Misfire::All, Some(10_000), 23), (vec![15, 20], 2));
        assert_eq!(after_downtime(Misfire::Skip, Some(4_000), 23), (vec![20], 3));
        for rule in Misfire::RULES {
            assert_eq!(after_downtime(rule, Some(3_000), 23), (vec![], 4), "{rule:?}");
        }
    }

    #[test]
    fn slots_beyond_a_full_backlog_are_counted_as_missed() {
        let (run, missed) = after_downtime(Misfire::All, None, 750);
        assert_eq!((run.len(), run.last(), missed), (MAX_CATCH_UP_SLOTS + 1, Some(&750), 149 - MAX_CATCH_UP_SLOTS));
    }

    #[test]
    fn no_memory_variant_runs_a_slot_again_after_the_clock_was_set_back() {
        let mut timers = Timers { forgets_slots: true, ..bound("*/5 * * * * *", "UTC", NOW) };
        let runs = [5_000, 4_000, 5_000].map(|ms| seconds(&timers.due(NOW + ms).run));
        assert_eq!(runs, [vec![5], vec![], vec![5]]);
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
