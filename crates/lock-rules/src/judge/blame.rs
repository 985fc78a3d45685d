//! Finds the request that explains why a holder's lock was gone. It often comes from a third replica, and is then
//! called *interference*.
//!
//! ```text
//! 0.0 s  A holds the lock, and is cut off
//! 2.0 s  B is granted a long lease
//! 2.1 s  A's renewal arrives: SET XX → OK     the first request that is seen to change B's lock
//! 5.0 s  A's release compares and deletes     the last request that can have changed it
//! 5.1 s  C is granted the lock                the revealing call: B and C overlap
//! ```
//!
//! The renewal is to blame. Had the store turned it down, it would be the release, and without both, C's acquire.

use domain::action::Direction;

use super::{Breach, LockOperation, LockSymptom};
use crate::acquisition::{HeldInterval, LockAcquisition};
use crate::traffic::DELETE_COMMANDS;
use crate::transcript::{LockCall, StoreMessage};

/// Explains an overlap of two intervals, of which `second` was answered later.
pub(super) fn overlap(first: HeldInterval, second: HeldInterval) -> Breach {
    let at_us = second.answer.at_us;
    let blame_second = |symptom| Breach {
        other: first.call.replica.clone(),
        from_us: first.call.sent_us.min(second.call.sent_us),
        ..Breach::new(symptom, second.call, second.call)
    };
    if depends_on_reported_deadline(second, at_us) && second.start_us < first.answer.at_us {
        return blame_second(LockSymptom::LateDeadline);
    }
    if !second.call.is_acquire() {
        return blame_second(LockSymptom::RenewsLostLock);
    }
    if depends_on_reported_deadline(first, at_us) {
        return Breach::new(LockSymptom::LateDeadline, first.call, second.call);
    }
    if let Some(renewal) = renewal_that_freed_lock(first.acquisition, at_us) {
        return Breach::new(LockSymptom::FailedRenewalFreesLock, renewal, second.call);
    }
    if first.acquisition.transcript.is_disturbed(second.call) {
        return blame_second(LockSymptom::TwoHolders);
    }
    if let Some(breach) = interference(first, second.call) {
        return breach;
    }
    if !first.call.is_acquire() && !is_granted_despite_rejection(second) {
        return Breach::new(LockSymptom::RenewalDoesNotLast, first.call, second.call);
    }
    blame_second(LockSymptom::TwoHolders)
}

/// Whether only the `valid_until_ms` of a slow call makes the interval last until `at_us`.
fn depends_on_reported_deadline(interval: HeldInterval, at_us: u64) -> bool {
    interval.answer.valid_until_us.is_some()
        && interval.acquisition.transcript.is_disturbed(interval.call)
        && at_us > interval.lease_end_us()
}

/// Whether the store's last reply to a granted acquire was nil, or the same as its reply to a try that had failed.
fn is_granted_despite_rejection(grant: HeldInterval) -> bool {
    let transcript = grant.acquisition.transcript;
    let Some(last) = transcript.messages_of(grant.call).rfind(|message| !message.is_housekeeping()) else {
        return true;
    };
    if last.is_to_redis() && last.is_command(&["SET"]) && last.reply.is_some() && !last.was_accepted() {
        return true;
    }
    let Some(failed) = transcript.last_failed_try(grant.call) else { return false };
    match (&failed.reply, &last.reply) {
        (Some((_, refusal)), Some((_, reply))) => refusal == reply,
        _ => false,
    }
}

/// The acquisition's last renewal before `at_us`, if one of its requests failed and it then sent a different one.
fn renewal_that_freed_lock<'a>(acquisition: &LockAcquisition<'a>, at_us: u64) -> Option<&'a LockCall> {
    let call = acquisition.renewals().take_while(|call| call.sent_us < at_us).last()?;
    let has_failed = |message: &&StoreMessage| {
        (message.held.is_some() && call.reported_success() != Some(true))
            || acquisition.process().error_replies.overlaps(message.at_us, message.replied_us())
    };
    let mut messages = acquisition.transcript.messages_of(call);
    let failed = messages.find(has_failed)?;
    if messages
        .any(|next| next.at_us < at_us && next.to == failed.to && next.request_pattern() != failed.request_pattern())
    {
        return Some(call);
    }
    None
}

/// Blames a former holder or a failing waiter, if the answer to `revealing_call` shows that the holder's lock was gone.
pub(super) fn interference(holder: HeldInterval, revealing_call: &LockCall) -> Option<Breach> {
    let transcript = holder.acquisition.transcript;
    let suspects = suspects(holder, revealing_call);
    let proven_change = suspects.iter().find(|message| is_seen_to_change(holder, message));
    let message = proven_change.or(suspects.last())?;
    let has_overwritten = proven_change.is_some() && message.overwrites();
    let symptom = if has_overwritten { LockSymptom::OverwritesOthersLock } else { LockSymptom::FreesOthersLock };
    let blame_background_renewal = Breach {
        operation: LockOperation::Renew,
        replica: message.replica.clone(),
        other: holder.call.replica.clone(),
        from_us: message.at_us.min(holder.call.sent_us),
        blamed_seq: message.seq,
        ..Breach::new(symptom, revealing_call, revealing_call)
    };
    match transcript.call_of(message) {
        None => Some(blame_background_renewal),
        // A renewal of the library may arrive while a release is under way.
        Some(call) if LockOperation::of(call) == LockOperation::Release && has_overwritten && message.sets_expiry() => {
            Some(blame_background_renewal)
        }
        Some(call) => Some(Breach {
            operation: LockOperation::of(call),
            from_us: call.sent_us.min(holder.call.sent_us),
            blamed_seq: call.seq,
            ..blame_background_renewal
        }),
    }
}

/// Whether the store accepted a write that compares nothing, or a renewal by another replica's library.
fn is_seen_to_change(holder: HeldInterval, message: &StoreMessage) -> bool {
    let transcript = holder.acquisition.transcript;
    if !transcript.mentions_lock(message, &holder.call.lock) || !message.was_accepted() {
        return false;
    }
    // It ran when it was sent, which was before the holder's grant.
    if message.held == Some(Direction::Reply) && message.at_us < holder.answer.at_us {
        return false;
    }
    // A former holder may rightly keep a minority of several nodes.
    message.is_blind_write() || (message.call.is_none() && transcript.stores.len() == 1)
}

/// The requests of others that can have reached the store between the holder's grant and the answer to
/// `revealing_call`.
fn suspects<'a>(holder: HeldInterval<'a>, revealing_call: &LockCall) -> Vec<&'a StoreMessage> {
    let transcript = holder.acquisition.transcript;
    let lock = &holder.call.lock;
    let granted_us = holder.answer.at_us;
    let held_up =
        transcript.all_fault_times().flat_map(|(_, fault_times)| fault_times.overlapping(granted_us, granted_us));
    let sent_us = held_up.map(|fault_time| fault_time.from_us).fold(granted_us, u64::min);
    let mut suspects = Vec::new();
    for message in transcript.messages_between(sent_us, revealing_call.end_us()) {
        if message.replica == holder.call.replica
            || message.is_housekeeping()
            || transcript.is_for_other_lock(message, lock)
        {
            continue;
        }
        if message.reply.is_none() || message.replied_us() <= granted_us {
            continue;
        }
        let is_suspect = match transcript.call_of(message) {
            Some(call) if call.seq == revealing_call.seq => false,
            Some(call) if call.is_acquire() => {
                transcript.is_disturbed(call) || message.has_word(DELETE_COMMANDS) || message.has_word(&["delete"])
            }
            // A release that let the holder in may answer after the holder's grant.
            Some(call) => transcript.is_disturbed(call) || call.sent_us > granted_us,
            None => message.held.is_some() || transcript.mentions_lock(message, lock),
        };
        if is_suspect {
            suspects.push(message);
        }
    }
    suspects
}
