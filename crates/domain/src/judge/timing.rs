//! When a job would normally pay. A payment's delay is measured against that.

use borsh::{BorshDeserialize, BorshSerialize};

use crate::application::{Note, Trial};
use crate::event::{Event, Kind};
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
}

impl Timing {
    pub fn apply(&mut self, event: &Event) {
        match &event.kind {
            Kind::Began { setup, .. } | Kind::Set { setup, .. } | Kind::Undone { setup, .. } => {
                self.setup.clone_from(setup)
            }
            Kind::CatalogChanged { catalog } => self.setup.schedules.clone_from(catalog),
            Kind::Application { note: Note::Trial { trial } } => self.trial = Some(*trial),
            _ => {}
        }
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

    pub fn is_of_application(&self) -> bool {
        self.setup.application.is_some()
    }
}
