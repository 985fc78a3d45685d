//! Marks the calls to a user's lock. A caller holds the lock from the answer to its acquire until it calls release.

use std::collections::BTreeMap;

use domain::action::{Action, Call, Direction, Request};
use domain::event::{CommandName, Event, Kind, Reply};
use domain::strategy::own::protocol::Loss;

use super::TimelineReader;
use crate::timeline::MarkKind;
use crate::timeline::label::{Label, Remark};
use crate::{MessageAnswer, MessageVerb, short_text};

#[derive(Default)]
pub(super) struct CallTracker {
    /// The call of the current step, until it is sent. The engine skips one that a program would not make.
    pending_call: Option<Call>,
    /// The lock of each replica's latest call, if that is not the one that the timeline follows.
    other_locks: BTreeMap<String, String>,
    /// The first word of the request that a link holds back from each replica.
    stuck_commands: BTreeMap<String, String>,
}

impl TimelineReader<'_> {
    pub(super) fn handle_call_event(&mut self, event: &Event) {
        let name = event.replica().unwrap_or_default();
        match &event.kind {
            Kind::StepBegan { action: Action::Call(call), .. } => self.calls.pending_call = Some(call.clone()),
            Kind::StepEnded { .. } => self.calls.pending_call = None,
            Kind::Sent { attempt: None, .. } => {
                self.calls.pending_call.take().iter().for_each(|call| self.begin_call(call))
            }
            Kind::Answered { reply: Reply::Adapter { line, .. }, .. } | Kind::AdapterOutput { text: line }
                if Loss::parse(line).is_some() =>
            {
                self.report_loss(name, Loss::parse(line).and_then(|loss| loss.lock));
            }
            Kind::Answered { name: command, reply, .. } => {
                command.known().into_iter().for_each(|command| self.end_call(name, command, reply));
            }
            Kind::AdapterTraffic { direction: Direction::Request, text, is_held: true, .. } => {
                let command = short_text::clipped(text.split_whitespace().next().unwrap_or("request"), 12);
                self.calls.stuck_commands.entry(name.to_owned()).or_insert(command);
            }
            Kind::FaultEnded {
                what: domain::event::Fault::Hold { replica, direction: Direction::Request, .. },
                ..
            } => {
                if let Some(command) = self.calls.stuck_commands.remove(replica) {
                    self.begin_in_replica_lane(replica, MarkKind::InstantFault, Label::LateCommand(command));
                }
            }
            _ => {}
        }
    }

    fn report_loss(&mut self, replica: &str, lock: Option<String>) {
        if lock.is_none_or(|lock| lock == self.config.schedule) {
            self.remark(replica, MarkKind::Note, Remark::ToldOfLoss);
        }
    }

    fn begin_call(&mut self, Call { replica, request, lock, .. }: &Call) {
        let default_lock = self.setup.catalog().into_iter().next().map(|job| job.name);
        let other_lock = lock.clone().or(default_lock).filter(|lock| *lock != self.config.schedule);
        match (request, other_lock) {
            (Request::Cancel, _) => self.remark(replica, MarkKind::Note, Remark::CancelsCall),
            (_, Some(other_lock)) => _ = self.calls.other_locks.insert(replica.clone(), other_lock),
            (request, None) => {
                self.calls.other_locks.remove(replica);
                match request {
                    Request::Acquire { wait_ms, .. } => {
                        self.forget_lost_locks(replica);
                        if *wait_ms > 0 {
                            self.begin_wait_for_lock(replica);
                        }
                    }
                    Request::Release => {
                        self.end_jobs(replica, None);
                        self.remark(replica, MarkKind::Note, Remark::CallsRelease);
                    }
                    Request::Renew { .. } | Request::Cancel => {}
                }
            }
        }
    }

    fn end_call(&mut self, replica: &str, command: CommandName, reply: &Reply) {
        let Some(verb) = MessageVerb::of(command) else { return };
        let (text, answer) = short_text::reply(verb, reply).unwrap_or(("no answer".into(), MessageAnswer::Error));
        let lock = self.calls.other_locks.get(replica).cloned();
        let is_other_lock = lock.is_some();
        let label = Label::Call { name: command.to_string(), lock, reply: text };
        if is_other_lock {
            self.begin_in_replica_lane(replica, MarkKind::Note, label);
            return;
        }
        self.stop_waiting(replica);
        let kind = match (verb, answer) {
            (MessageVerb::Acquire, MessageAnswer::Yes) if !self.jobs.runs_on(replica) => {
                return self.begin_job(replica, None, &self.config.schedule.clone(), false);
            }
            (MessageVerb::Release, MessageAnswer::Yes) => return,
            (MessageVerb::Acquire, MessageAnswer::No) => MarkKind::Skip,
            _ => MarkKind::Note,
        };
        self.begin_in_replica_lane(replica, kind, label);
    }
}
