//! Makes frames from what is done to a run from outside: faults, processes that come and go, and other steps.

use std::mem::discriminant;

use domain::action::{Action, NodeAction};
use domain::event::{Fault, ProcessName, ProcessState};
use domain::ids::Endpoint;

use super::{FilmBuilder, StepScope};
use crate::{FrameChange, Health, JournalEntryKind, KeepReason, NodeSnapshot, WireMessage, WorkloadKind};

impl FilmBuilder {
    pub(super) fn begin_fault(&mut self, fault: &Fault) {
        self.current.faults.push(fault.clone());
        let change = match fault {
            Fault::Pause { process: ProcessName::Replica(name) } => {
                self.replica(name).health = Health::Paused { since_ms: self.current.time_ms };
                self.note_interruption(name, JournalEntryKind::Pause, "paused here");
                FrameChange::Paused
            }
            // A deployment sends SIGTERM, and the process reports by itself that it has ended.
            Fault::Restart { process: ProcessName::Replica(name) }
                if self.film.config.workload == WorkloadKind::Application =>
            {
                self.note_interruption(name, JournalEntryKind::Line, "asked to shut down");
                FrameChange::Drains
            }
            Fault::Kill { process } | Fault::Restart { process } => match process {
                ProcessName::Replica(name) => {
                    self.note_interruption(name, JournalEntryKind::Crash, "crashed here");
                    self.stop_replica(name, Health::Crashed);
                    FrameChange::Crashed
                }
                ProcessName::Store(store) => {
                    if let Some(node) = self.node(*store) {
                        *node = NodeSnapshot {
                            lost_key_of: node.holder.take().map(|holder| holder.replica),
                            ..NodeSnapshot::default()
                        };
                    }
                    FrameChange::StoreDown(*store)
                }
            },
            Fault::Pause { process: ProcessName::Store(_) }
            | Fault::Cut { .. }
            | Fault::Delay { .. }
            | Fault::Hold { .. }
            | Fault::LoseReply { .. }
            | Fault::Clock { .. }
            | Fault::NodeClock { .. }
            | Fault::Failover { .. }
            | Fault::ErrorReply { .. }
            | Fault::Terminate { .. } => FrameChange::FaultBegins,
        };
        self.show_fault(change, fault, None);
    }

    pub(super) fn end_fault(&mut self, fault: &Fault) {
        self.current.faults.retain(|other| other != fault);
        self.current.past_faults.retain(|other| other != fault);
        self.current.past_faults.push(fault.clone());
        if let Fault::LoseReply { replica, endpoint } = fault
            && let Some(command) = self.in_flight.lose_reply(replica, *endpoint)
        {
            self.lose_reply_to(command);
        }
        let mut late_request = None;
        let change = match fault {
            // The process reports by itself that it runs again.
            Fault::Pause { process: ProcessName::Replica(_) }
            | Fault::Kill { process: ProcessName::Replica(_) }
            | Fault::Restart { process: ProcessName::Replica(_) } => return,
            // The replica may notice the loss before the link reports it.
            Fault::LoseReply { .. } if matches!(self.last().change, FrameChange::TimedOut(_)) => {
                return self.update_last_frame();
            }
            // These have no duration.
            Fault::NodeClock { .. } | Fault::Terminate { .. } | Fault::ErrorReply { .. } => return,
            Fault::Pause { process: ProcessName::Store(store) } if self.current.is_down(*store) => return,
            Fault::Kill { process: ProcessName::Store(store) }
            | Fault::Restart { process: ProcessName::Store(store) } => FrameChange::StoreBack(*store),
            Fault::Cut { replica, endpoint } | Fault::Hold { replica, endpoint, .. } => {
                match self.in_flight.release_stuck(replica, *endpoint, &self.current.faults) {
                    Some(message) if self.drops_held_messages => {
                        self.keep_message(KeepReason::Lost, message);
                        FrameChange::Dropped
                    }
                    Some(message) => {
                        self.note_arrival(replica);
                        if self.film.config.workload == WorkloadKind::Jobs && !self.in_flight.is_awaited(&message) {
                            self.keep_message(
                                if message.reply.is_some() { KeepReason::Lost } else { KeepReason::Late },
                                message.clone(),
                            );
                        }
                        late_request = message.reply.is_none().then_some(message);
                        if late_request.is_some() { FrameChange::ArrivesLate } else { FrameChange::FaultEnds }
                    }
                    None => FrameChange::FaultEnds,
                }
            }
            Fault::Pause { .. }
            | Fault::Delay { .. }
            | Fault::LoseReply { .. }
            | Fault::Clock { .. }
            | Fault::Failover { .. } => FrameChange::FaultEnds,
        };
        self.show_fault(change, fault, late_request);
    }

    /// The faults that one step puts on several links share a frame.
    fn show_fault(&mut self, change: FrameChange, fault: &Fault, message: Option<WireMessage>) {
        // A standby's link has its primary in the place of a replica.
        let who = fault.replica().filter(|name| self.current.replica(name).is_some());
        if let Some(app_fault) = self.single_request_fault(change, fault) {
            return self.begin_frame(FrameChange::AppFault(app_fault), who, message);
        }
        let last_frame = self.last();
        let is_same_kind =
            last_frame.changed_faults.first().is_some_and(|other| discriminant(other) == discriminant(fault));
        let shares_last_frame =
            is_same_kind && last_frame.seq > self.step_start_seq && crate::in_flight::link_of(fault).is_some();
        match who {
            Some(who) if shares_last_frame => self.begin_or_merge_frame(change, who, message),
            _ => self.begin_frame(change, who, message),
        }
        if let [_, .., last_frame] = self.film.frames.as_mut_slice() {
            last_frame.changed_faults.push(fault.clone());
        }
    }

    pub(super) fn change_process(&mut self, name: &str, state: ProcessState) {
        let is_new = self.current.replica(name).is_none();
        let now_ms = self.current.time_ms;
        let paused_ms = match self.replica(name).health {
            Health::Paused { since_ms } => Some(self.film.clock.story_ms(since_ms, now_ms).cast_signed()),
            _ => None,
        };

        let replica = self.replica(name);
        let change = match (state, replica.health) {
            (ProcessState::Started, _) if is_new => FrameChange::Joined,
            // The fault has the frame.
            (ProcessState::Stopped, Health::Up) => return replica.health = Health::Paused { since_ms: now_ms },
            (ProcessState::Continued, Health::Paused { .. }) => {
                replica.paused_ms = paused_ms;
                replica.health = Health::Up;
                FrameChange::Resumed
            }
            (ProcessState::Started, Health::Crashed | Health::Exited) => {
                replica.clear();
                replica.health = Health::Up;
                replica.restarted_ms = Some(now_ms);
                self.shown_attempts.remove(name);
                FrameChange::Restarted
            }
            (ProcessState::Gone, Health::Up | Health::Paused { .. }) => {
                self.stop_replica(name, Health::Exited);
                FrameChange::Exited
            }
            _ => return,
        };
        self.begin_frame(change, Some(name), None);
    }

    /// Shows the steps that disturb a run without being logged as a fault.
    pub(super) fn begin_step(&mut self, action: &Action, at_us: u64) {
        // A night has read the key by now, so the frame can show what the script has really done to it.
        if self.has_scripts && matches!(self.last().change, FrameChange::Replied(..)) {
            self.update_last_frame();
        }
        self.step_start_seq = self.current.seq;
        self.step_scope = match action.as_step() {
            Some(([_], None)) => StepScope::Single,
            Some((_, None)) => StepScope::Several,
            _ => StepScope::Other,
        };
        if self.is_in_lockstep || self.step_scope != StepScope::Other || matches!(action, Action::Fire(_)) {
            self.merge_boundaries.insert(self.film.frames.len(), self.step_scope);
        }
        self.drops_held_messages = matches!(action, Action::Heal { drop: true, .. });
        match action {
            Action::Elapse { ms } if self.film.clock.skips_within(at_us..=at_us) => {
                self.current.skipped_ms = self.current.skipped_ms.saturating_add(*ms);
                self.begin_frame(FrameChange::TimeSkips(*ms), None, None)
            }
            Action::Cancel(names) => {
                names.iter().for_each(|name| self.begin_or_merge_frame(FrameChange::Cancelled, name, None))
            }
            Action::Drain(drain) => {
                for replica in &mut self.current.replicas {
                    replica.is_draining |= drain.replica.contains(&replica.name);
                }
                drain.replica.iter().for_each(|name| self.begin_or_merge_frame(FrameChange::Drains, name, None));
            }
            Action::Sql(_) => self.begin_frame(FrameChange::ExternalCommand(Endpoint::Postgres), None, None),
            Action::Redis { node, .. } => self.begin_frame(FrameChange::ExternalCommand(*node), None, None),
            Action::Node(NodeAction::ScriptFlush(node)) => {
                self.begin_frame(FrameChange::ScriptsLost(*node), None, None)
            }
            Action::Call(call) => self.next_call = Some(call.clone()),
            _ => {}
        }
    }

    fn stop_replica(&mut self, name: &str, health: Health) {
        let replica = self.replica(name);
        replica.health = health;
        replica.is_running = false;
        replica.plans_retry = false;
        replica.next = None;
        self.in_flight.forget(name);
    }

    /// The node of a quorum lock, or `None` if the lock has a single store.
    fn node(&mut self, store: Endpoint) -> Option<&mut NodeSnapshot> {
        let Endpoint::Redis(number) = store else { return None };
        self.current.store.nodes.get_mut(usize::from(number).checked_sub(1)?)
    }
}
