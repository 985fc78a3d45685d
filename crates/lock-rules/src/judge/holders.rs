//! Judges what the holders of one name were told.
//!
//! Two tenures must fit one after the other in some order. They do not if each lasts beyond the other's answer.

use std::collections::BTreeSet;

use super::{Breach, GRACE_US, Part, Symptom};
use crate::claim::{Askers, Claim, Tenure};
use crate::transcript::{Call, Message};

/// No client's timeout is this short.
const PROMPT_US: u64 = 40_000;

pub(super) fn breaches<'a>(claims: &[&'a Claim<'a>]) -> Vec<Breach> {
    let askers = Askers::of(claims);
    let mut tenures: Vec<Tenure> = claims.iter().flat_map(|claim| claim.tenures(&askers)).collect();
    tenures.sort_by_key(|tenure| tenure.answer.at_us);
    let mut breaches = Vec::new();
    // The acquires whose later answers only follow from an overlap.
    let mut explained = BTreeSet::new();
    let mut running: Vec<Tenure> = Vec::new();
    let mut grants: Vec<(Tenure, Option<Tenure>)> = Vec::new();
    for &second in &tenures {
        running.retain(|first| first.until_us > second.answer.at_us);
        let rivals = || running.iter().filter(|first| first.call.process != second.call.process);
        let overlaps = rivals().filter_map(|first| Some((first, overlap(*first, second)?)));
        if let Some((first, breach)) = overlaps.min_by_key(|(_, breach)| breach.evidence) {
            explained.extend([first.claim.acquire.seq, second.claim.acquire.seq, breach.culprit]);
            breaches.push(breach);
        }
        if second.call.is_acquire() {
            // A grant that arrives during another's tenure is lost already.
            grants.push((second, rivals().copied().find(|first| follows(*first, second))));
        }
        let outlasts = |first: &Tenure| first.until_us >= second.until_us && first.proved_us >= second.proved_us;
        if !running.iter().any(|first| first.call.process == second.call.process && outlasts(first)) {
            running.push(second);
        }
    }
    for (index, &(grant, holder)) in grants.iter().enumerate() {
        let mut later = grants[index + 1..]
            .iter()
            .map(|(next, _)| *next)
            .take_while(|next| next.answer.at_us < grant.claim.next_us);
        let successor = holder.or_else(|| later.find(|next| follows(*next, grant)));
        let is_explained = explained.contains(&grant.call.seq);
        let lie = successor.and_then(|successor| lie(grant, successor));
        breaches
            .extend(lie.filter(|lie| lie.part == Part::Renew || !(is_explained || explained.contains(&lie.culprit))));
        breaches.extend(denial(grant, &askers).filter(|_| !is_explained));
    }
    breaches
}

/// Whether `later` cannot have ended before `earlier` began.
fn follows(later: Tenure, earlier: Tenure) -> bool {
    later.until_us > earlier.answer.at_us
}

fn provably_follows(later: Tenure, earlier: Tenure) -> bool {
    later.proved_us > earlier.answer.at_us
}

fn overlap(first: Tenure, second: Tenure) -> Option<Breach> {
    let is_proved = provably_follows(first, second) && provably_follows(second, first);
    (follows(first, second) && follows(second, first)).then(|| blame(first, second).proved_if(is_proved))
}

/// Finds the call that explains an overlap best.
fn blame(first: Tenure, second: Tenure) -> Breach {
    let transcript = first.claim.transcript;
    let from_us = first.call.sent_us.min(second.call.sent_us);
    let by_second = |symptom| Breach {
        other: first.call.replica.clone(),
        from_us,
        ..Breach::new(symptom, second.call, second.call)
    };
    let rests_on_deadline = |tenure: Tenure| {
        let is_beyond_lease = second.answer.at_us > tenure.lease_end_us();
        tenure.answer.valid_until_us.is_some() && transcript.is_disturbed(tenure.call) && is_beyond_lease
    };
    if rests_on_deadline(second) && second.start_us < first.answer.at_us {
        return by_second(Symptom::LateDeadline);
    }
    if !second.call.is_acquire() {
        return by_second(Symptom::RenewsLostLock);
    }
    if rests_on_deadline(first) {
        return Breach::new(Symptom::LateDeadline, first.call, second.call);
    }
    if let Some(renewal) = renewal_giving_up(first.claim, second.answer.at_us) {
        return Breach::new(Symptom::RenewalLetsGo, renewal, second.call);
    }
    if let Some(message) = intrusion(first, second.call).filter(|_| !transcript.is_disturbed(second.call)) {
        return intruded(first, message, second.call);
    }
    if !first.call.is_acquire() && !transcript.is_disturbed(second.call) && !is_granted_despite_no(second) {
        return Breach::new(Symptom::RenewalDoesNotLast, first.call, second.call);
    }
    by_second(Symptom::TwoHolders)
}

/// Whether the store's last word to a granted acquire was nil, or that of a try which had failed.
fn is_granted_despite_no(grant: Tenure) -> bool {
    let transcript = grant.claim.transcript;
    let Some(last) = transcript.messages_of(grant.call).rfind(|message| !message.is_chore()) else { return true };
    let reply = |message: &Message| message.reply.as_ref().map(|(_, text)| text.clone());
    let is_nil = last.is_to_redis() && last.is_one_of(&["SET"]) && reply(last).is_some_and(|text| text != "OK");
    is_nil || transcript.last_failed_try(grant.call).is_some_and(|failed| reply(failed) == reply(last))
}

/// The claim's last renewal before `at_us`, if one of its requests failed and it then sent a different one.
fn renewal_giving_up<'a>(claim: &Claim<'a>, at_us: u64) -> Option<&'a Call> {
    let call = claim.renewals().take_while(|call| call.sent_us < at_us).last()?;
    let has_failed = |message: &&Message| {
        (message.held.is_some() && call.success() != Some(true))
            || claim.process().error_replies.touches(message.at_us, message.replied_us())
    };
    let mut messages = claim.transcript.messages_of(call);
    let failed = messages.find(has_failed)?;
    messages.any(|next| next.at_us < at_us && next.to == failed.to && next.shape() != failed.shape()).then_some(call)
}

/// The last request of a former holder or a failing waiter that can have reached the store between the holder's grant
/// and the answer to `witness`.
fn intrusion<'a>(holder: Tenure<'a>, witness: &Call) -> Option<&'a Message> {
    let transcript = holder.claim.transcript;
    let from_us = holder.answer.at_us;
    let held_up = transcript.all_troubles().flat_map(|(_, troubles)| troubles.within(from_us, from_us));
    let sent_us = held_up.map(|trouble| trouble.from_us).fold(from_us, u64::min);
    transcript.messages_between(sent_us, witness.end_us()).iter().rfind(|message| {
        let is_suspect = match transcript.call_of(message) {
            Some(call) if call.seq == witness.seq => false,
            Some(call) if call.is_acquire() => transcript.is_disturbed(call) || message.has_word(&["DEL", "delete"]),
            // A release that let the holder in may answer after the holder's grant.
            Some(call) => transcript.is_disturbed(call) || call.sent_us > from_us,
            None => message.held.is_some() || transcript.names(message, &holder.call.lock),
        };
        is_suspect
            && message.replica != holder.call.replica
            && message.reply.as_ref().is_some_and(|(at_us, _)| *at_us > from_us)
            && !message.is_chore()
            && !transcript.is_elsewhere(message, &holder.call.lock)
    })
}

fn intruded(holder: Tenure, message: &Message, witness: &Call) -> Breach {
    let call = holder.claim.transcript.call_of(message);
    Breach {
        part: call.map_or(Part::Renew, Part::of),
        replica: message.replica.clone(),
        other: holder.call.replica.clone(),
        from_us: call.map_or(message.at_us, |call| call.sent_us).min(holder.call.sent_us),
        culprit: call.map_or(message.seq, |call| call.seq),
        ..Breach::new(Symptom::FreesOthersLock, witness, witness)
    }
}

/// Finds a replica that has lost its lock to `successor`, and either denies it or never tells.
fn lie(grant: Tenure, successor: Tenure) -> Option<Breach> {
    let claim = grant.claim;
    let lost_us = successor.answer.at_us.max(grant.answer.at_us);
    let about = |symptom, call: &Call| Breach {
        other: successor.call.replica.clone(),
        from_us: successor.call.sent_us.min(grant.call.sent_us),
        ..Breach::new(symptom, call, call)
    };
    // A slow reply leaves open who was first. An acquire that began after the grant does not.
    let is_proved = provably_follows(successor, grant);
    let is_false_yes = |call: &&Call| call.sent_us > lost_us && call.success() == Some(true);
    if let Some(renewal) = claim.renewals().find(is_false_yes) {
        return Some(about(Symptom::RenewsLostLock, renewal).proved_if(is_proved));
    }
    let limit_us = claim.lease_us + GRACE_US;
    let due_us = claim.troubles().gap_us(lost_us, limit_us) + limit_us;
    if claim.renews_by_itself() && due_us < claim.left_us().min(claim.transcript.end_us) {
        let silent = about(Symptom::SilentLoss, grant.call);
        return Some(Breach { part: Part::Renew, at_us: due_us, seq: successor.answer.seq, ..silent });
    }
    let release = claim.releases().next().filter(is_false_yes)?;
    Some(about(Symptom::ReleasesLostLock, release).proved_if(is_proved))
}

/// Finds a holder that was told within its lease that the lock is gone, although no fault had come near it.
fn denial(grant: Tenure, askers: &Askers) -> Option<Breach> {
    let claim = grant.claim;
    let no = claim.checks().find(|call| call.success() == Some(false));
    let answered = no.map(|call| Breach::new(Symptom::DeniesHeldLock, call, call));
    let loss = claim.losses.first().filter(|loss| loss.at_us > grant.answer.at_us && loss.at_us <= claim.left_us());
    let reported = loss.map(|loss| Breach {
        part: Part::Renew,
        at_us: loss.at_us,
        seq: loss.seq,
        ..Breach::new(Symptom::DeniesHeldLock, grant.call, grant.call)
    });
    let breach = reported.or(answered)?;
    let at_us = breach.at_us;
    let tenure = claim.tenures(askers).take_while(|tenure| tenure.answer.at_us < at_us).last()?;
    let leased_us = tenure.lease_end_us().min(tenure.answer.valid_until_us.unwrap_or(u64::MAX));
    let is_running = tenure.until_us >= claim.left_us() && (claim.lasts() || at_us < leased_us);
    let may_be_ousted = askers.ousts_us(claim, tenure.start_us) <= at_us;
    // A session that an earlier fault has ended may be reported late.
    let is_aftermath = claim.has_leftover
        || (claim.lasts() && claim.troubles().touches(at_us.saturating_sub(claim.lease_us + GRACE_US), at_us));
    if !is_running || may_be_ousted || is_aftermath || !claim.is_calm(at_us) {
        return None;
    }
    // A replica that is held up inside a transaction can make the holder's requests time out.
    let mut own = claim.transcript.messages_between(tenure.answer.at_us, at_us).iter();
    if own.any(|one| one.replica == claim.replica() && one.replied_us() > at_us.min(one.at_us + GRACE_US)) {
        return None;
    }
    let intruder = no.and_then(|call| Some(intruded(tenure, intrusion(tenure, call)?, call)));
    // A no that follows a prompt reply of the only store, early in the lease, cannot stem from a timeout or an expiry.
    let is_stores_word = |call: &Call| {
        claim.transcript.has_reached_store(call) && call.end_us() == at_us && at_us < call.sent_us + PROMPT_US
    };
    let is_proved = no.is_some_and(is_stores_word)
        && claim.transcript.stores.len() == 1
        && at_us < (tenure.call.sent_us + claim.lease_us / 2).min(askers.ousts_us(claim, tenure.call.sent_us));
    Some(intruder.unwrap_or(Breach { from_us: tenure.call.sent_us, ..breach }).proved_if(is_proved))
}
