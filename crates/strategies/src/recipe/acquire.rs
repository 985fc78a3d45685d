//! The first part of an attempt: acquire the lock, get an epoch (fencing token) if effects are fenced, and enter the
//! critical section.
//!
//! If the store provides no epoch, the replica takes one from a Postgres sequence after the grant, and then checks that
//! it still holds the lock. So each epoch is taken under the lock, and a later grant always has a higher epoch.

use domain::event::Why;
use domain::ids::At;
use domain::machine::Outcome;

use super::machine::{Command, Outputs, Phase, RecipeAttempt};
use super::{AcquireResult, LockRecipe, NextStep, RecipeCommand, RecipeMachine};
use crate::contract::{Output, Reply, took_effect};
use crate::critical_section::{CriticalSection, GRANT_LOST, HeldLock, SESSION_LOST};
use crate::epochs::{EpochStatement, minted_epoch};

impl<R: LockRecipe> RecipeMachine<R> {
    pub(super) fn start(&mut self, attempt: &mut RecipeAttempt, out: &mut Outputs<R>) {
        attempt.phase = Phase::Acquiring;
        let action = self.recipe.start();
        self.send(attempt, action, out);
    }

    pub(super) fn on_acquire_reply(
        &mut self,
        attempt: &mut RecipeAttempt,
        action: &R::Action,
        (sent, now): (At, At),
        reply: &Reply,
        out: &mut Outputs<R>,
    ) {
        let remaining_wait_ms = attempt.give_up_at.minus(now.0).0;
        let result = AcquireResult { request: &attempt.request, reply, sent, now, remaining_wait_ms };
        match self.recipe.next(action, &result) {
            NextStep::Granted { since, epoch, slot } => {
                (attempt.held_since, attempt.tries) = (Some(since), 0);
                attempt.epoch = epoch.filter(|_| self.settings.epochs);
                if let Some(slot) = slot.filter(|slot| *slot != attempt.request.slot) {
                    attempt.request.lock = R::INFO.scope.lock_of(&slot);
                    attempt.request.slot = slot.clone();
                    out.push(Output::Takes { attempt: attempt.request.attempt.clone(), slot });
                }
                match self.unusable_reason(attempt, now) {
                    Some(why) => self.skip(attempt, now, why, out),
                    None if self.settings.epochs => self.mint_or_publish(attempt, out),
                    None => self.enter(attempt, out),
                }
            }
            _ if attempt.is_cancelled => self.skip(attempt, now, Why::Cancelled, out),
            NextStep::Send(action) => self.send(attempt, action, out),
            NextStep::Busy(why) => {
                let retry_at = self.retry_at(attempt, now, false);
                if retry_at <= attempt.give_up_at {
                    self.next_command_at = Some(retry_at);
                } else {
                    self.skip(attempt, now, why, out);
                }
            }
            NextStep::Failed(why) => self.skip(attempt, now, why, out),
        }
    }

    fn mint_or_publish(&mut self, attempt: &mut RecipeAttempt, out: &mut Outputs<R>) {
        attempt.phase = Phase::Publishing;
        let publish = |epoch| EpochStatement::Publish { lock: attempt.request.lock.clone(), epoch };
        self.send_epoch_statement(attempt, attempt.epoch.map_or(EpochStatement::Mint, publish), out);
    }

    pub(super) fn on_epoch_reply(
        &mut self,
        attempt: &mut RecipeAttempt,
        command: &Command<R>,
        now: At,
        reply: &Reply,
        out: &mut Outputs<R>,
    ) {
        if let Some(why) = self.unusable_reason(attempt, now) {
            return self.skip(attempt, now, why, out);
        }
        match (command, took_effect(reply)) {
            (RecipeCommand::Epoch(EpochStatement::Mint), _) => {
                attempt.epoch = minted_epoch(reply);
                match attempt.epoch {
                    Some(_) => self.send(attempt, self.recipe.renew(), out),
                    None => self.skip(attempt, now, Why::NoEpoch, out),
                }
            }
            (RecipeCommand::Lock(..), Some(true)) => self.mint_or_publish(attempt, out),
            (RecipeCommand::Lock(..), Some(false)) => self.skip(attempt, now, GRANT_LOST.1, out),
            (RecipeCommand::Epoch(_), Some(true)) => self.enter(attempt, out),
            (RecipeCommand::Epoch(_), Some(false)) => self.skip(attempt, now, Why::Overtaken, out),
            (_, None) => self.skip(attempt, now, Why::EpochNotPublished, out),
        }
    }

    /// The reason why the attempt must not use its grant, or `None` if the grant is usable.
    fn unusable_reason(&self, attempt: &RecipeAttempt, now: At) -> Option<Why> {
        if attempt.is_cancelled {
            Some(Why::Cancelled)
        } else if attempt.has_lost_session {
            Some(SESSION_LOST.1)
        } else {
            attempt.held_since.is_none_or(|since| now >= self.deadline(since)).then_some(Why::GrantedTooLate)
        }
    }

    fn enter(&mut self, attempt: &mut RecipeAttempt, out: &mut Outputs<R>) {
        let grant = HeldLock {
            token: Some(attempt.request.token.clone()),
            epoch: attempt.epoch,
            not_after: attempt.held_since.map(|since| self.deadline(since)),
            nodes: R::INFO.uses.to_vec(),
        };
        let section = CriticalSection::enter(attempt.request.attempt.clone(), grant, self.settings.stubborn, out);
        attempt.phase = Phase::Inside(section.in_transaction(self.effect_session));
        self.next_command_at = attempt.held_since.filter(|_| self.settings.renew).map(|since| self.renew_at(since));
    }

    pub(super) fn skip(&mut self, attempt: &mut RecipeAttempt, now: At, why: Why, out: &mut Outputs<R>) {
        attempt.end = Some((Outcome::Skipped, why));
        self.begin_release(attempt, now, out);
    }
}
