//! Finds slots whose schedule was edited, paused or deleted before they were due. A replica that has not reloaded its
//! schedules yet still fires these slots, but they must not count as missed.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::event::{Event, Kind, Schedule, Source};
use crate::ids::Slot;

#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub(super) struct Catalogs {
    current: Vec<Schedule>,
    /// Schedules that were edited, paused or deleted, each with the wall-clock time of the change in milliseconds.
    replaced: Vec<(Schedule, i64)>,
    /// The schedules that each replica last loaded, by the replica's name.
    loaded_by_replica: BTreeMap<String, Vec<Schedule>>,
    /// The time of the scripted clock, if a `time` step has set it.
    scripted_clock_ms: Option<i64>,
}

impl Catalogs {
    pub fn apply(&mut self, event: &Event, wall_ms: i64) {
        match (&event.kind, &event.source) {
            (Kind::Began { catalog, .. } | Kind::Undone { catalog, .. } | Kind::CatalogChanged { catalog }, _) => {
                let now_ms = self.scripted_clock_ms.unwrap_or(wall_ms);
                let old = std::mem::replace(&mut self.current, catalog.clone());
                self.replaced.extend(old.into_iter().map(|schedule| (schedule, now_ms)));
                let is_still_loaded =
                    |old: &Schedule| self.loaded_by_replica.values().any(|loaded| has_timer(loaded, old));
                self.replaced.retain(|(old, _)| !has_timer(catalog, old) && is_still_loaded(old));
            }
            (Kind::CatalogBound { catalog }, Source::Replica { name, .. }) => {
                self.loaded_by_replica.insert(name.clone(), catalog.clone());
            }
            (Kind::TimeSet { time_ms }, Source::Runner) => self.scripted_clock_ms = Some(*time_ms),
            _ => {}
        }
    }

    /// Whether the replica fired the slot with an outdated timer: the schedule was changed before the slot was due.
    pub fn is_removed(&self, replica: &str, slot: &Slot) -> bool {
        let Some(loaded) = self.loaded_by_replica.get(replica) else { return false };
        self.replaced.iter().any(|(old, replaced_at_ms)| {
            old.name == slot.schedule && slot.fire_ms > *replaced_at_ms && has_timer(loaded, old)
        })
    }
}

fn has_timer(catalog: &[Schedule], schedule: &Schedule) -> bool {
    catalog.iter().any(|other| other.has_same_timer(schedule))
}
