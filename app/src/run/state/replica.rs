//! Replicas: the state of their processes, and what they believe about their latest attempts.
//!
//! Only the latest attempt of each cron schedule is kept, because this state is copied into every page and every
//! checkpoint. A kill counts as the end of the attempt's critical section.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use borsh::{BorshDeserialize, BorshSerialize};

use domain::action::NextMove;
use domain::event::{CommandName, Event, Kind, Schedule};
use domain::ids::{AttemptId, Gate, LockName, Slot};
use domain::log_model::{Attempt, Moment};

/// The state of a process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum ProcessStatus {
    /// Started, but not ready.
    #[default]
    Starting,
    Running,
    /// Paused: all its threads are stopped.
    Stopped,
    Dead,
}

#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct LabReplica {
    pub process: ProcessStatus,
    /// The cron schedules for which the replica has set timers. `None` if the log has not reported them.
    pub catalog: Option<Vec<Schedule>>,
    /// Whether the replica is being removed from the run.
    pub is_leaving: bool,
    /// The replica's latest attempt for each cron schedule, by the schedule's name.
    pub attempts: BTreeMap<String, AttemptView>,
    /// The keys of `attempts`, by incarnation and number, because an application's job can have a thousand items.
    schedules: BTreeMap<(u32, u32), String>,
    /// The slots that the replica plans to retry.
    retries: BTreeSet<Slot>,
}

impl LabReplica {
    /// What a click on Step does once the process runs. `None` if the replica has nothing left to do.
    pub fn next_move(&self) -> Option<NextMove> {
        let open = self.attempts.values().filter(|attempt| attempt.finished.is_none() || attempt.gate.is_some());
        let attempt = open.min_by_key(|attempt| (attempt.finished.is_some(), attempt.began_us))?;
        match NextMove::of(attempt, attempt.gate.as_ref(), !self.retries.is_empty())? {
            _ if self.process == ProcessStatus::Dead => None,
            NextMove::Send(CommandName::Release) if attempt.granted.is_none() => Some(NextMove::CleanUp),
            next => Some(next),
        }
    }

    pub fn can_step(&self) -> bool {
        self.process == ProcessStatus::Running && self.next_move().is_some()
    }

    pub(super) fn track_retries(&mut self, kind: &Kind) {
        match kind {
            Kind::RetryPlanned { slot, .. } => _ = self.retries.insert(slot.clone()),
            Kind::RetryDropped { slot, .. } | Kind::SlotDue { slot, .. } => _ = self.retries.remove(slot),
            _ => {}
        }
    }

    /// Ends all open critical sections. Called when the replica's process is killed.
    pub(super) fn end_attempts(&mut self, at: Moment) {
        for attempt in self.attempts.values_mut() {
            if attempt.is_inside() {
                attempt.attempt.left = Some(at);
            }
            attempt.gate = None;
        }
    }

    /// Looks up an attempt by id. Only the latest attempt of each cron schedule is kept, so older ones return `None`.
    pub(super) fn attempt_mut(&mut self, id: &AttemptId) -> Option<&mut AttemptView> {
        self.attempts.get_mut(self.schedules.get(&(id.incarnation, id.n))?)
    }

    /// Replaces the previous attempt of the same schedule.
    pub(super) fn add_attempt(&mut self, attempt: AttemptView) {
        let (number, schedule) = ((attempt.id.incarnation, attempt.id.n), attempt.slot.schedule.clone());
        if let Some(previous) = self.attempts.insert(schedule.clone(), attempt) {
            self.schedules.remove(&(previous.id.incarnation, previous.id.n));
        }
        self.schedules.insert(number, schedule);
    }
}

/// An attempt as its replica sees it. Times are in microseconds. Dereferences to the [`Attempt`].
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct AttemptView {
    attempt: Attempt,
    pub id: AttemptId,
    /// The slot and the lock are always known here, unlike in [`Attempt`].
    pub slot: Slot,
    /// The lock that the attempt competes for.
    pub lock: LockName,
    pub began_us: u64,
    /// The current state in the strategy's state machine. Empty before the first transition.
    pub machine: String,
    /// Whether it has sent a request for the lock.
    pub has_asked: bool,
    pub gate: Option<Gate>,
}

impl Deref for AttemptView {
    type Target = Attempt;

    fn deref(&self) -> &Attempt {
        &self.attempt
    }
}

impl AttemptView {
    pub(super) fn new(id: AttemptId, slot: Slot, lock: LockName, at_us: u64) -> AttemptView {
        AttemptView {
            attempt: Attempt::default(),
            id,
            slot,
            lock,
            began_us: at_us,
            machine: String::new(),
            has_asked: false,
            gate: None,
        }
    }

    pub(super) fn apply(&mut self, event: &Event) {
        self.attempt.apply(event);
        match &event.kind {
            Kind::SlotTaken { slot, lock, .. } => (self.slot, self.lock) = (slot.clone(), lock.clone()),
            Kind::Strategy { to, .. } => self.machine.clone_from(to),
            Kind::GateReached { gate, .. } => self.gate = Some(gate.clone()),
            Kind::GatePassed { .. } => self.gate = None,
            Kind::Sent { command, .. } => self.has_asked |= command.name == CommandName::Acquire,
            _ => {}
        }
    }
}
