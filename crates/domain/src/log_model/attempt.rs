//! Tracks attempts from the events that replicas report. In an attempt, one replica tries to run one scheduled firing
//! (slot) of a job.

use borsh::{BorshDeserialize, BorshSerialize};

use super::Moment;
use crate::event::{CommandName, EffectAnswer, Event, Kind, Reply};
use crate::ids::{Endpoint, Gate, LockName, Slot};
use crate::machine::Outcome;

/// The lock that an attempt was granted.
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Grant {
    pub at: Moment,
    pub epoch: Option<u64>,
    /// The stores that granted the lock.
    pub nodes: Vec<Endpoint>,
    /// When the replica stops trusting the grant, in microseconds. Renewals move this deadline. `None` if the grant
    /// never expires.
    pub trusted_until_us: Option<u64>,
}

/// The progress of one attempt, from the moment its slot is due to its outcome.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Attempt {
    pub slot: Option<Slot>,
    /// The lock for which the attempt competes.
    pub lock: Option<LockName>,
    /// When its slot was due, in microseconds. `None` if the log has only the rest of the attempt.
    pub due_us: Option<u64>,
    /// The state of the strategy's machine. Empty before the first transition.
    pub machine: String,
    /// Whether it has sent a request for the lock.
    pub has_asked: bool,
    /// Whether the latest such request has timed out.
    pub is_unanswered: bool,
    pub granted: Option<Grant>,
    /// The gate that it has reached last, until it passes one.
    pub gate: Option<Gate>,
    /// The number of gates at which the attempt waits. There can be two, because the lease renewal and the job's
    /// work can each wait at a gate.
    pub gates: u32,
    /// When the attempt reached the gate `enter`, in microseconds.
    pub at_enter_us: Option<u64>,
    /// When the attempt entered its critical section.
    pub entered: Option<Moment>,
    pub effect_sent_us: Option<u64>,
    /// The answer to the attempt's effect, as the replica received it.
    pub effect_answer: Option<EffectAnswer>,
    /// Whether the sink has accepted or rejected the effect, even if the replica has not heard of it.
    pub is_effect_settled: bool,
    /// When the attempt left its critical section.
    pub left: Option<Moment>,
    pub finished: Option<(Outcome, Moment)>,
}

impl Attempt {
    pub fn epoch(&self) -> Option<u64> {
        self.granted.as_ref()?.epoch
    }

    pub fn trusted_until_us(&self) -> Option<u64> {
        self.granted.as_ref()?.trusted_until_us
    }

    /// Moves the grant's deadline earlier by the `ms` that the run has skipped at `at_us`, but not before `at_us`.
    pub fn apply_time_skip(&mut self, at_us: u64, ms: u64) {
        if let Some(Grant { trusted_until_us: Some(until_us), .. }) = &mut self.granted
            && *until_us > at_us
        {
            *until_us = until_us.saturating_sub(ms.saturating_mul(1000)).max(at_us);
        }
    }

    /// When the attempt got the lock. Without a lock there is no grant, so reaching the critical section counts.
    pub fn held_us(&self) -> Option<u64> {
        self.granted_us().or(self.at_enter_us).or(self.entered_us())
    }

    pub fn granted_us(&self) -> Option<u64> {
        self.granted.as_ref().map(|grant| grant.at.at_us)
    }

    pub fn entered_us(&self) -> Option<u64> {
        self.entered.map(|at| at.at_us)
    }

    pub fn finished_us(&self) -> Option<u64> {
        self.finished.map(|(_, at)| at.at_us)
    }

    pub fn left_us(&self) -> Option<u64> {
        self.left.map(|at| at.at_us)
    }

    pub fn is_inside(&self) -> bool {
        self.entered.is_some() && self.left.is_none()
    }

    pub fn outcome(&self) -> Option<Outcome> {
        self.finished.map(|(outcome, _)| outcome)
    }

    /// Whether the sink has answered that it ignores a repeat. The job is then a success, although the log may end the
    /// attempt as failed.
    pub fn has_heard_of_repeat(&self) -> bool {
        self.effect_answer.as_ref().is_some_and(EffectAnswer::is_ignored_repeat)
    }

    pub fn schedule(&self) -> Option<&str> {
        self.slot.as_ref().map(|slot| slot.schedule.as_str())
    }

    /// Updates the attempt from one of its events. A log segment may begin after the attempt's `SlotDue` event, so the
    /// slot and the lock are also read from some later events.
    pub fn apply(&mut self, event: &Event) {
        let at = Moment::of(event);
        match &event.kind {
            Kind::SlotDue { slot, lock, .. } | Kind::SlotTaken { slot, lock, .. } => {
                self.slot = Some(slot.clone());
                self.lock = Some(lock.clone());
                self.due_us.get_or_insert(at.at_us);
            }
            Kind::Strategy { to, .. } => self.machine.clone_from(to),
            Kind::Sent { command, .. } if command.name == CommandName::Acquire => {
                self.has_asked = true;
                self.is_unanswered = false;
            }
            Kind::Answered { name, reply: Reply::Unknown, .. } if *name == CommandName::Acquire => {
                self.is_unanswered = true;
            }
            Kind::Granted { lock, epoch, trusted_until_us, nodes, .. } => {
                self.lock = Some(lock.clone());
                let (epoch, nodes, trusted_until_us) = (*epoch, nodes.clone(), *trusted_until_us);
                self.granted = Some(Grant { at, epoch, nodes, trusted_until_us });
            }
            Kind::Extended { trusted_until_us, .. } => {
                if let Some(grant) = &mut self.granted {
                    grant.trusted_until_us = Some(*trusted_until_us);
                }
            }
            Kind::Entered { lock, .. } => {
                self.lock = Some(lock.clone());
                self.entered = Some(at);
            }
            Kind::GateReached { gate, .. } => {
                self.gates += 1;
                self.gate = Some(gate.clone());
                self.at_enter_us = self.at_enter_us.or((*gate == Gate::Enter).then_some(at.at_us));
            }
            Kind::GatePassed { .. } => {
                self.gates = self.gates.saturating_sub(1);
                self.gate = None;
            }
            Kind::EffectSettled { .. } => self.is_effect_settled = true,
            Kind::EffectSent { .. } => self.effect_sent_us = Some(at.at_us),
            Kind::EffectAnswered { answer, .. } => self.effect_answer = Some(answer.clone()),
            Kind::Left { .. } => self.left = Some(at),
            Kind::Finished { slot, outcome, .. } => {
                self.slot = Some(slot.clone());
                self.finished = Some((*outcome, at));
            }
            _ => {}
        }
    }
}
