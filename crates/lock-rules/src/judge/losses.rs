//! Judges what a holder was told about the end of its lock. It must hear of a loss, and must not lose the lock without
//! a reason.
//!
//! ```text
//! 0.0 s  A is granted a lease of 2 s, which its library renews
//! 1.0 s  A is cut off                  from now on, a cautious "lost" is allowed
//! 2.7 s  B is granted the lock         from now on, A's renew and release must not answer yes
//! 5.4 s  B has held it for a lease     and for 0.7 s of grace: A must have reported the loss
//! 9.0 s  A's link is back
//! ```
//!
//! If B had only come and gone, or if A's grant had named `valid_until_ms`, the report would be due at 11.7 s, after a
//! lease on a healthy link. A report at 0.5 s would be false.

use std::collections::BTreeSet;

use domain::action::Direction;

use super::{Breach, GRACE_US, LockOperation, LockSymptom, blame};
use crate::acquisition::{CompetingAcquires, HeldInterval, LockAcquisition};
use crate::transcript::{FaultKind, LinkState, LockCall, NEVER, StoreMessage, Transcript};

/// An answer within this time cannot be a timeout, because no client's timeout is this short.
const MAX_PROMPT_REPLY_US: u64 = 40_000;
/// Renewals must keep up on a link on which this many round trips fit into a lease.
const ROUND_TRIPS_PER_LEASE: u64 = 20;

/// Finds a replica that has lost its lock to the first of `successors`, and either denies it or does not tell.
pub(super) fn hidden_loss(grant: HeldInterval, successors: &[HeldInterval]) -> Option<Breach> {
    let successor = *successors.first()?;
    // A slow reply leaves open who was first. An acquire that began after the grant does not.
    let is_proved = successor.provably_lasts_beyond(grant);
    let claims_lost_lock =
        |call: &LockCall| call.sent_us > lost_us(grant, successor) && call.reported_success() == Some(true);
    if let Some(renewal) = grant.acquisition.renewals().find(|call| claims_lost_lock(call)) {
        return Some(loss_breach(LockSymptom::RenewsLostLock, renewal, grant, successor).proved_if(is_proved));
    }
    if let Some(breach) = missing_report(grant, successors) {
        return Some(breach);
    }
    let release = grant.acquisition.releases().next()?;
    if claims_lost_lock(release) {
        return Some(loss_breach(LockSymptom::ReleasesLostLock, release, grant, successor).proved_if(is_proved));
    }
    None
}

/// From when the holder of `grant` had certainly lost its lock to `successor`.
fn lost_us(grant: HeldInterval, successor: HeldInterval) -> u64 {
    successor.answer.at_us.max(grant.answer.at_us)
}

fn loss_breach(symptom: LockSymptom, call: &LockCall, grant: HeldInterval, successor: HeldInterval) -> Breach {
    Breach {
        other: successor.call.replica.clone(),
        from_us: successor.call.sent_us.min(grant.call.sent_us),
        ..Breach::new(symptom, call, call)
    }
}

/// A program whose library renews by itself never asks, so the library must speak first.
fn missing_report(grant: HeldInterval, successors: &[HeldInterval]) -> Option<Breach> {
    let acquisition = grant.acquisition;
    if !acquisition.renews_by_itself() {
        return None;
    }
    let silence_breach = |symptom, successor: HeldInterval, at_us| Breach {
        operation: LockOperation::Renew,
        at_us,
        seq: successor.answer.seq,
        ..loss_breach(symptom, grant.call, grant, successor)
    };
    let relied_until_us = acquisition.relied_until_us().min(acquisition.transcript.end_us);
    let limit_us = acquisition.lease_us + GRACE_US;
    let first = *successors.first()?;
    let due_us = acquisition.fault_times().next_gap_start_us(lost_us(grant, first), limit_us) + limit_us;
    if due_us < relied_until_us {
        return Some(silence_breach(LockSymptom::SilentLoss, first, due_us));
    }
    if grant.answer.valid_until_us.is_some() {
        return None;
    }
    for &successor in successors {
        let lost_us = lost_us(grant, successor);
        let has_stayed = successor.acquisition.relied_until_us() >= lost_us + acquisition.lease_us;
        if has_stayed && lost_us + limit_us < relied_until_us {
            return Some(silence_breach(LockSymptom::SilentDuringFault, successor, lost_us + limit_us));
        }
    }
    None
}

/// Finds a library whose own renewal came after the end of the lease, although its link was only a little slow. A
/// library that gives up out of caution is not turned down by the store.
pub(super) fn lagging_renewal(
    grant: HeldInterval,
    successors: &[HeldInterval],
    competitors: &CompetingAcquires,
) -> Option<Breach> {
    let acquisition = grant.acquisition;
    let was_replaced =
        successors.first().is_some_and(|successor| successor.answer.at_us < acquisition.relied_until_us());
    if !acquisition.renews_by_itself() || (acquisition.losses.is_empty() && !was_replaced) {
        return None;
    }
    let refused = first_refused_renewal(grant)?;
    let at_us = refused.replied_us();
    if !was_only_a_little_slow(acquisition, at_us)
        || competitors.earliest_takeover_us(acquisition, grant.start_us) <= at_us
    {
        return None;
    }
    Some(Breach {
        operation: LockOperation::Renew,
        at_us,
        seq: refused.seq,
        ..Breach::new(LockSymptom::RenewalsFallBehind, grant.call, grant.call)
    })
}

/// A reply counts as a refusal only if the same request got another one before, because some scripts always return nil.
fn first_refused_renewal(grant: HeldInterval<'_>) -> Option<&StoreMessage> {
    let acquisition = grant.acquisition;
    let mut confirmed_requests = BTreeSet::new();
    for message in acquisition.background_messages(grant.answer.at_us, acquisition.relied_until_us()) {
        if message.reply.is_none() || !acquisition.transcript.concerns_lock(message, &grant.call.lock) {
            continue;
        }
        let request = (message.to, message.request_pattern());
        if !message.was_rejected() {
            confirmed_requests.insert(request);
        } else if confirmed_requests.contains(&request) {
            return Some(message);
        }
    }
    None
}

fn was_only_a_little_slow(acquisition: &LockAcquisition, until_us: u64) -> bool {
    let faults = acquisition.transcript.link_faults_of(acquisition.replica(), acquisition.acquire.sent_us, until_us);
    if faults.is_empty() || !acquisition.transcript.had_only_fault(acquisition.replica(), FaultKind::SlowLink, until_us)
    {
        return false;
    }
    faults.iter().all(|fault| match fault.state {
        LinkState::Slow { round_trip_us } => round_trip_us <= acquisition.lease_us / ROUND_TRIPS_PER_LEASE,
        _ => false,
    })
}

/// Finds a holder that was told within its lease that the lock is gone, although no fault had come near it.
pub(super) fn false_loss(grant: HeldInterval, competitors: &CompetingAcquires) -> Option<Breach> {
    let acquisition = grant.acquisition;
    let denial = acquisition.ownership_checks().find(|call| call.reported_success() == Some(false));
    let breach = match acquisition.losses.first() {
        Some(loss) if loss.at_us > grant.answer.at_us && loss.at_us <= acquisition.relied_until_us() => Breach {
            operation: LockOperation::Renew,
            at_us: loss.at_us,
            seq: loss.seq,
            ..Breach::new(LockSymptom::ReportsHeldLockAsLost, grant.call, grant.call)
        },
        _ => Breach::new(LockSymptom::ReportsHeldLockAsLost, denial?, denial?),
    };
    let at_us = breach.at_us;
    let interval =
        acquisition.held_intervals(competitors).take_while(|interval| interval.answer.at_us < at_us).last()?;
    if may_have_ended(interval, competitors, at_us) || may_report_loss_early(interval, at_us) {
        return None;
    }
    let breach = Breach { from_us: interval.call.sent_us, ..breach };
    let Some(denial) = denial else { return Some(breach) };
    let is_proved = denial.end_us() == at_us && is_rejection_by_store(denial, interval, competitors);
    Some(blame::interference(interval, denial).unwrap_or(breach).proved_if(is_proved))
}

/// Finds a release that took its own work for a loss: it missed a reply, asked again, and found the lock gone. A session
/// can end with its connection, and on several nodes `false` may only mean that too few have confirmed the release.
pub(super) fn release_reported_as_loss(grant: HeldInterval, competitors: &CompetingAcquires) -> Option<Breach> {
    let acquisition = grant.acquisition;
    let release = acquisition.releases().next()?;
    if release.reported_success() != Some(false)
        || acquisition.lives_in_session()
        || acquisition.transcript.stores.len() > 1
    {
        return None;
    }
    let end_us = release.end_us();
    let has_failed = release.was_cancelled
        || acquisition.process().error_replies.overlaps(release.sent_us, end_us)
        || acquisition.had_noscript_reply(end_us);
    if has_failed || !repeats_after_missed_reply(acquisition.transcript, release) {
        return None;
    }
    let interval = acquisition.held_intervals(competitors).last()?;
    let was_held = interval.until_us >= release.sent_us
        && !acquisition.previous_may_remain
        && acquisition.has_healthy_links(release.sent_us);
    let is_early = end_us < interval.call.sent_us + acquisition.leases_us().min()? / 2;
    if !was_held
        || !is_early
        || may_have_ended(interval, competitors, end_us)
        || blame::interference(interval, release).is_some()
    {
        return None;
    }
    let breach = Breach::new(LockSymptom::ReportsOwnReleaseAsLoss, release, release);
    Some(Breach { from_us: interval.call.sent_us, ..breach }.proved_if(true))
}

/// Whether the store ran a request whose reply was held back, and then answered the same request again.
fn repeats_after_missed_reply(transcript: &Transcript, call: &LockCall) -> bool {
    let mut sent = transcript.messages_of(call);
    let Some(first) = sent.find(|message| message.held == Some(Direction::Reply)) else { return false };
    let mut later = sent.skip_while(|message| message.request_pattern() != first.request_pattern()).peekable();
    later.peek().is_some() && later.all(|message| message.replied_us() <= call.end_us())
}

/// Whether the lease may rightly have been over at `at_us`.
fn may_have_ended(interval: HeldInterval, competitors: &CompetingAcquires, at_us: u64) -> bool {
    let acquisition = interval.acquisition;
    if interval.until_us < acquisition.relied_until_us()
        || competitors.earliest_takeover_us(acquisition, interval.start_us) <= at_us
    {
        return true;
    }
    let leased_us = interval.lease_end_us().min(interval.answer.valid_until_us.unwrap_or(NEVER));
    !acquisition.is_kept_alive_automatically() && at_us >= leased_us
}

fn may_report_loss_early(interval: HeldInterval, at_us: u64) -> bool {
    let acquisition = interval.acquisition;
    if acquisition.previous_may_remain || !acquisition.is_fault_free_until(at_us) {
        return true;
    }
    // A session that an earlier fault has ended may be reported late.
    if acquisition.is_kept_alive_automatically()
        && acquisition.fault_times().overlaps(at_us.saturating_sub(acquisition.lease_us + GRACE_US), at_us)
    {
        return true;
    }
    // A replica that is held up inside a transaction can make the holder's requests time out.
    let mut messages = acquisition.transcript.messages_between(interval.answer.at_us, at_us).iter();
    messages.any(|message| {
        message.replica == acquisition.replica() && message.replied_us() > at_us.min(message.at_us + GRACE_US)
    })
}

/// A denial that follows a prompt reply of the only store, early in the lease, cannot stem from a timeout or an expiry.
fn is_rejection_by_store(denial: &LockCall, interval: HeldInterval, competitors: &CompetingAcquires) -> bool {
    let acquisition = interval.acquisition;
    let leased_us = interval.call.sent_us;
    let is_prompt =
        acquisition.transcript.has_reached_store(denial) && denial.end_us() < denial.sent_us + MAX_PROMPT_REPLY_US;
    let is_early = denial.end_us()
        < (leased_us + acquisition.lease_us / 2).min(competitors.earliest_takeover_us(acquisition, leased_us));
    is_prompt && is_early && acquisition.transcript.stores.len() == 1
}
