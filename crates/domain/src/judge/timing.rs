//! When a job would normally pay, and how much time the run has skipped. A payment's delay is measured against these.

use borsh::{BorshDeserialize, BorshSerialize};

use crate::action::Action;
use crate::application::{Note, Trial};
use crate::event::{Event, Kind, Source};
use crate::ids::Slot;
use crate::item;
use crate::setup::Setup;

/// The times of an undisturbed attempt, from the settings with which it began.
#[derive(Clone, Copy, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub(super) struct ExpectedTimes {
    /// How long the job works before it pays. `None` if it may take as long as it does.
    pub work_ms: Option<u64>,
    /// The delay from which a payment is late.
    pub late_after_ms: u64,
    /// Whether the slot's fire time is a time of the machine's wall clock, and not one that a script chose.
    pub follows_wall_clock: bool,
}

#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub(super) struct Timing {
    setup: Box<Setup>,
    trial: Option<Trial>,
    skips: Vec<TimeSkip>,
    /// When the scripted clock was set, and to which time.
    scripted_clock_changes: Vec<(u64, i64)>,
}

/// An `elapse` step, or repeated time, which has no step.
#[derive(Clone, Copy, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
struct TimeSkip {
    step: Option<u32>,
    at_us: u64,
    /// The time that this step and all earlier ones have skipped.
    cumulative_ms: u64,
}

impl Timing {
    pub fn apply(&mut self, event: &Event) {
        match &event.kind {
            Kind::Began { setup, .. } | Kind::Set { setup, .. } | Kind::Undone { setup, .. } => {
                self.setup.clone_from(setup)
            }
            Kind::TimeSet { time_ms } if event.source == Source::Runner => {
                self.scripted_clock_changes.push((event.at_us, *time_ms))
            }
            Kind::CatalogChanged { catalog } => self.setup.schedules.clone_from(catalog),
            Kind::Application { note: Note::Trial { trial } } => self.trial = Some(*trial),
            Kind::StepBegan { step, action: Action::Elapse { ms } } => self.record_skip(Some(*step), event.at_us, *ms),
            Kind::TimeRepeated { ms } => self.record_skip(None, event.at_us, *ms),
            Kind::StepEnded { step, problem: Some(_) } => _ = self.skips.pop_if(|skip| skip.step == Some(*step)),
            _ => {}
        }
    }

    fn record_skip(&mut self, step: Option<u32>, at_us: u64, ms: u64) {
        let cumulative_ms = self.skips.last().map_or(0, |skip| skip.cumulative_ms).saturating_add(ms);
        self.skips.push(TimeSkip { step, at_us, cumulative_ms });
    }

    pub fn expected_times(&self, replica: &str, slot: &Slot, by_timer: bool) -> ExpectedTimes {
        let setup = &self.setup;
        if let Some(profile) = setup.application {
            return ExpectedTimes {
                work_ms: (self.trial != Some(Trial::LongJob)).then_some(profile.work_ms().unsigned_abs()),
                late_after_ms: profile.period_ms().unsigned_abs(),
                follows_wall_clock: true,
            };
        }
        let schedule = setup.schedules.iter().find(|schedule| schedule.name == slot.schedule);
        ExpectedTimes {
            work_ms: Some(setup.work_ms_of(replica, schedule)),
            late_after_ms: setup
                .replica
                .get(replica)
                .and_then(|overrides| overrides.lease_ms)
                .unwrap_or(setup.lease_ms),
            follows_wall_clock: by_timer && setup.start_time.is_none(),
        }
    }

    /// An application's replicas do not report that they skipped a tick. One that begins the tick this long after
    /// another is retrying it, whereas a timer is only a moment behind.
    pub fn retry_after_ms(&self) -> Option<u64> {
        self.setup.application.map(|profile| profile.work_ms().unsigned_abs())
    }

    /// The items that an application must pay at the tick of `slot`.
    pub fn due_items(&self, slot: &Slot) -> Vec<Slot> {
        if self.setup.application.is_none() || item::of_slot(slot).is_some() {
            return Vec::new();
        }

        let schedules = self.setup.schedules.iter().filter(|schedule| item::of_schedule(&schedule.name).is_some());
        schedules.map(|schedule| Slot { schedule: schedule.name.clone(), fire_ms: slot.fire_ms }).collect()
    }

    /// The time between two moments of the log, with the time that was skipped in between.
    pub fn ms_between(&self, from_us: u64, until_us: u64) -> u64 {
        let skipped_ms = self.skipped_ms(until_us).saturating_sub(self.skipped_ms(from_us));
        (until_us.saturating_sub(from_us) / 1000).saturating_add(skipped_ms)
    }

    /// How far the scripted clock was past a slot's time at a moment of the log. 0 if the run has no such clock.
    pub fn scripted_ms_since(&self, slot: &Slot, at_us: u64) -> u64 {
        let count = self.scripted_clock_changes.partition_point(|(set_us, _)| *set_us <= at_us);
        let Some((_, time_ms)) = self.scripted_clock_changes[..count].last() else { return 0 };
        u64::try_from(time_ms.saturating_sub(slot.fire_ms)).unwrap_or(0)
    }

    pub fn is_of_application(&self) -> bool {
        self.setup.application.is_some()
    }

    fn skipped_ms(&self, until_us: u64) -> u64 {
        let count = self.skips.partition_point(|skip| skip.at_us < until_us);
        self.skips[..count].last().map_or(0, |skip| skip.cumulative_ms)
    }
}
