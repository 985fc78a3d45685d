//! The critical section of one attempt: enter, work, send the side effect, leave. All strategies share this code. It
//! knows nothing about locks or stores: each strategy sends its own commands.
//!
//! The handler is stopped when the grant's deadline passes, unless the handler is `stubborn`. The deadline is not
//! checked while the attempt waits at the gate `effect`. That gate simulates a process pause after the last
//! check, which no code can prevent.

use domain::ids::{At, AttemptId, Endpoint, Token};
use domain::machine::Outcome;

use super::contract::{EffectAnswer, Input, Output, Session, Why, WorkEnd};

/// The outcome of an attempt, and the reason in a few words.
pub(super) type AttemptEnd = (Outcome, Why);

pub(super) const CANCELLED: AttemptEnd = (Outcome::Failed, Why::Cancelled);
/// The grant expired by the replica's own clock.
pub(super) const GRANT_EXPIRED: AttemptEnd = (Outcome::Lost, Why::GrantExpired);
/// The store answered that this replica does not hold the lock any more.
pub(super) const GRANT_LOST: AttemptEnd = (Outcome::Lost, Why::LockLost);
/// The lock was bound to a connection that was lost.
pub(super) const SESSION_LOST: AttemptEnd = (Outcome::Lost, Why::SessionLost);

/// Derives the attempt's outcome from the sink's answer to the side effect.
pub(super) fn end_after_answer(answer: &EffectAnswer) -> AttemptEnd {
    match answer {
        EffectAnswer::Accepted => (Outcome::Executed, Why::EffectAccepted),
        EffectAnswer::Rejected(_) => (Outcome::Failed, Why::EffectRejected),
        EffectAnswer::GuardUnreachable(_) => (Outcome::Failed, Why::GuardUnreachable),
        EffectAnswer::Unknown => (Outcome::Failed, Why::EffectUnanswered),
    }
}

/// The lock as it was granted to an attempt.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct HeldLock {
    pub token: Option<Token>,
    pub epoch: Option<u64>,
    /// Until when the replica trusts the grant. `None`: the grant does not expire.
    pub not_after: Option<At>,
    pub nodes: Vec<Endpoint>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum SectionState {
    /// The attempt has the lock, and waits for the driver to let it enter the critical section.
    Entering,
    Working,
    /// The handler was asked to stop, and has not ended yet.
    Stopping,
    /// The work is done. The strategy must write the slot's idempotency key before the effect is sent.
    WritingKey,
    /// The side effect is about to be sent: the driver is checking the grant, or is stopped at the gate `effect`.
    SendingEffect,
    /// The side effect was sent and has no answer yet.
    Sent,
    /// The attempt waits for the driver to confirm that it has left the critical section.
    Leaving,
    /// The attempt has left the critical section, or never entered it.
    Outside,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct CriticalSection {
    attempt: AttemptId,
    state: SectionState,
    epoch: Option<u64>,
    /// Whether the handler ignores requests to stop.
    is_stubborn: bool,
    /// Whether the strategy must write the slot's idempotency key before the side effect is sent.
    needs_key: bool,
    /// If set, the side effect is written inside this database session's open transaction.
    effect_session: Option<Session>,
    has_sent_effect: bool,
    /// When the handler must stop. `None` if the grant does not expire, or if the handler ignores deadlines
    /// (`is_stubborn`).
    deadline: Option<At>,
    /// The reason for ending the critical section early, if any.
    stop_reason: Option<AttemptEnd>,
    /// The attempt's outcome. `None`: not known yet, for example because the side effect has no answer.
    end: Option<AttemptEnd>,
}

impl CriticalSection {
    /// Ask the driver to enter the critical section. If `is_stubborn` is set, the job's handler keeps working past the
    /// grant's deadline once it has started.
    pub fn enter<O>(
        attempt: AttemptId,
        grant: HeldLock,
        is_stubborn: bool,
        out: &mut Vec<Output<O>>,
    ) -> CriticalSection {
        let HeldLock { token, epoch, not_after, nodes } = grant;
        out.push(Output::Enter { attempt: attempt.clone(), token, epoch, not_after, nodes });
        let deadline = not_after.filter(|_| !is_stubborn);
        CriticalSection {
            attempt,
            state: SectionState::Entering,
            epoch,
            is_stubborn,
            needs_key: false,
            effect_session: None,
            has_sent_effect: false,
            deadline,
            stop_reason: None,
            end: None,
        }
    }

    /// Delays the side effect until the strategy has written an idempotency key and calls
    /// [`CriticalSection::key_written`].
    pub fn with_key(self) -> CriticalSection {
        CriticalSection { needs_key: true, ..self }
    }

    /// Makes the side effect part of the open transaction of `session`.
    pub fn in_transaction(self, session: Option<Session>) -> CriticalSection {
        CriticalSection { effect_session: session, ..self }
    }

    /// The current state's name, as it appears in the strategies' transition tables.
    pub fn state(&self) -> &'static str {
        match self.state {
            SectionState::Entering => "entering",
            SectionState::Working => "working",
            SectionState::Stopping => "stopping",
            SectionState::WritingKey => "keying",
            SectionState::SendingEffect => "effecting",
            SectionState::Sent => "effect sent",
            SectionState::Leaving | SectionState::Outside => "leaving",
        }
    }

    /// Returns `None` until the attempt has left the critical section, and then `Some(outcome)`. `outcome` is `None` if
    /// the attempt left before its side effect was answered.
    pub fn exit(&self) -> Option<Option<AttemptEnd>> {
        (self.state == SectionState::Outside).then_some(self.end)
    }

    /// Whether the attempt still needs the lock, so that the lease should be renewed.
    pub fn needs_grant(&self) -> bool {
        self.stop_reason.is_none()
            && matches!(self.state, SectionState::Working | SectionState::SendingEffect | SectionState::Sent)
    }

    /// Whether the work is done, and the strategy must now write the idempotency key.
    pub fn needs_key_now(&self) -> bool {
        self.state == SectionState::WritingKey
    }

    pub fn is_stopping(&self) -> bool {
        self.state == SectionState::Stopping
    }

    pub fn has_sent_effect(&self) -> bool {
        self.has_sent_effect
    }

    /// When the grant's deadline must next be checked, if at all.
    pub fn next_timer(&self) -> Option<At> {
        let is_checked = matches!(self.state, SectionState::Working | SectionState::WritingKey | SectionState::Sent);
        self.deadline.filter(|_| self.stop_reason.is_none() && is_checked)
    }

    /// Sends the side effect, now that the slot's idempotency key is written.
    pub fn key_written<O>(&mut self, out: &mut Vec<Output<O>>) {
        if self.state == SectionState::WritingKey {
            self.send_effect(out);
        }
    }

    /// Leaves without sending the side effect, because the slot's idempotency key could not be written. This also
    /// applies to a `stubborn` handler.
    pub fn key_refused<O>(&mut self, end: AttemptEnd, out: &mut Vec<Output<O>>) {
        if self.state == SectionState::WritingKey {
            self.leave(Some(end), true, out);
        }
    }

    /// The grant was renewed and is now trusted until `not_after`.
    pub fn extend<O>(&mut self, not_after: At, out: &mut Vec<Output<O>>) {
        if let Some(deadline) = &mut self.deadline {
            *deadline = not_after;
        }
        out.push(Output::Extended { attempt: self.attempt.clone(), not_after });
    }

    /// Stops the work because the store reports that the lock is lost. Does nothing if no deadline is being enforced.
    pub fn grant_lost<O>(&mut self, out: &mut Vec<Output<O>>) {
        if self.deadline.is_some() {
            self.stop_early(GRANT_LOST, out);
        }
    }

    /// Stops the work because a user-supplied lock reports that it is lost. Unlike `grant_lost`, this also applies to a
    /// grant without a deadline.
    pub fn lock_lost<O>(&mut self, out: &mut Vec<Output<O>>) {
        if !self.is_stubborn {
            self.stop_early(GRANT_LOST, out);
        }
    }

    /// Stops the work because the connection that held the lock is lost, unless the handler is stubborn.
    pub fn session_lost<O>(&mut self, out: &mut Vec<Output<O>>) {
        if !self.is_stubborn {
            self.stop_early(SESSION_LOST, out);
        }
    }

    /// Handles an input that belongs to this attempt.
    pub fn on<O>(&mut self, now: At, input: &Input, out: &mut Vec<Output<O>>) {
        match (self.state, input) {
            (SectionState::Entering, Input::Entered { .. }) if self.stop_reason.is_some() => self.stop_handler(out),
            (SectionState::Entering, Input::Entered { .. }) => self.state = SectionState::Working,
            (SectionState::Entering, Input::EnterRefused { .. }) => {
                let why = self.stop_reason.map_or(Why::ExpiredBeforeEntering, |(_, why)| why);
                self.end = Some((Outcome::Skipped, why));
                self.state = SectionState::Outside;
            }
            (SectionState::Working, Input::WorkEnded { how: WorkEnd::Done, .. }) => {
                if self.needs_key {
                    self.state = SectionState::WritingKey;
                } else {
                    self.send_effect(out);
                }
            }
            (SectionState::Working | SectionState::Stopping, Input::WorkEnded { how, .. }) => {
                let end = match (how, self.stop_reason) {
                    (WorkEnd::Failed, _) => (Outcome::Failed, Why::HandlerFailed),
                    (_, Some(end)) => end,
                    (_, None) => CANCELLED,
                };
                self.leave(Some(end), self.stop_reason.is_some(), out);
            }
            (SectionState::SendingEffect, Input::EffectSent { .. }) => {
                self.state = SectionState::Sent;
                self.has_sent_effect = true;
                if self.stop_reason.is_some() {
                    self.leave(None, true, out);
                }
            }
            (SectionState::SendingEffect, Input::EffectRefused { .. }) => {
                self.leave(Some(self.stop_reason.unwrap_or(GRANT_EXPIRED)), true, out);
            }
            (SectionState::Sent, Input::EffectAnswered { answer, .. }) => {
                self.leave(Some(end_after_answer(answer)), false, out)
            }
            (SectionState::Leaving, Input::EffectAnswered { answer, .. }) => self.end = Some(end_after_answer(answer)),
            (SectionState::Leaving, Input::Left { .. }) => self.state = SectionState::Outside,
            (_, Input::Cancel { .. } | Input::Shutdown) => self.stop_early(CANCELLED, out),
            (_, Input::Timer) if self.next_timer().is_some_and(|deadline| now >= deadline) => {
                self.stop_early(GRANT_EXPIRED, out);
            }
            _ => {}
        }
    }

    /// Ends the critical section early. A running handler is asked to stop. If the side effect was already sent, the
    /// attempt leaves immediately. An attempt that is stopped at a gate ends once it resumes.
    fn stop_early<O>(&mut self, end: AttemptEnd, out: &mut Vec<Output<O>>) {
        self.stop_reason.get_or_insert(end);
        match self.state {
            SectionState::Working => self.stop_handler(out),
            SectionState::WritingKey => self.leave(self.stop_reason, true, out),
            SectionState::Sent => self.leave(None, true, out),
            _ => {}
        }
    }

    fn send_effect<O>(&mut self, out: &mut Vec<Output<O>>) {
        self.state = SectionState::SendingEffect;
        let (attempt, epoch, not_after) = (self.attempt.clone(), self.epoch, self.deadline);
        out.push(Output::Effect { attempt, epoch, not_after, within: self.effect_session });
    }

    fn stop_handler<O>(&mut self, out: &mut Vec<Output<O>>) {
        self.state = SectionState::Stopping;
        out.push(Output::Stop { attempt: self.attempt.clone() });
    }

    fn leave<O>(&mut self, end: Option<AttemptEnd>, forced: bool, out: &mut Vec<Output<O>>) {
        self.state = SectionState::Leaving;
        self.end = end;
        let cause = if forced { self.stop_reason.or(end) } else { end };
        let why = cause.map_or(Why::Unstated, |(_, why)| why);
        out.push(Output::Leave { attempt: self.attempt.clone(), not_after: self.deadline, forced, why });
    }
}
