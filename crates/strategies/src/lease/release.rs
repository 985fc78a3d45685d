//! Releasing the lock. The replica sends the release with the same token until every store has answered or the lease
//! has expired. The release itself cannot be cancelled.
//!
//! If the lock must be kept for a minimum time, the release shortens the lease to the rest of that time. The store then
//! keeps the lock, whatever becomes of the replica.

use domain::ids::At;

use super::attempt::{AfterRelease, LeaseAttempt, PendingCall, Phase};
use super::definition::{ChangeReply, LeaseStrategy, read_change_reply};
use super::inside::record_answer;
use super::machine::{LeaseMachine, Outputs};
use super::quorum_call::QuorumCall;
use crate::contract::Input;
use crate::critical_section::{AttemptEnd, end_after_answer};

/// The maximum number of release attempts once the lock is effectively free, that is, once too few stores still hold it
/// to form a quorum.
const MAX_TRIES_ONCE_FREE: u16 = 3;

impl<L: LeaseStrategy> LeaseMachine<L> {
    /// Release the lock. If a renewal is still in flight, wait for its answer first.
    pub(super) fn begin_release(
        &mut self,
        attempt: &mut LeaseAttempt,
        now: At,
        after: AfterRelease,
        renewal: PendingCall,
        out: &mut Outputs<L::Op>,
    ) {
        attempt.tries = 0;
        let unreleased_stores: Vec<usize> = (0..L::STORES.len()).collect();
        let (call, is_renewal) = match renewal {
            PendingCall::InFlight(_) => (renewal, true),
            // This broken variant sends no release, and waits until the lease expires.
            _ if attempt.is_cancelled && self.strategy.defects().keeps_lock_when_cancelled => {
                (PendingCall::Scheduled(attempt.lease_end), false)
            }
            PendingCall::Scheduled(_) | PendingCall::Idle => {
                (self.release(attempt, now, &unreleased_stores, out), false)
            }
        };
        attempt.phase = Phase::Releasing { after, call, is_renewal, unreleased_stores };
    }

    fn release(&mut self, attempt: &LeaseAttempt, now: At, stores: &[usize], out: &mut Outputs<L::Op>) -> PendingCall {
        let is_retry = attempt.tries > 0;
        let rest_ms = attempt.keep_until.map_or(0, |until| until.minus(now.0).0);
        let calls = self.send_to_stores(attempt, stores, is_retry, out, |strategy, request, store| match rest_ms {
            0 => strategy.release(request, store),
            _ => strategy.release_after(request, rest_ms, store),
        });
        PendingCall::InFlight(QuorumCall::new(calls))
    }

    pub(super) fn on_releasing(
        &mut self,
        attempt: &mut LeaseAttempt,
        now: At,
        input: &Input,
        out: &mut Outputs<L::Op>,
    ) -> Option<AttemptEnd> {
        let Phase::Releasing { mut after, call, is_renewal, mut unreleased_stores } = attempt.phase.clone() else {
            return None;
        };
        let (next_call, is_renewal) = match (call, input) {
            (call, Input::EffectAnswered { answer, .. }) => {
                after = AfterRelease::End(end_after_answer(answer));
                (Some(call), is_renewal)
            }
            (PendingCall::InFlight(mut call), Input::Reply { command, sent, reply }) => {
                let store = call.store_of(*command)?;
                record_answer::<L>(&mut call, (*command, store), *sent, read_change_reply(reply), out);
                match call.sent_at_if_complete() {
                    None => (Some(PendingCall::InFlight(call)), is_renewal),
                    Some(sent) if is_renewal => {
                        let may_be_renewed =
                            call.count(|reply| matches!(reply, ChangeReply::Applied | ChangeReply::Unknown)) > 0;
                        self.extend_lease_end(attempt, sent, may_be_renewed);
                        (Some(self.release(attempt, now, &unreleased_stores, out)), false)
                    }
                    Some(_) => {
                        let retries_foreign = self.strategy.defects().retries_foreign_release;
                        let released = call.stores(|reply| {
                            reply == ChangeReply::Applied || (reply == ChangeReply::NotOwner && !retries_foreign)
                        });
                        unreleased_stores.retain(|store| !released.contains(store));
                        let retry_at = now.plus(self.retry_delay_ms(attempt, true));
                        attempt.tries = attempt.tries.wrapping_add(1);
                        let is_free =
                            L::STORES.len() - unreleased_stores.len() > L::STORES.len() - self.settings.quorum;
                        let is_done = unreleased_stores.is_empty()
                            || (retry_at >= attempt.lease_end && !retries_foreign)
                            || (is_free && attempt.tries >= MAX_TRIES_ONCE_FREE);
                        ((!is_done).then_some(PendingCall::Scheduled(retry_at)), false)
                    }
                }
            }
            (PendingCall::Scheduled(at), Input::Timer) if now >= at => {
                let may_hold = now < attempt.lease_end || self.strategy.defects().retries_foreign_release;
                (may_hold.then(|| self.release(attempt, now, &unreleased_stores, out)), false)
            }
            _ => return None,
        };
        match (next_call, after) {
            (Some(call), after) => {
                attempt.phase = Phase::Releasing { after, call, is_renewal, unreleased_stores };
                None
            }
            (None, AfterRelease::End(end)) => Some(end),
            (None, AfterRelease::AwaitAnswer) => {
                attempt.phase = Phase::Settling;
                None
            }
            (None, AfterRelease::RetryOrEnd(end)) => {
                // Retry with a new token, so that a delayed release with the old token cannot free the new lock.
                attempt.request.token = self.strategy.token(attempt.request.token.next());
                self.retry_later(attempt, now, end)
            }
        }
    }
}
