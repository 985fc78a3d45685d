//! Keeps a situation up to date with a run's log.

use super::{Situation, Status};
use crate::action::{Action, Drain};
use crate::event::{Event, Fault, Kind, ProcessName, ProcessState};

impl Situation {
    pub fn observe(&mut self, event: &Event) {
        match &event.kind {
            Kind::Began { setup, .. } if self.replicas.is_empty() => *self = Situation::new(setup),
            Kind::Undone { setup, .. } => *self = Situation::new(setup),
            Kind::Process { process: ProcessName::Replica(name), state, .. } => {
                self.set_status(name, status_after(*state));
                self.add_running_attempts(name, 0);
            }
            Kind::Process { process: ProcessName::Store(store), state, .. } => {
                self.stores.insert(*store, status_after(*state));
                self.has_own_stores = true;
            }
            Kind::FaultBegan { what, .. } => self.observe_fault(what, true),
            Kind::FaultEnded { what, .. } => self.observe_fault(what, false),
            Kind::SlotFired { slot, to, .. } => {
                self.fired_schedules.insert(slot.schedule.clone());
                to.iter().for_each(|name| self.update_replica(name, |replica| replica.has_tick = true));
            }
            Kind::SlotDue { attempt, slot, .. } => {
                self.fired_schedules.insert(slot.schedule.clone());
                self.add_running_attempts(&attempt.replica, 1);
            }
            Kind::Finished { attempt, .. } => self.add_running_attempts(&attempt.replica, -1),
            Kind::StepBegan { action: Action::Reset, .. } => self.fired_schedules.clear(),
            Kind::StepBegan { action: Action::Remove(names) | Action::Drain(Drain { replica: names, .. }), .. } => {
                self.pending_removals.clone_from(names);
            }
            Kind::StepEnded { problem: Some(_), .. } => self.pending_removals.clear(),
            Kind::StepEnded { .. } => {
                std::mem::take(&mut self.pending_removals).iter().for_each(|name| self.remove(name))
            }
            _ => {}
        }
    }

    fn add_running_attempts(&mut self, name: &str, delta: i32) {
        self.update_replica(name, |replica| {
            replica.running_attempts = Some(replica.running_attempts.unwrap_or(0).saturating_add_signed(delta))
        });
    }

    fn observe_fault(&mut self, fault: &Fault, is_active: bool) {
        match fault {
            Fault::Cut { replica, endpoint } => self.link_mut(replica, *endpoint).is_cut = is_active,
            Fault::Delay { replica, endpoint, ms, .. } => {
                self.link_mut(replica, *endpoint).delay_ms = if is_active { *ms } else { 0 };
            }
            Fault::Hold { replica, endpoint, direction } => {
                self.link_mut(replica, *endpoint).set_hold(*direction, is_active)
            }
            Fault::Clock { replica, shift_ms } => {
                self.update_replica(replica, |replica| replica.clock_shift_ms = if is_active { *shift_ms } else { 0 });
            }
            Fault::Kill { process: ProcessName::Store(store) } if !self.has_own_stores => {
                self.stores.insert(*store, if is_active { Status::Killed } else { Status::Running });
            }
            _ => {}
        }
    }
}

fn status_after(state: ProcessState) -> Status {
    match state {
        ProcessState::Started | ProcessState::Continued => Status::Running,
        ProcessState::Stopped => Status::Paused,
        ProcessState::Gone => Status::Killed,
    }
}
