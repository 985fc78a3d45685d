//! Replicas: the state of their processes, and what they believe about their latest attempts.
//!
//! Only the latest attempt of each cron schedule is kept, because this state is copied into every page and every
//! checkpoint. A kill counts as the end of the attempt's critical section.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use borsh::{BorshDeserialize, BorshSerialize};

use domain::action::NextMove;
use domain::event::{CommandName, Event, Kind, Param, Reply, Schedule};
use domain::ids::{AttemptId, Gate, LockName, Slot};
use domain::log_model::{Attempt, Moment};

/// The state of a process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Process {
    /// Started, but not ready.
    #[default]
    Starting,
    Running,
    /// Paused: all its threads are stopped.
    Stopped,
    Dead,
}

#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Replica {
    pub process: Process,
    /// The cron schedules for which the replica has set timers. `None` if the log has not reported them.
    pub catalog: Option<Vec<Schedule>>,
    /// Whether the replica is being removed from the run.
    pub leaving: bool,
    /// The replica's latest attempt for each cron schedule, by the schedule's name.
    pub attempts: BTreeMap<String, AttemptView>,
    /// The slots that the replica plans to retry.
    retries: BTreeSet<Slot>,
}

impl Replica {
    /// What a click on Step does once the process runs. `None` if the replica has nothing left to do.
    pub fn next_move(&self) -> Option<NextMove> {
        let open = self.attempts.values().filter(|attempt| attempt.finished.is_none() || attempt.gate.is_some());
        let attempt = open.min_by_key(|attempt| (attempt.finished.is_some(), attempt.began_us))?;
        NextMove::of(attempt, attempt.gate.as_ref(), !self.retries.is_empty()).filter(|_| self.process != Process::Dead)
    }

    /// What stands beside "Step". A release without a grant only tidies up after a failed request.
    pub fn next_label(&self) -> Option<&'static str> {
        let next = self.next_move()?;
        let has_grant = self.attempts.values().any(|attempt| attempt.granted.is_some() && attempt.finished.is_none());
        Some(if next == NextMove::Send(CommandName::Release) && !has_grant { "clean up" } else { next.label() })
    }

    pub fn can_step(&self) -> bool {
        self.process == Process::Running && self.next_move().is_some()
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
        self.attempts.values_mut().find(|attempt| attempt.id == *id)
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
    /// The number of acquire rounds in this attempt. Requests sent to several nodes at once are one round.
    pub asked: u32,
    /// The number of acquire rounds that failed because another attempt held the lock.
    pub busy: u32,
    /// Whether an acquire request is pending. Further requests sent meanwhile belong to the same round.
    is_asking: bool,
    /// Whether any store replied "busy" in the current acquire round.
    is_busy: bool,
    /// The attempt's place in a waiting queue: the revision of its etcd key, or the name of its ZooKeeper node.
    place: Option<Param>,
    pub gate: Option<Gate>,
    /// The command or effect that the attempt will send when it continues from its gate.
    pub next_command: String,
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
            asked: 0,
            busy: 0,
            is_asking: false,
            is_busy: false,
            place: None,
            gate: None,
            next_command: String::new(),
        }
    }

    pub(super) fn apply(&mut self, event: &Event) {
        self.attempt.apply(event);
        match &event.kind {
            Kind::SlotTaken { slot, lock, .. } => (self.slot, self.lock) = (slot.clone(), lock.clone()),
            Kind::Strategy { to, .. } => self.machine.clone_from(to),
            Kind::GateReached { gate, text, params, .. } => {
                self.gate = Some(gate.clone());
                self.next_command = super::view::rows::command(text, params);
            }
            Kind::GatePassed { .. } => self.gate = None,
            _ => {}
        }
    }

    /// Record an acquire request. Returns true for the attempt's very first request.
    pub(super) fn record_request(&mut self) -> bool {
        if std::mem::replace(&mut self.is_asking, true) {
            return false;
        }
        self.is_busy = false;
        self.asked += 1;
        self.asked == 1
    }

    /// Record a store's reply to an acquire request. Returns true for the first "busy" reply of the current round.
    pub(super) fn record_reply(&mut self, reply: &Reply) -> bool {
        self.is_asking = false;
        let is_first = means_busy(reply) && !std::mem::replace(&mut self.is_busy, true);
        self.busy += u32::from(is_first);
        is_first
    }

    /// Record a reply of a store that keeps a waiting queue. Such a store never refuses a request: the lock is busy if
    /// the reply shows another waiter in front. Returns true in that case.
    pub(super) fn record_place(&mut self, name: &str, reply: &Reply) -> bool {
        let Reply::Rows { affected: 1.., row } = reply else { return false };
        if name == "acquire" {
            self.place = row.first().cloned();
        }
        let is_behind = match (&self.place, row.as_slice()) {
            (Some(Param::Int(own)), [_, _, Param::Int(first)]) => first < own,
            (Some(own), [_, behind @ ..]) => name == "look" && behind.contains(own),
            _ => false,
        };
        self.busy += u32::from(is_behind);
        is_behind
    }

    /// Clears the "busy" flag of the current acquire round, because a quorum granted the lock after all. Returns
    /// whether the flag was set.
    pub(super) fn clear_busy(&mut self) -> bool {
        let outvoted = std::mem::take(&mut self.is_busy);
        self.busy -= u32::from(outvoted);
        outvoted
    }
}

/// Whether a store's answer to `acquire` means that another attempt holds the lock.
fn means_busy(reply: &Reply) -> bool {
    if let Reply::Adapter { line, .. } = reply {
        return domain::strategy::own::protocol::success("acquire", line) == Some(false);
    }
    matches!(reply, Reply::Busy | Reply::Rows { affected: 0, .. } | Reply::Redis(Param::Null))
}
