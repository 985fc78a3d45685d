//! An attempt at a slot, from the moment it is due until it is finished.

use std::time::Duration;

use domain::event::{Kind, Why, WorkEnd};
use domain::ids::{AttemptId, Gate, LockName, Slot, Token};
use domain::machine::{Outcome, TaskState};
use strategies::Input;

use super::retry::{AttemptKind, DoneMarkState};
use super::{Driver, DueSlot};
use crate::replica::context::ReplicaContext;
use crate::replica::gates::Waiting;
use crate::replica::handler::RunningHandler;

pub(super) struct RunningAttempt {
    pub(super) id: AttemptId,
    pub(super) slot: Slot,
    pub(super) lock: LockName,
    pub(super) token: Option<Token>,
    pub(super) epoch: Option<u64>,
    pub(super) handler: Option<RunningHandler>,
    pub(super) work: Duration,
    pub(super) kind: AttemptKind,
    pub(super) mark: DoneMarkState,
    pub(super) has_unanswered_command: bool,
    state: TaskState,
}

impl RunningAttempt {
    pub(super) fn has_left(&self) -> bool {
        self.state == TaskState::Releasing
    }

    /// Changes the state of the attempt's task and logs it.
    pub(super) fn set_state(&mut self, context: &ReplicaContext, to: TaskState) {
        let from = std::mem::replace(&mut self.state, to);
        debug_assert!(from.may_become(to), "{}: {from:?} to {to:?}", self.id);
        context.emit(Kind::Task { attempt: self.id.clone(), from, to });
    }

    /// Changes the state from `due` to `acquiring`. Called for every command, but only the first call has an effect.
    pub(super) fn set_acquiring(&mut self, context: &ReplicaContext) {
        if self.state == TaskState::Due {
            self.set_state(context, TaskState::Acquiring);
        }
    }
}

impl Driver {
    /// Starts an attempt at a slot, unless the previous attempt is still running.
    pub(super) fn start_attempt(&mut self, due: DueSlot, kind: AttemptKind) {
        self.retries.forget(&due);
        let attempt = RunningAttempt { kind, ..self.new_attempt(due) };
        if self.attempt.is_some() {
            return self.log_finished(attempt, Outcome::Skipped, Why::StillRunning);
        }
        self.pass_done_gate();
        let RunningAttempt { id, slot, lock, .. } = &attempt;
        let (token, jitter) = (self.context.new_token(), self.context.random_jitter());
        self.inputs.push_back(Input::Due {
            attempt: id.clone(),
            slot: slot.clone(),
            lock: lock.clone(),
            token,
            jitter,
        });
        self.attempt = Some(attempt);
    }

    /// Logs a missed slot as an attempt with the outcome `skipped`.
    pub(super) fn log_missed(&mut self, slot: Slot, lock: LockName) {
        let attempt = self.new_attempt(DueSlot { slot, lock, by_timer: true, work_ms: 0 });
        self.log_finished(attempt, Outcome::Skipped, Why::Missed);
    }

    fn new_attempt(&self, DueSlot { slot, lock, by_timer, work_ms }: DueSlot) -> RunningAttempt {
        let work = Duration::from_millis(work_ms);
        let id = self.context.next_attempt();
        self.context.emit(Kind::SlotDue { attempt: id.clone(), slot: slot.clone(), lock: lock.clone(), by_timer });
        let mut attempt = RunningAttempt {
            id,
            slot,
            lock,
            token: None,
            epoch: None,
            handler: None,
            work,
            kind: AttemptKind::First,
            mark: DoneMarkState::NotEarned,
            has_unanswered_command: false,
            state: TaskState::Scheduled,
        };
        attempt.set_state(&self.context, TaskState::Due);
        attempt
    }

    /// Lets a finished attempt pass its final gate, `done`, so that the next attempt can start.
    pub(super) fn pass_done_gate(&mut self) {
        if let Some(waiting) = self.gates.take_first(|waiting| waiting.gate == Gate::Done) {
            self.emit_passed(&waiting);
        }
    }

    pub(super) fn handler_ended(&mut self, attempt: AttemptId, how: WorkEnd) {
        if let Some(current) = self.current_attempt(&attempt) {
            current.handler = None;
            self.context.emit(Kind::WorkEnded { attempt: attempt.clone(), how });
            self.inputs.push_back(Input::WorkEnded { attempt, how });
        }
    }

    /// Finishes the attempt as the strategy has decided.
    pub(super) fn finish(&mut self, id: AttemptId, outcome: Outcome, why: Why) {
        let Some(attempt) = self.attempt.take_if(|attempt| attempt.id == id) else { return };
        let why = if attempt.kind == AttemptKind::Needless { Why::AlreadyDone } else { why };
        self.log_finished(attempt, outcome, why);
        if self.gates.closed_at(&Gate::Done, false) {
            self.wait(Waiting { attempt: id, gate: Gate::Done, until: None, outputs: Default::default() });
        }
    }

    fn log_finished(&mut self, mut attempt: RunningAttempt, outcome: Outcome, why: Why) {
        self.mark_done_or_plan_retry(&attempt, outcome, why);
        if let Some(state) = outcome.state() {
            attempt.set_state(&self.context, state);
        }
        let RunningAttempt { id, slot, lock, epoch, .. } = attempt;
        self.context.emit(Kind::Finished { attempt: id.clone(), slot: slot.clone(), outcome, why: why.into() });
        self.audit.record(&id, &lock, &slot, outcome, epoch);
    }

    /// The current attempt, if it has this id.
    pub(super) fn current_attempt(&mut self, id: &AttemptId) -> Option<&mut RunningAttempt> {
        self.attempt.as_mut().filter(|attempt| attempt.id == *id)
    }
}
