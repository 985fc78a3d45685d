//! Replicas: the state of their processes, and what they believe about their latest attempts.
//!
//! Only the latest attempt of each cron schedule is kept, because this state is copied into every page and every
//! checkpoint. A kill counts as the end of the attempt's critical section.

use std::collections::BTreeMap;
use std::ops::Deref;

use borsh::{BorshDeserialize, BorshSerialize};

use locks::event::{Event, Kind, Param, Reply, Schedule};
use locks::ids::{AttemptId, Gate, LockName, Slot, Token};
use locks::judge::Job;
use locks::log_model::{Attempt, Moment};
use locks::machine::TaskState;

use super::caller::Caller;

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
    /// Counts how many times the replica's process has been started.
    pub incarnation: u32,
    pub pid: u32,
    pub process: Process,
    /// When the process entered its current state, in microseconds.
    pub since_us: u64,
    /// Whether the replica has connected to its stores and set its timers.
    pub ready: bool,
    /// The cron schedules for which the replica has set timers. `None` if the log has not reported them.
    pub catalog: Option<Vec<Schedule>>,
    /// Whether the replica is being removed from the run.
    pub leaving: bool,
    /// The replica's latest attempt for each cron schedule, by the schedule's name.
    pub attempts: BTreeMap<String, AttemptView>,
    /// `None` unless a scenario calls the replica's lock directly.
    pub caller: Option<Caller>,
}

impl Replica {
    pub(super) fn set_process(&mut self, process: Process, at_us: u64) {
        self.process = process;
        self.since_us = at_us;
    }

    /// Ends all open critical sections. Called when the replica's process is killed.
    pub(super) fn end_attempts(&mut self, at: Moment) {
        for attempt in self.attempts.values_mut() {
            if attempt.is_inside() {
                attempt.attempt.left = Some(at);
                "killed".clone_into(&mut attempt.why);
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
    pub state: TaskState,
    /// All states so far, in order. The last one is the present state.
    pub path: Vec<TaskState>,
    /// When the attempt entered its current state.
    pub since_us: u64,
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
    pub token: Option<Token>,
    /// The reason for the outcome, or before that for leaving the critical section, in a few words.
    pub why: String,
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
            state: TaskState::Due,
            path: vec![TaskState::Scheduled, TaskState::Due],
            since_us: at_us,
            machine: String::new(),
            asked: 0,
            busy: 0,
            is_asking: false,
            is_busy: false,
            place: None,
            gate: None,
            next_command: String::new(),
            token: None,
            why: String::new(),
        }
    }

    /// Whether this attempt had been granted the lock when the store was read at `read_us`. If not, the read is too
    /// old to show that the attempt has lost the lock. If the strategy has no lock, entering the critical section
    /// counts as the grant.
    pub fn had_grant_at(&self, read_us: u64) -> bool {
        read_us >= self.granted_us().or(self.entered_us()).unwrap_or(self.since_us)
    }

    /// Whether both attempts work on the same job, even under different lock names. The verdict uses the same rule to
    /// detect overlapping critical sections.
    pub fn collides(&self, other: &AttemptView) -> bool {
        Job::of_lock(&self.lock).collides(Job::of_lock(&other.lock))
    }

    pub(super) fn apply(&mut self, event: &Event) {
        self.attempt.apply(event);
        match &event.kind {
            Kind::SlotTaken { slot, lock, .. } => (self.slot, self.lock) = (slot.clone(), lock.clone()),
            Kind::Task { to, .. } => self.move_to(*to, event.at_us),
            Kind::Strategy { to, .. } => self.machine.clone_from(to),
            Kind::GateReached { gate, text, params, .. } => {
                self.gate = Some(gate.clone());
                self.next_command = super::view::rows::command(text, params);
            }
            Kind::GatePassed { .. } => self.gate = None,
            Kind::Granted { token, .. } => self.token = Some(token.clone()),
            // Show the task as running now, although the replica reports `Running` only in its next event. This is
            // needed because clicking an overlap moves the playhead to this `Entered` event.
            Kind::Entered { .. } => self.move_to(TaskState::Running, event.at_us),
            Kind::Left { why, .. } => self.why = why.to_string(),
            Kind::Finished { outcome, why, .. } => {
                self.why = why.to_string();
                self.move_to(outcome.state().unwrap_or(self.state), event.at_us);
            }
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

    fn move_to(&mut self, state: TaskState, at_us: u64) {
        if self.state != state {
            self.state = state;
            self.path.push(state);
            self.since_us = at_us;
        }
    }
}

/// Whether a store's answer to `acquire` means that another attempt holds the lock.
fn means_busy(reply: &Reply) -> bool {
    if let Reply::Adapter { line, .. } = reply {
        return locks::strategy::own::protocol::success("acquire", line) == Some(false);
    }
    matches!(reply, Reply::Busy | Reply::Rows { affected: 0, .. } | Reply::Redis(Param::Null))
}
