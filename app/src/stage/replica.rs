//! Replicas: the state of their processes, and what they believe about their latest attempts.
//!
//! This module does not use the attempts of [`locks::log_model`]: a card shows an attempt as it is at one moment, and
//! here a killed process ends its attempts. Only the latest attempt of each schedule is kept, because every page and
//! every checkpoint contains these attempts.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

use locks::event::{EffectAnswer, Param, Reply};
use locks::ids::{AttemptId, Gate, LockName, Slot, Token};
use locks::judge::Job;
use locks::machine::{Outcome, TaskState};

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

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Replica {
    /// The number of the replica's process, from 1. Each start increases it.
    pub incarnation: u32,
    pub pid: u32,
    pub process: Process,
    /// Since when the process is in this state, in microseconds.
    pub since_us: u64,
    /// Whether the replica's sessions are open and its timers are set.
    pub ready: bool,
    /// Whether the replica is being removed from the run.
    pub leaving: bool,
    /// The latest attempt of each schedule.
    pub attempts: BTreeMap<String, AttemptView>,
}

impl Replica {
    pub(super) fn set_process(&mut self, process: Process, at_us: u64) {
        self.process = process;
        self.since_us = at_us;
    }

    /// The replica's process was killed, which ends its critical sections.
    pub(super) fn end_attempts(&mut self, at_us: u64) {
        for attempt in self.attempts.values_mut() {
            if attempt.is_inside() {
                attempt.left_us = Some(at_us);
                "killed".clone_into(&mut attempt.left_why);
            }
            attempt.gate = None;
        }
    }

    /// An attempt, if it is the latest of its schedule.
    pub(super) fn attempt_mut(&mut self, id: &AttemptId) -> Option<&mut AttemptView> {
        self.attempts.values_mut().find(|attempt| attempt.id == *id)
    }
}

/// The grant that a replica believes to have.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Grant {
    /// When it was granted, in microseconds.
    pub at_us: u64,
    pub token: Token,
    pub epoch: Option<u64>,
    /// Until when the replica trusts the grant, in microseconds. `None`: the grant does not expire.
    pub trusted_until_us: Option<u64>,
}

/// An attempt as its replica sees it. Times are in microseconds.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct AttemptView {
    pub id: AttemptId,
    pub slot: Slot,
    /// The lock that the attempt competes for.
    pub lock: LockName,
    pub began_us: u64,
    pub state: TaskState,
    /// All states so far, in order. The last one is the present state.
    pub path: Vec<TaskState>,
    /// Since when the attempt is in this state.
    pub since_us: u64,
    /// The state of the strategy's machine. Empty before its first transition.
    pub machine: String,
    /// How many times the attempt tried to get the lock. Asking several nodes at once is one try.
    pub asked: u32,
    /// How many of these tries failed because another attempt holds the lock.
    pub busy: u32,
    /// Whether the attempt asked a store and has no answer yet. The next request then belongs to the same try.
    is_asking: bool,
    /// Whether a store answered "busy" in the present try.
    is_busy: bool,
    pub gate: Option<Gate>,
    /// The command or effect that the attempt sends when it passes its gate.
    pub next_command: String,
    pub grant: Option<Grant>,
    pub entered_us: Option<u64>,
    pub left_us: Option<u64>,
    pub left_why: String,
    pub effect_sent_us: Option<u64>,
    /// The sink's answer to the attempt's effect.
    pub effect: Option<EffectAnswer>,
    pub outcome: Option<Outcome>,
    /// The reason for the outcome, in a few words.
    pub why: String,
}

impl AttemptView {
    pub(super) fn new(id: AttemptId, slot: Slot, lock: LockName, at_us: u64) -> AttemptView {
        AttemptView {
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
            gate: None,
            next_command: String::new(),
            grant: None,
            entered_us: None,
            left_us: None,
            left_why: String::new(),
            effect_sent_us: None,
            effect: None,
            outcome: None,
            why: String::new(),
        }
    }

    /// Whether the attempt had its grant when the store was read. An earlier reading does not contradict the grant.
    /// Without a lock there is no grant, and the time of entering counts.
    pub fn had_grant_at(&self, read_us: u64) -> bool {
        let granted_us = self.grant.as_ref().map(|grant| grant.at_us);
        read_us >= granted_us.or(self.entered_us).unwrap_or(self.since_us)
    }

    /// Whether both attempts do the same job, even if their locks have different names. This is the judge's rule.
    pub fn collides(&self, other: &AttemptView) -> bool {
        Job::of_lock(&self.lock).collides(Job::of_lock(&other.lock))
    }

    pub fn is_inside(&self) -> bool {
        self.entered_us.is_some() && self.left_us.is_none()
    }

    pub fn epoch(&self) -> Option<u64> {
        self.grant.as_ref().and_then(|grant| grant.epoch)
    }

    /// Record a request for the lock. Returns whether this is the first request of the attempt's first try.
    pub(super) fn record_request(&mut self) -> bool {
        if std::mem::replace(&mut self.is_asking, true) {
            return false;
        }
        self.is_busy = false;
        self.asked += 1;
        self.asked == 1
    }

    /// Record a store's answer. Returns whether this is the first "busy" of the present try.
    pub(super) fn record_reply(&mut self, reply: &Reply) -> bool {
        self.is_asking = false;
        let is_first = means_busy(reply) && !std::mem::replace(&mut self.is_busy, true);
        self.busy += u32::from(is_first);
        is_first
    }

    /// Called when the lock was granted, so the present try did not fail. Returns whether a store had answered "busy"
    /// in this try, and was outvoted by the other stores.
    pub(super) fn clear_busy(&mut self) -> bool {
        let outvoted = std::mem::take(&mut self.is_busy);
        self.busy -= u32::from(outvoted);
        outvoted
    }

    pub(super) fn move_to(&mut self, state: TaskState, at_us: u64) {
        if self.state != state {
            self.state = state;
            self.path.push(state);
            self.since_us = at_us;
        }
    }

    pub(super) fn finish(&mut self, outcome: Outcome, why: &str, at_us: u64) {
        self.outcome = Some(outcome);
        why.clone_into(&mut self.why);
        if let Some(state) = outcome.state() {
            self.move_to(state, at_us);
        }
    }
}

/// Whether a store's answer to `acquire` means that another attempt holds the lock.
fn means_busy(reply: &Reply) -> bool {
    matches!(reply, Reply::Busy | Reply::Rows { affected: 0, .. } | Reply::Redis(Param::Null))
}
