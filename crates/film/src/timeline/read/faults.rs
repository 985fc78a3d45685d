//! Marks what is done to a run from outside: faults, processes that come and go, and other steps.

use std::collections::BTreeMap;
use std::mem::discriminant;

use domain::action::{Action, NodeAction};
use domain::application::{BankErrorTiming, Note, Strike, Trial};
use domain::event::{Event, Fault, Kind, ProcessName, ProcessState};
use domain::ids::Endpoint;

use super::{ItemHandle, MIN_LABELLED_MS, TimelineReader};
use crate::timeline::label::{DataLoss, FaultLabel, Label, PlaceInJob, Remark, StoreFault, StoreName};
use crate::timeline::{Lane, MarkKind};
use crate::{StoreKind, WorkloadKind, link_of};

/// Faults of one kind that strike a replica's links within this time share a bar.
const SHARED_BAR_WINDOW_MS: u64 = 100;

#[derive(Default)]
pub(super) struct FaultTracker {
    /// The bar of each paused replica, and where in its job the pause began.
    pauses: BTreeMap<String, (ItemHandle, Option<PlaceInJob>)>,
    down_bars: BTreeMap<String, ItemHandle>,
    bars: Vec<FaultBar>,
    trial: Option<Trial>,
}

/// The faults that share a bar.
struct FaultBar {
    bar: ItemHandle,
    faults: Vec<Fault>,
    /// How many of `faults` have not ended.
    active_count: usize,
    label: FaultLabel,
}

impl FaultTracker {
    pub fn is_paused(&self, replica: &str) -> bool {
        self.pauses.contains_key(replica)
    }

    /// When a replica's process ended, unless a fault on its links may have hidden that from its store.
    pub fn visible_exit_ms(&self, replica: &str) -> Option<i64> {
        let is_hidden = self.bars.iter().any(|fault_bar| fault_bar.faults[0].replica() == Some(replica));
        if is_hidden {
            return None;
        }
        Some(self.down_bars.get(replica)?.since_ms)
    }
}

impl TimelineReader<'_> {
    pub(super) fn handle_fault_event(&mut self, event: &Event) {
        match &event.kind {
            Kind::FaultBegan { what, .. } => self.begin_fault(what),
            Kind::FaultEnded { what, .. } => self.end_fault(what),
            Kind::Process { process: ProcessName::Replica(name), state, .. } => self.change_process(name, *state),
            Kind::StepBegan { action, .. } => self.begin_step(action),
            Kind::Application { note } => self.handle_note(note),
            Kind::AdapterFailed { name, .. } => {
                self.remark(name, MarkKind::InstantFault, Remark::AdapterFails);
            }
            _ => {}
        }
    }

    fn begin_fault(&mut self, fault: &Fault) {
        match fault {
            Fault::Pause { process: ProcessName::Replica(name) } => self.begin_pause(name),
            Fault::Restart { process: ProcessName::Replica(name) }
                if self.config.workload == WorkloadKind::Application =>
            {
                self.remark(name, MarkKind::InstantFault, Remark::AskedToShutDown);
            }
            Fault::Kill { process: ProcessName::Replica(name) }
            | Fault::Restart { process: ProcessName::Replica(name) } => {
                self.stop_replica(name, MarkKind::Crash, Remark::Crashes);
            }
            Fault::Terminate { replica } => {
                self.remark(replica, MarkKind::InstantFault, Remark::SessionsEnded);
            }
            Fault::ErrorReply { replica, endpoint, error } => {
                let label = Label::ErrorReply(self.store_name(*endpoint), *error);
                self.begin_in_replica_lane(replica, MarkKind::InstantFault, label);
            }
            Fault::NodeClock { node, shift_ms } => {
                self.holds.store_fault = Some(StoreFault::ClockJump);
                let label = Label::ClockJump(self.store_name(*node), *shift_ms);
                self.begin_item(self.store_lane(), MarkKind::InstantFault, label);
            }
            Fault::Pause { .. }
            | Fault::Kill { .. }
            | Fault::Restart { .. }
            | Fault::Failover { .. }
            | Fault::Cut { .. }
            | Fault::Delay { .. }
            | Fault::Hold { .. }
            | Fault::LoseReply { .. }
            | Fault::Clock { .. } => self.begin_fault_bar(fault),
        }
    }

    fn begin_fault_bar(&mut self, fault: &Fault) {
        // A standby's link has its primary in the place of a replica.
        let is_of_standby = link_of(fault).is_some_and(|(_, to)| to.primary().is_some());
        let lane = match fault.replica() {
            Some(replica) if !is_of_standby => self.lane(replica),
            _ => self.store_lane(),
        };

        match fault {
            Fault::Kill { .. } => self.holds.store_fault = Some(StoreFault::Outage),
            Fault::Restart { .. } => self.holds.store_fault = Some(StoreFault::Restart),
            Fault::Failover { .. } => self.holds.store_fault = Some(StoreFault::Failover),
            _ => {}
        }

        let can_share_bar = |other: &FaultBar| {
            let is_recent = self.now_ms.abs_diff(other.bar.since_ms) <= SHARED_BAR_WINDOW_MS
                && other.active_count == other.faults.len();
            let is_same_kind = match (&other.faults[0], fault) {
                (Fault::Hold { direction: one, .. }, Fault::Hold { direction, .. }) => one == direction,
                (one, _) => discriminant(one) == discriminant(fault),
            };
            other.bar.lane == lane && link_of(fault).is_some() && is_same_kind && is_recent
        };
        match self.faults.bars.iter().position(can_share_bar) {
            Some(index) => {
                let mut fault_bar = self.faults.bars.remove(index);
                fault_bar.faults.push(fault.clone());
                fault_bar.active_count += 1;
                fault_bar.label = self.fault_label(&fault_bar.faults);
                self.change_item(&fault_bar.bar, Label::Fault(fault_bar.label.clone()));
                self.faults.bars.push(fault_bar);
            }
            None => {
                let label = self.fault_label(std::slice::from_ref(fault));
                let bar = self.begin_item(lane, MarkKind::Fault, Label::Fault(label.clone()));
                self.faults.bars.push(FaultBar { bar, faults: vec![fault.clone()], active_count: 1, label });
            }
        }
    }

    fn end_fault(&mut self, fault: &Fault) {
        let Some(index) = self.faults.bars.iter().rposition(|fault_bar| fault_bar.faults.contains(fault)) else {
            return;
        };

        self.faults.bars[index].active_count -= 1;
        if self.faults.bars[index].active_count > 0 {
            return;
        }

        let FaultBar { bar, label, .. } = self.faults.bars.remove(index);
        self.end(&bar, Label::Fault(FaultLabel { has_ended: true, ms: self.length_ms(&bar), ..label }));
    }

    fn fault_label(&self, faults: &[Fault]) -> FaultLabel {
        let mut targets: Vec<Endpoint> = faults.iter().filter_map(target_of).collect();
        // A replica is also cut off from the stores that it does not use.
        let is_used = |end: &Endpoint| *end == Endpoint::Bank || self.config.stores.contains(end);
        if targets.iter().any(is_used) {
            targets.retain(is_used);
        }
        targets.sort();

        let loss = match targets.first() {
            _ if self.faults.trial == Some(Trial::StoreEmptied) => Some(DataLoss::AllKeys),
            Some(Endpoint::Redis(node)) => self.holds.holder_on(*node).map(|name| DataLoss::KeyOf(name.to_owned())),
            _ => None,
        };
        FaultLabel {
            fault: faults[0].clone(),
            targets: targets.into_iter().map(|target| self.store_name(target)).collect(),
            store_count: self.config.stores.len(),
            loss,
            has_ended: false,
            ms: None,
        }
    }

    fn store_name(&self, endpoint: Endpoint) -> StoreName {
        match (endpoint, self.config.store) {
            (Endpoint::Redis(node), StoreKind::Nodes(_)) | (Endpoint::Redis(node @ 2..), _) => StoreName::Node(node),
            _ => StoreName::Other(endpoint),
        }
    }

    fn store_lane(&self) -> Lane {
        if self.timeline.store.is_some() { Lane::Lock } else { Lane::Top }
    }

    fn begin_pause(&mut self, replica: &str) {
        if self.faults.is_paused(replica) || self.faults.down_bars.contains_key(replica) {
            return;
        }

        let place = self.place_in_job(replica);
        let bar = self.begin_in_replica_lane(replica, MarkKind::Pause, Label::Pause(place, None));
        self.faults.pauses.insert(replica.to_owned(), (bar, place));
    }

    fn end_pause(&mut self, replica: &str) {
        let Some((bar, place)) = self.faults.pauses.remove(replica) else { return };

        // The replica's card names the same time.
        let ms = self.clock.story_ms(bar.since_ms, self.now_ms);
        self.end(&bar, Label::Pause(place, Some(ms).filter(|ms| *ms >= MIN_LABELLED_MS)));
    }

    fn stop_replica(&mut self, replica: &str, kind: MarkKind, remark: Remark) {
        if self.faults.down_bars.contains_key(replica) {
            return;
        }

        self.end_pause(replica);
        self.stop_waiting(replica);
        // An application's process takes a moment to die, and as for the judge, its jobs last until then.
        if self.config.workload != WorkloadKind::Application {
            self.end_jobs(replica, None);
        }

        self.remark(replica, kind, remark);
        let bar = self.begin_in_replica_lane(replica, MarkKind::Down, Label::Down(None));
        self.faults.down_bars.insert(replica.to_owned(), bar);
    }

    fn change_process(&mut self, replica: &str, state: ProcessState) {
        match state {
            ProcessState::Started if !self.timeline.replicas.iter().any(|name| name == replica) => {
                self.remark(replica, MarkKind::Note, Remark::Joins);
            }
            ProcessState::Started => {
                if let Some(bar) = self.faults.down_bars.remove(replica) {
                    self.end(&bar, Label::Down(self.length_ms(&bar)));
                    self.remark(replica, MarkKind::Note, Remark::UpAgain);
                }
            }
            ProcessState::Stopped => self.begin_pause(replica),
            ProcessState::Continued => {
                self.end_pause(replica);
                self.resume_jobs(replica);
            }
            ProcessState::Gone => {
                self.end_jobs(replica, None);
                self.stop_replica(replica, MarkKind::Note, Remark::Exits);
            }
        }
    }

    fn begin_step(&mut self, action: &Action) {
        let external_command = |to: Endpoint| Label::OutsideCommand(self.store_name(to));
        match action {
            Action::Drain(drain) => {
                for name in &drain.replica {
                    self.remark(name, MarkKind::InstantFault, Remark::AskedToLeave);
                }
            }
            Action::Cancel(labels) => {
                for name in labels {
                    self.remark(name, MarkKind::InstantFault, Remark::Cancelled);
                }
            }
            Action::Sql(_) => {
                _ = self.begin_item(self.store_lane(), MarkKind::InstantFault, external_command(Endpoint::Postgres))
            }
            Action::Redis { node, .. } => {
                _ = self.begin_item(self.store_lane(), MarkKind::InstantFault, external_command(*node))
            }
            Action::Node(NodeAction::ScriptFlush(_)) => {
                self.begin_item(self.store_lane(), MarkKind::InstantFault, Label::Remark(Remark::ScriptsLost));
            }
            _ => {}
        }
    }

    /// The faults that only an application's run has.
    fn handle_note(&mut self, note: &Note) {
        let (replica, label) = match note {
            Note::Trial { trial } => return self.faults.trial = Some(*trial),
            Note::Strike { strike: Strike::Flush, .. } => (None, Label::Remark(Remark::KeysLost)),
            Note::Strike { replica, .. } => match self.faults.trial {
                Some(Trial::ConnectionReset) => (replica.as_ref(), Label::Remark(Remark::ConnectionsReset)),
                Some(Trial::LongJob) => (None, Label::Remark(Remark::LongJob)),
                _ => return,
            },
            Note::TimerLate { replica, late_ms, .. } => (Some(replica), Label::TimerLate(late_ms.unsigned_abs())),
            Note::BankFailed { attempt, error: BankErrorTiming::BeforePaying } => {
                (Some(&attempt.replica), Label::Remark(Remark::BankFailsBeforePaying))
            }
            Note::BankFailed { attempt, error: BankErrorTiming::AfterPaying } => {
                (Some(&attempt.replica), Label::Remark(Remark::BankFailsAfterPaying))
            }
            _ => return,
        };

        let lane = replica.map_or(Lane::Top, |name| self.lane(name));
        self.begin_item(lane, MarkKind::InstantFault, label);
    }
}

/// The store that a fault strikes, or the far end of its link.
fn target_of(fault: &Fault) -> Option<Endpoint> {
    match fault {
        Fault::Pause { process: ProcessName::Store(store) }
        | Fault::Kill { process: ProcessName::Store(store) }
        | Fault::Restart { process: ProcessName::Store(store) }
        | Fault::Failover { node: store } => Some(*store),
        _ => Some(link_of(fault)?.1),
    }
}
