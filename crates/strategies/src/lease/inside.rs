//! The critical section under a lease, with the watchdog that renews the lease.

use domain::ids::{At, CommandId};

use super::attempt::{LeaseAttempt, PendingCall, Phase};
use super::definition::{ChangeReply, LeaseStrategy, read_change_reply};
use super::machine::{LeaseMachine, Outputs};
use super::quorum_call::QuorumCall;
use crate::contract::{Input, Output};

impl<L: LeaseStrategy> LeaseMachine<L> {
    pub(super) fn on_inside(&mut self, attempt: &mut LeaseAttempt, now: At, input: &Input, out: &mut Outputs<L::Op>) {
        let Phase::Inside { section, renewal } = &mut attempt.phase else { return };
        match (&mut *renewal, input) {
            (PendingCall::InFlight(call), Input::Reply { command, sent, reply }) => {
                let Some(store) = call.store_of(*command) else { return };
                record_answer::<L>(call, (*command, store), *sent, read_change_reply(reply), out);
                let Some(sent) = call.sent_at_if_complete() else { return };
                let result = combine_replies(call, self.settings.quorum, L::STORES.len());
                let may_be_renewed =
                    call.count(|reply| matches!(reply, ChangeReply::Applied | ChangeReply::Unknown)) > 0;
                if result == ChangeReply::Applied
                    && section.needs_grant()
                    && let Some(deadline) = self.deadline(sent)
                {
                    section.extend(deadline, out);
                }
                if result == ChangeReply::NotOwner {
                    section.grant_lost(out);
                }
                let next_renewal = match result {
                    ChangeReply::Applied => PendingCall::Scheduled(self.renew_at(sent)),
                    ChangeReply::NotOwner => PendingCall::Idle,
                    ChangeReply::NotExecuted | ChangeReply::Unknown => {
                        PendingCall::Scheduled(now.plus(self.retry_delay_ms(attempt, true)))
                    }
                };
                if result == ChangeReply::Applied && self.settings.renewal_drops_minimum {
                    attempt.keep_until = None;
                }
                attempt.tries = if result == ChangeReply::Applied { 0 } else { attempt.tries.wrapping_add(1) };
                self.extend_lease_end(attempt, sent, may_be_renewed);
                if let Phase::Inside { renewal, .. } = &mut attempt.phase {
                    *renewal = next_renewal;
                }
            }
            (_, Input::Reply { .. }) => {}
            _ => section.on(now, input, out),
        }
        if matches!(input, Input::EnterRefused { .. }) {
            attempt.keep_until = None;
        }
        self.renew_if_due(attempt, now, input, out);
        if let Phase::Inside { section, renewal } = &attempt.phase
            && let Some(end) = section.exit()
        {
            let renewal = renewal.clone();
            self.begin_release(attempt, now, end.into(), renewal, out);
        }
    }

    /// Extends `lease_end` if any store may have renewed the lease, because the release must be retried until the lease
    /// ends.
    pub(super) fn extend_lease_end(&self, attempt: &mut LeaseAttempt, sent: At, may_be_renewed: bool) {
        if may_be_renewed {
            attempt.lease_end = attempt.lease_end.max(sent.plus(self.settings.lease_ms));
        }
    }

    pub(super) fn renew_at(&self, sent: At) -> At {
        sent.plus(self.settings.renew_after_ms.max(1))
    }

    fn renew_if_due(&mut self, attempt: &mut LeaseAttempt, now: At, input: &Input, out: &mut Outputs<L::Op>) {
        let Phase::Inside { section, renewal: PendingCall::Scheduled(at) } = &attempt.phase else { return };
        if *input != Input::Timer || now < *at || !section.needs_grant() {
            return;
        }
        let lease_ms = self.settings.lease_ms;
        let all_stores: Vec<usize> = (0..L::STORES.len()).collect();
        let is_retry = attempt.tries > 0;
        let calls = self.send_to_stores(attempt, &all_stores, is_retry, out, |strategy, request, store| {
            strategy.renew(request, lease_ms, now, store)
        });
        if let Phase::Inside { renewal, .. } = &mut attempt.phase {
            *renewal = PendingCall::InFlight(QuorumCall::new(calls));
        }
    }
}

/// Records a store's reply. After a timeout, closes the connection so that a late reply cannot arrive on it.
pub(super) fn record_answer<L: LeaseStrategy>(
    call: &mut QuorumCall<ChangeReply>,
    (command, store): (CommandId, usize),
    sent: At,
    reply: ChangeReply,
    out: &mut Outputs<L::Op>,
) {
    call.add_answer(command, sent, reply);
    if reply == ChangeReply::Unknown {
        out.push(Output::Discard { session: L::STORES[store].1 });
    }
}

/// Combine the answers of all stores into one result.
fn combine_replies(call: &QuorumCall<ChangeReply>, quorum: usize, store_count: usize) -> ChangeReply {
    if call.count(|reply| reply == ChangeReply::Applied) >= quorum {
        ChangeReply::Applied
    } else if call.count(|reply| reply == ChangeReply::NotOwner) > store_count - quorum {
        ChangeReply::NotOwner
    } else if call.count(|reply| reply == ChangeReply::Unknown) > 0 {
        ChangeReply::Unknown
    } else {
        ChangeReply::NotExecuted
    }
}
