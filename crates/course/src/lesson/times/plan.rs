//! Turns the user's times into the script of one run.
//!
//! A gets the first tick, and B the later ones, up to the first that finds the lock free. The plan works out which tick
//! that is, so that it can leave out most of a long wait. The results never come from here, but from the run's log.

use chrono::DateTime;
use domain::action::{Action, Fire};
use domain::catalog::Schedule;
use domain::setup::{Gated, Handler, ReplicaSetup, Setup};
use domain::strategy::pg_lease;
use scenario::{Expect, Scenario, Step};

use super::{Findings, MINUTE, SECOND, Times, TimesCase, ticks};
use crate::lesson::record::SCHEDULE;
use crate::lesson::scripts::CRON;
use film::span;

/// When the first tick is due: 2027-01-15 at 02:00 UTC.
const FIRST_TICK_MS: i64 = 1_799_978_400_000;
pub(super) const MAX_TICKS: u64 = 30;
pub(super) const MAX_RENEWALS: u64 = 50;
/// A run has this many ticks if nothing keeps one out.
const DEFAULT_TICK_COUNT: u64 = 3;
/// The length of a job that has nothing to do.
const INSTANT_JOB_MS: u64 = 50;
/// The played times are whole seconds, so whatever is off by this much never ties with one of them.
pub(super) const TIE_BREAK_MS: u64 = 500;
const MIN_CRASH_TO_RENEWAL_MS: u64 = 2 * SECOND;
/// How many leases one `pass_time` step may span. Such a step is exact only for its first timers, so it must not span
/// many renewals.
const MAX_LEASES_PER_STEP: u64 = 4;

/// One run. All its times count from the moment at which the first tick is due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunPlan {
    pub case: TimesCase,
    /// The user's times. All sentences name these.
    pub typed: Times,
    /// What the run plays in their place, and by what they were multiplied.
    pub(super) times: Times,
    pub(super) factor: u64,
    /// In order of time.
    pub events: Vec<(u64, PlannedEvent)>,
    /// How long A's job takes, and how long B's does.
    pub work_ms: [u64; 2],
    pub(super) first_lock_end_ms: u64,
    end_ms: u64,
    /// The lease of the runs that finish. It is longer than the user's where that would need too many renewals.
    lease_ms: u64,
    /// The ticks that are not played, because they lie between two that the same lock keeps out.
    pub(super) unplayed_tick_count: u64,
    /// What the plan expects the run to show. A suggestion is chosen by this, and then played like any other times.
    pub expected_findings: Findings,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlannedEvent {
    /// This replica gets a new tick.
    Tick(&'static str),
    /// B gets the tick that A has had.
    LateTick,
    Crash,
}

impl RunPlan {
    pub fn new(case: TimesCase, typed: Times) -> RunPlan {
        let (times, factor) = typed.scaled_for_run();
        let mut plan = RunPlan {
            case,
            typed,
            times,
            factor,
            events: Vec::new(),
            work_ms: [times.usual_ms; 2],
            first_lock_end_ms: 0,
            end_ms: 0,
            lease_ms: times.at_most_ms,
            unplayed_tick_count: 0,
            expected_findings: Findings::default(),
        };
        match case {
            TimesCase::LateTimer => plan.plan_late_timer(),
            TimesCase::Ordinary => plan.plan_whole_run(times.late_ms + TIE_BREAK_MS, times.usual_ms),
            TimesCase::Slowest => {
                let start_ms = plan.first_tick_delay_ms(&[times.slowest_ms, plan.lock_held_ms(times.slowest_ms)]);
                plan.plan_whole_run(start_ms, times.slowest_ms);
            }
            TimesCase::Crash => plan.plan_crash(),
        }
        plan
    }

    pub fn title(&self) -> String {
        let late = span(self.typed.late_ms);
        match self.case {
            TimesCase::Ordinary => format!("An ordinary run, whose first tick is {late} late"),
            TimesCase::LateTimer => match self.renewed_run_ms() {
                Some(ms) => format!("B’s timer is {late} late, and A’s run takes {}", span(ms)),
                None => format!("B’s timer is {late} late, and A’s run ends at once"),
            },
            TimesCase::Slowest => "Your slowest run".to_owned(),
            TimesCase::Crash => "A crashes before it pays".to_owned(),
        }
    }

    /// The length of A's run before the late timer, unless that ends at once.
    pub(super) fn renewed_run_ms(&self) -> Option<u64> {
        (self.work_ms[0] != INSTANT_JOB_MS).then_some(self.work_ms[0] / self.factor)
    }

    /// The time of the first tick.
    pub(super) fn start_ms(&self) -> u64 {
        self.events.first().map_or(0, |(ms, _)| *ms)
    }

    /// How late the first tick comes. If it were punctual, a lock of exactly one period would seem to let the next one
    /// in. Where one of these lengths ends that close to a tick, it is a second later, which a busy machine cannot undo.
    fn first_tick_delay_ms(&self, lengths_ms: &[u64]) -> u64 {
        let is_close = lengths_ms.iter().any(|ms| (ms + SECOND) % self.times.period_ms <= SECOND);
        if is_close && self.times.late_ms > SECOND { SECOND + TIE_BREAK_MS } else { TIE_BREAK_MS }
    }

    /// How long a run keeps the lock.
    fn lock_held_ms(&self, work_ms: u64) -> u64 {
        let wanted_ms = work_ms.max(self.times.minimum_after_ms(work_ms));
        if self.times.is_renewed { wanted_ms } else { wanted_ms.min(self.times.at_most_ms) }
    }

    /// The run of A that frees the lock soonest. That is one that ends at once, unless a renewal drops the minimum.
    fn worst_run_for_late_timer_ms(&self) -> u64 {
        let Times { usual_ms, slowest_ms, late_ms, at_least_ms, at_most_ms, is_renewed, .. } = self.times;
        let just_renewed_ms = (at_most_ms / 2 + 1).next_multiple_of(SECOND);
        let frees_early = |ms: &u64| (just_renewed_ms..=slowest_ms.min(late_ms)).contains(ms);
        let early = [usual_ms, just_renewed_ms].into_iter().find(frees_early);
        early.filter(|_| is_renewed && at_least_ms > late_ms).unwrap_or(INSTANT_JOB_MS)
    }

    fn plan_late_timer(&mut self) {
        let Times { period_ms, late_ms, .. } = self.times;
        self.work_ms = [self.worst_run_for_late_timer_ms(), INSTANT_JOB_MS];
        self.first_lock_end_ms = self.lock_held_ms(self.work_ms[0]);

        // In production a tie goes either way, so B comes just after the lock has ended.
        let late_ms = if late_ms == self.first_lock_end_ms { late_ms + TIE_BREAK_MS } else { late_ms };
        let is_repeated = late_ms > self.first_lock_end_ms;
        let last_free_ms =
            if is_repeated { late_ms + self.lock_held_ms(INSTANT_JOB_MS) } else { self.first_lock_end_ms };

        // A minimum that keeps the next tick out is the ordinary run's subject.
        let tick_count = if last_free_ms + TIE_BREAK_MS <= period_ms { DEFAULT_TICK_COUNT } else { 1 };
        for due_ms in (0..tick_count).map(|tick| tick * period_ms) {
            self.events.extend([(due_ms, PlannedEvent::Tick("A")), (due_ms + late_ms, PlannedEvent::LateTick)]);
        }
        self.expected_findings.paid_twice = if is_repeated { tick_count } else { 0 };
        self.end_ms = (tick_count - 1) * period_ms + late_ms.max(last_free_ms);
    }

    fn plan_whole_run(&mut self, start_ms: u64, work_ms: u64) {
        self.events.push((start_ms, PlannedEvent::Tick("A")));
        self.work_ms[0] = work_ms;
        self.first_lock_end_ms = start_ms + self.lock_held_ms(work_ms);
        let next_run_ms = self.plan_later_ticks();
        self.expected_findings.overlaps = next_run_ms < start_ms + work_ms;
        self.end_ms = self.end_ms.max(start_ms + work_ms);
        self.limit_renewals(vec![work_ms], MAX_RENEWALS);
    }

    /// A crashes halfway through its run, and before the next tick.
    fn plan_crash(&mut self) {
        let Times { period_ms, usual_ms, at_most_ms, is_renewed, .. } = self.times;
        let renewal_interval_ms = at_most_ms / 2;
        let max_leases = if is_renewed { MAX_RENEWALS / 2 } else { 1 };
        let mut crash_ms = usual_ms.min(period_ms).min(at_most_ms * max_leases) / 2;
        let renewals = if is_renewed { crash_ms / renewal_interval_ms } else { 0 };
        if renewals > 0 {
            crash_ms = crash_ms.max(renewals * renewal_interval_ms + MIN_CRASH_TO_RENEWAL_MS);
        }
        if is_renewed {
            crash_ms = crash_ms.min((renewals + 1) * renewal_interval_ms - MIN_CRASH_TO_RENEWAL_MS);
        }
        let held_ms = renewals * renewal_interval_ms + at_most_ms;
        // Half of an odd lease would cancel the half second that prevents a tie.
        let start_ms = self.first_tick_delay_ms(&[held_ms]) + held_ms % SECOND;
        self.events.extend([(start_ms, PlannedEvent::Tick("A")), (start_ms + crash_ms, PlannedEvent::Crash)]);
        self.first_lock_end_ms = start_ms + held_ms;
        self.plan_later_ticks();
        self.expected_findings.is_first_lost = true;
        self.limit_renewals(Vec::new(), MAX_RENEWALS - renewals);
    }

    /// Gives B the ticks that A's lock keeps out, and then those that run. Returns the time of the first that runs.
    fn plan_later_ticks(&mut self) -> u64 {
        let Times { period_ms, usual_ms, .. } = self.times;
        let skipped = self.first_lock_end_ms / period_ms;
        let mut tick_numbers: Vec<u64> =
            if skipped + 2 <= MAX_TICKS { (1..=skipped).collect() } else { vec![1, skipped] };
        self.unplayed_tick_count = skipped - tick_numbers.len() as u64;
        self.expected_findings.skipped = skipped;
        tick_numbers.push(skipped + 1);
        if skipped == 0 && usual_ms < period_ms {
            tick_numbers.extend(2..DEFAULT_TICK_COUNT);
        }
        for due_ms in tick_numbers.into_iter().map(|number| number * period_ms) {
            self.events.push((due_ms, PlannedEvent::Tick("B")));
            // The run goes on to the end of the last lock, unless a further tick would come before that.
            self.end_ms = due_ms + usual_ms.max(self.lock_held_ms(usual_ms).min(period_ms));
        }
        (skipped + 1) * period_ms
    }

    /// While every renewal arrives, the lease's length changes nothing. So a longer one can stand in for it.
    fn limit_renewals(&mut self, mut runs_ms: Vec<u64>, max_renewals: u64) {
        let runs_of_b =
            self.events.iter().filter(|(ms, event)| *event == PlannedEvent::Tick("B") && *ms > self.first_lock_end_ms);
        runs_ms.extend(runs_of_b.map(|_| self.times.usual_ms));
        let renewals: u64 = runs_ms.iter().map(|ms| ms / (self.lease_ms / 2)).sum();
        if self.times.is_renewed && renewals > max_renewals {
            self.lease_ms = (2 * runs_ms.iter().sum::<u64>()).div_ceil(max_renewals).next_multiple_of(MINUTE);
        }
    }

    /// Says what the run does not play as it would be, and what a very long minimum is good for.
    pub fn notes(&self) -> Vec<String> {
        let Times { period_ms, at_least_ms, .. } = self.typed;
        let mut notes = Vec::new();
        if self.factor > 1 {
            notes
                .push(format!("The run plays all your times {} times as long, and so does its timeline.", self.factor));
        }
        if self.times.all_ms() != self.typed.all_ms().map(|ms| ms * self.factor) {
            notes.push("The run rounds the times up to whole seconds.".to_owned());
        }
        if self.case == TimesCase::LateTimer && (period_ms * 3 / 4..period_ms).contains(&at_least_ms) {
            notes.push(format!(
                "A minimum of almost the period is for timers that are far apart, as with `fixedRate` or wrong clocks: runs \
                 then start at least {} apart, whatever the timers do. For cron timers that are seconds apart, much less is enough.",
                span(at_least_ms)
            ));
        }
        if self.case == TimesCase::LateTimer && self.events.len() == 2 {
            notes.push(
                "This run has only one tick, because the lock is still taken when the next one is due.".to_owned(),
            );
        }
        if self.unplayed_tick_count > 0 {
            notes.push(format!(
                "The run plays the first and the last skipped tick, and only counts the {} between them.",
                ticks(self.unplayed_tick_count, "")
            ));
        }
        if self.lease_ms != self.times.at_most_ms {
            let lease_owner = if self.case == TimesCase::Crash { "B has" } else { "it has" };
            notes.push(format!(
                "A run plays at most {MAX_RENEWALS} renewals, so {lease_owner} a lease of {} here. That changes \
                 nothing as long as every renewal arrives.",
                span(self.lease_ms / self.factor)
            ));
        }
        notes
    }

    /// The time from the first tick to the end.
    pub fn length_ms(&self) -> u64 {
        self.end_ms - self.start_ms()
    }

    /// Two plans with the same scenario can share a run.
    pub fn scenario(&self) -> Scenario {
        let setup_of_a = ReplicaSetup {
            work_ms: Some(self.apart_from_renewal_ms(self.work_ms[0])),
            lease_ms: (self.case == TimesCase::Crash).then_some(self.times.at_most_ms),
            ..ReplicaSetup::default()
        };
        let start_ms = self.start_ms();
        let setup = Setup {
            strategy: pg_lease::INFO.name.into(),
            lease_ms: self.lease_ms,
            lock_at_least_ms: self.times.at_least_ms,
            work_ms: self.apart_from_renewal_ms(self.work_ms[1]),
            handler: Handler::Stubborn,
            renew: self.times.is_renewed,
            renews_like_shedlock: self.times.is_renewed,
            gated: Gated::No,
            store_timeout_ms: Setup::by_hand().store_timeout_ms,
            replica: [("A".to_owned(), setup_of_a)].into(),
            start_time: DateTime::from_timestamp_millis(FIRST_TICK_MS + start_ms.cast_signed())
                .map(|time| time.to_rfc3339()),
            schedules: vec![Schedule::new(SCHEDULE, CRON)],
            ..Setup::default()
        };
        Scenario {
            name: format!("times-{}", self.case.name()),
            title: super::TITLE.to_owned(),
            timed: false,
            setup,
            steps: self.actions().into_iter().map(|action| Step { span: 0..0, action }).collect(),
            expect: Expect::default(),
            homework: None,
        }
    }

    /// A job that would end at the moment of a renewal ends just after it, which is the harmful side of that tie.
    fn apart_from_renewal_ms(&self, work_ms: u64) -> u64 {
        let is_tie = self.times.is_renewed && work_ms.is_multiple_of(self.lease_ms / 2);
        if is_tie { work_ms + TIE_BREAK_MS / 2 } else { work_ms }
    }

    fn actions(&self) -> Vec<Action> {
        let fire = |replica: &str, again| {
            Action::Fire(Fire { schedule: SCHEDULE.to_owned(), to: Some(vec![replica.to_owned()]), again })
        };
        let mut actions = Vec::new();
        let mut now_ms = self.start_ms();
        for &(at_ms, event) in &self.events {
            self.pass_time(now_ms, at_ms, &mut actions);
            now_ms = at_ms;
            actions.push(match event {
                PlannedEvent::Tick(replica) => fire(replica, false),
                PlannedEvent::LateTick => fire("B", true),
                PlannedEvent::Crash => Action::Kill(vec!["A".to_owned()]),
            });
        }
        self.pass_time(now_ms, self.end_ms + SECOND, &mut actions);
        actions
    }

    fn pass_time(&self, mut now_ms: u64, until_ms: u64, actions: &mut Vec<Action>) {
        while now_ms < until_ms {
            let max_step_ms = self.renewed_lease_ms(now_ms).map_or(u64::MAX, |lease_ms| MAX_LEASES_PER_STEP * lease_ms);
            let ms = max_step_ms.min(until_ms - now_ms);
            actions.push(Action::PassTime { ms });
            now_ms += ms;
        }
    }

    /// The lease that is being renewed at this time, if there is one.
    fn renewed_lease_ms(&self, now_ms: u64) -> Option<u64> {
        let (since_ms, last) = self.events.iter().rfind(|(ms, _)| *ms <= now_ms).filter(|_| self.times.is_renewed)?;
        match last {
            PlannedEvent::Tick("A") if self.case == TimesCase::Crash => Some(self.times.at_most_ms),
            _ if self.case != TimesCase::Crash && now_ms < self.start_ms() + self.work_ms[0] => Some(self.lease_ms),
            PlannedEvent::Tick("B") if *since_ms > self.first_lock_end_ms && now_ms < since_ms + self.work_ms[1] => {
                Some(self.lease_ms)
            }
            _ => None,
        }
    }
}
