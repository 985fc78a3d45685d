//! The second part of an attempt, from the critical section on: renew the lock, release it, and wait for the answer to
//! the job's effect.

use domain::event::Why;
use domain::guard::Guard;
use domain::ids::At;
use domain::machine::Outcome;

use super::machine::{Outputs, Phase, RecipeAttempt};
use super::{AttemptProgress, LOCK, LockRecipe, RecipeCommand, RecipeMachine, RenewalResult};
use crate::contract::{EffectAnswer, Input, Output, Reply, took_effect};
use crate::critical_section::end_after_answer;

impl<R: LockRecipe> RecipeMachine<R> {
    /// Handles every input of the current attempt except replies from stores.
    pub(super) fn on_input(&mut self, attempt: &mut RecipeAttempt, now: At, input: &Input, out: &mut Outputs<R>) {
        match input {
            Input::Cancel { .. } | Input::Shutdown => attempt.is_cancelled = true,
            // Ignore a connection loss before the grant. The next command will fail with `NotSent`, which ends the
            // attempt.
            Input::SessionLost { session } => {
                attempt.has_lost_session |= *session == LOCK && !R::INFO.has_lease && attempt.held_since.is_some();
            }
            Input::EffectAnswered { answer, .. } => {
                attempt.answer = Some(answer.clone());
                attempt.end = Some(end_after_answer(answer));
                if *answer == EffectAnswer::Unknown && self.effect_session.is_some() {
                    out.push(Output::Discard { session: LOCK });
                    attempt.has_lost_session = true;
                }
            }
            _ => {}
        }
        let is_due = *input == Input::Timer && self.is_command_due(now);
        let must_stop = attempt.is_cancelled && self.in_flight.is_none();
        match &mut attempt.phase {
            Phase::Acquiring if must_stop => self.skip(attempt, now, Why::Cancelled, out),
            Phase::Acquiring if is_due => {
                let action = self.recipe.retry(now, attempt.give_up_at.minus(now.0).0);
                self.send(attempt, action, out);
            }
            Phase::Inside(section) => {
                match input {
                    Input::SessionLost { .. } if attempt.has_lost_session => section.session_lost(out),
                    _ => section.on(now, input, out),
                }
                if let Some(end) = section.exit() {
                    attempt.end = end.or(attempt.end);
                    self.begin_release(attempt, now, out);
                } else if is_due && section.needs_grant() {
                    self.send(attempt, self.recipe.renew(), out);
                } else if must_stop
                    && section.is_stopping()
                    && let Some(action) = self.recipe.resign(true)
                {
                    self.send_command(RecipeCommand::Lock(attempt.request.clone(), action), None, out);
                }
            }
            Phase::AwaitingEffect if attempt.end.is_some() => self.begin_release(attempt, now, out),
            Phase::Releasing if is_due => self.release(attempt, out),
            _ => {}
        }
    }

    pub(super) fn on_renewal_reply(
        &mut self,
        attempt: &mut RecipeAttempt,
        action: &R::Action,
        (sent, now): (At, At),
        reply: &Reply,
        out: &mut Outputs<R>,
    ) {
        let Phase::Inside(section) = &mut attempt.phase else { return };
        match self.recipe.read_renewal(action, reply, now) {
            RenewalResult::Renewed => {
                if section.needs_grant() {
                    section.extend(self.deadline(sent), out);
                }
                (attempt.held_since, attempt.tries) = (Some(sent), 0);
                self.next_command_at = Some(self.renew_at(sent));
            }
            RenewalResult::Lost => section.grant_lost(out),
            RenewalResult::TryAgain => self.next_command_at = Some(self.retry_at(attempt, now, true)),
        }
    }

    /// Releases the lock, but first waits for any reply that is pending on the lock's connection.
    pub(super) fn begin_release(&mut self, attempt: &mut RecipeAttempt, now: At, out: &mut Outputs<R>) {
        self.next_command_at = None;
        attempt.tries = 0;
        attempt.give_up_at = attempt.held_since.unwrap_or(now).plus(self.settings.lease_ms);
        if self.in_flight.is_some() {
            attempt.phase = Phase::AwaitingRenewal;
        } else if self.effect_session.is_some() && attempt.end.is_none() {
            attempt.phase = Phase::AwaitingEffect;
        } else if attempt.has_lost_session {
            self.end_without_commit(attempt, Why::NotCommitted);
        } else {
            self.release(attempt, out);
        }
    }

    fn release(&mut self, attempt: &mut RecipeAttempt, out: &mut Outputs<R>) {
        let progress = match attempt.answer {
            // A rejection by the guard `unique-slot` means that the slot is already done. A queue must not retry such a
            // slot.
            Some(EffectAnswer::Accepted | EffectAnswer::Rejected(Guard::UniqueSlot)) => AttemptProgress::Done,
            _ if attempt.held_since.is_some() => AttemptProgress::Unfinished,
            _ => AttemptProgress::NotGranted,
        };
        match self.recipe.release(progress) {
            Some(action) => {
                attempt.phase = Phase::Releasing;
                self.send(attempt, action, out);
            }
            None => attempt.phase = Phase::Settling,
        }
    }

    pub(super) fn on_release_reply(
        &mut self,
        attempt: &mut RecipeAttempt,
        now: At,
        reply: &Reply,
        out: &mut Outputs<R>,
    ) {
        if took_effect(reply).is_some() {
            attempt.phase = Phase::Settling;
        } else if R::INFO.has_lease {
            let retry_at = self.retry_at(attempt, now, true);
            if retry_at < attempt.give_up_at {
                self.next_command_at = Some(retry_at);
            } else {
                attempt.phase = Phase::Settling;
            }
        } else {
            // The release failed. Close the connection, which frees the lock if it is bound to the connection.
            if !attempt.has_lost_session {
                out.push(Output::Discard { session: LOCK });
            }
            self.end_without_commit(
                attempt,
                if *reply == Reply::Unknown { Why::CommitUnanswered } else { Why::NotCommitted },
            );
        }
    }

    fn end_without_commit(&self, attempt: &mut RecipeAttempt, why: Why) {
        if R::COMMITS_EFFECT && self.effect_session.is_some() && attempt.answer == Some(EffectAnswer::Accepted) {
            attempt.end = Some((Outcome::Failed, why));
        }
        attempt.phase = Phase::Settling;
    }
}
