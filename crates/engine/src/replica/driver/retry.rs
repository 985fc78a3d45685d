//! The setting `retry`, for all strategies: a replica that skipped a slot asks again, until the slot is marked as done
//! or the replica has run it. To the strategy, a retry is an attempt like any other.
//!
//! With gates, a retry begins when the previous attempt passes the gate `done`. Without them, it begins after a pause.
//!
//! The mark is set before the lock is released, and a retry reads it again once it has the lock. So a retry never
//! repeats a slot whose holder finished undisturbed. The exception is an effect in the lock's own transaction: one
//! commit makes it count and frees the lock, so its mark comes a moment later.
//!
//! With the setting `done_mark`, first attempts read the mark too.

use std::collections::VecDeque;
use std::path::Path;

use domain::event::{Blame, EffectAnswer, Kind, Problem, Why};
use domain::ids::{At, AttemptId};
use domain::machine::Outcome;
use domain::setup::Gated;

use super::attempt::RunningAttempt;
use super::{Driver, DueSlot};
use crate::protocol::done_marks::DoneMarks;
use crate::replica::context::now;

/// The most slots of one schedule that wait for a retry. Further ones stay skipped.
const MAX_PLANNED_RETRIES: usize = 20;
/// The pause between two retries of a schedule doubles from the first to the longest, however many slots wait.
const FIRST_PAUSE_MS: u64 = 500;
const LONGEST_PAUSE_MS: u64 = 5000;
/// How often the marks of the waiting slots are read.
const MARK_POLL_INTERVAL_MS: u64 = 50;

/// How an attempt came about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AttemptKind {
    First,
    Retry,
    /// An attempt that got the lock, and then found its slot marked as done.
    Needless,
}

/// How near an attempt is to marking its slot as done.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum DoneMarkState {
    NotEarned,
    /// The effect is part of a transaction, so it counts only when that has been committed.
    AfterCommit,
    Earned,
    Set,
}

struct PlannedRetry {
    /// The attempt that skipped the slot.
    skipped_by: AttemptId,
    due: DueSlot,
}

pub(super) struct Retries {
    marks: DoneMarks,
    plans: VecDeque<PlannedRetry>,
    pause_ms: u64,
    next_retry_at: At,
    next_mark_poll: At,
}

impl Retries {
    pub(super) fn new() -> Retries {
        // A replica runs in the folder of its arena.
        let marks = DoneMarks::of_arena(Path::new("."));
        Retries { marks, plans: VecDeque::new(), pause_ms: FIRST_PAUSE_MS, next_retry_at: At(0), next_mark_poll: At(0) }
    }

    pub(super) fn next_timer(&self) -> Option<At> {
        (!self.plans.is_empty()).then_some(self.next_mark_poll)
    }

    /// Forgets the plan for a slot at which a new attempt begins.
    pub(super) fn forget(&mut self, due: &DueSlot) {
        self.plans.retain(|plan| plan.due.slot != due.slot);
    }

    fn set_pause(&mut self, pause_ms: u64) {
        self.pause_ms = pause_ms;
        self.next_retry_at = now().plus(pause_ms);
    }
}

impl Driver {
    /// Marks the slot of an ending attempt as done, or plans its retry, if either is called for.
    pub(super) fn mark_done_or_plan_retry(&mut self, attempt: &RunningAttempt, outcome: Outcome, why: Why) {
        if outcome == Outcome::Executed && attempt.mark == DoneMarkState::AfterCommit {
            self.mark_done(attempt);
        }
        if !self.setup.retry || self.is_ending || outcome != Outcome::Skipped || !why.is_worth_a_retry() {
            return;
        }
        let retries = &mut self.retries;
        let is_in_progress = self.attempt.as_ref().is_some_and(|current| current.slot == attempt.slot);
        if is_in_progress || retries.plans.len() >= MAX_PLANNED_RETRIES || retries.marks.has(&attempt.slot) {
            return;
        }
        if attempt.kind != AttemptKind::First {
            let longest_ms = self.setup.lease_ms.clamp(FIRST_PAUSE_MS, LONGEST_PAUSE_MS);
            retries.set_pause((retries.pause_ms * 2).min(longest_ms));
        } else if retries.plans.is_empty() {
            retries.set_pause(FIRST_PAUSE_MS);
        }
        let work_ms = u64::try_from(attempt.work.as_millis()).unwrap_or(u64::MAX);
        let due = DueSlot { slot: attempt.slot.clone(), lock: attempt.lock.clone(), by_timer: false, work_ms };
        retries.forget(&due);
        retries.plans.push_back(PlannedRetry { skipped_by: attempt.id.clone(), due });
        self.context.emit(Kind::RetryPlanned { attempt: attempt.id.clone(), slot: attempt.slot.clone() });
    }

    pub(super) fn note_answer(&mut self, id: &AttemptId, answer: &EffectAnswer) {
        let Some(attempt) = self.current_attempt(id) else { return };
        if answer.is_ignored_repeat() || (*answer == EffectAnswer::Accepted && attempt.mark == DoneMarkState::NotEarned)
        {
            attempt.mark = DoneMarkState::Earned;
        }
        self.mark_if_earned();
    }

    /// Sets the mark once the sink has answered and the attempt has left its critical section. A crash at the gate
    /// `leave` therefore falls between the effect and its mark.
    pub(super) fn mark_if_earned(&mut self) {
        if let Some(mut attempt) =
            self.attempt.take_if(|attempt| attempt.mark == DoneMarkState::Earned && attempt.has_left())
        {
            self.mark_done(&attempt);
            attempt.mark = DoneMarkState::Set;
            self.attempt = Some(attempt);
        }
    }

    fn mark_done(&self, attempt: &RunningAttempt) {
        if !self.setup.retry && !self.setup.has_done_mark() {
            return;
        }
        self.context.emit(Kind::MarkedDone { attempt: attempt.id.clone(), slot: attempt.slot.clone() });
        if let Err(error) = self.retries.marks.set(&attempt.slot) {
            let text = format!("cannot mark the tick {} as done: {error}", attempt.slot);
            self.context.emit(Kind::Trouble { problem: Problem { whose: Blame::Lab, text } });
        }
    }

    /// Reads the mark for an attempt that has just got the lock. Returns whether it must not enter.
    pub(super) fn finds_slot_done(&mut self) -> bool {
        let Some(attempt) = self.attempt.as_mut() else { return false };
        let reads_mark = attempt.kind == AttemptKind::Retry || self.setup.has_done_mark();
        if reads_mark && self.retries.marks.has(&attempt.slot) {
            attempt.kind = AttemptKind::Needless;
            self.context.emit(Kind::FoundDone { attempt: attempt.id.clone(), slot: attempt.slot.clone() });
        }
        attempt.kind == AttemptKind::Needless
    }

    /// When the next retry begins by itself. `pass_time` stops there, as at any other timer.
    pub(super) fn next_retry(&self) -> Option<At> {
        let starts_by_itself =
            self.setup.gated == Gated::No && self.attempt.is_none() && !self.retries.plans.is_empty();
        starts_by_itself.then_some(self.retries.next_retry_at)
    }

    pub(super) fn poll_retries(&mut self, at: At) {
        self.retries.next_mark_poll = at.plus(MARK_POLL_INTERVAL_MS);
        if self.setup.gated == Gated::No && at >= self.retries.next_retry_at {
            self.start_retry();
        } else {
            self.drop_obsolete_retries();
        }
    }

    /// Begins the retry that has waited longest, unless an attempt is under way.
    pub(super) fn start_retry(&mut self) {
        self.drop_obsolete_retries();
        if self.attempt.is_none()
            && let Some(plan) = self.retries.plans.pop_front()
        {
            self.start_attempt(plan.due, AttemptKind::Retry);
        }
    }

    /// Drops the plans for slots that are done, or all plans if the driver is ending.
    pub(super) fn drop_obsolete_retries(&mut self) {
        self.retries.plans.retain(|PlannedRetry { skipped_by, due }| {
            let is_done = self.retries.marks.has(&due.slot);
            let is_needless = is_done || self.is_ending;
            if is_needless {
                self.context.emit(Kind::RetryDropped { attempt: skipped_by.clone(), slot: due.slot.clone(), is_done });
            }
            !is_needless
        });
    }
}
