//! When a lock may have been taken. Only such a time justifies a refusal or a wait.

use super::{GRACE_US, SLEEP_US};
use crate::claim::{Claim, End};

pub(super) struct Occupancy<'a> {
    /// In the order of their acquires, each with the past before it.
    asked: Vec<(&'a Claim<'a>, Past<'a>)>,
    /// Those that may have had the lock, in the order of [`taken_us`], each with the past that includes it.
    taken: Vec<(&'a Claim<'a>, Past<'a>)>,
}

/// What a series of claims leaves to the next one.
#[derive(Clone, Copy, Default)]
pub(super) struct Past<'a> {
    /// From when none of them justifies a refusal.
    pub due_us: u64,
    /// The same without the acquires that failed with an error although no fault touched them.
    pub due_without_errors_us: u64,
    /// Of those that may have had the lock, the one that ends last.
    pub suspect: Option<&'a Claim<'a>>,
    /// One that was left to expire, and that nobody has replaced since.
    pub remains: Option<&'a Claim<'a>>,
}

/// A time in which an acquire waited although the lock was free.
#[derive(Clone, Copy)]
pub(super) struct Vacancy<'a> {
    pub from_us: u64,
    pub until_us: u64,
    pub past: Past<'a>,
}

/// From when the claim may keep a waiter out for more than a moment.
fn taken_us(claim: &Claim) -> Option<u64> {
    let call = claim.acquire;
    match (claim.grant(), claim.end) {
        (Some(grant), _) if claim.is_calm(grant.at_us) && !claim.has_leftover => Some(grant.at_us),
        (None, End::AtOnce(_)) => None,
        _ => Some(call.sent_us),
    }
}

impl<'a> Past<'a> {
    fn with(mut self, claim: &'a Claim<'a>) -> Past<'a> {
        self.due_us = self.due_us.max(claim.end.due_us());
        if !claim.acquire.is_error() || claim.transcript.is_disturbed(claim.acquire) {
            self.due_without_errors_us = self.due_without_errors_us.max(claim.end.due_us());
        }
        let Some(taken_us) = taken_us(claim) else { return self };
        let ends_later = |other: Option<&Claim>| other.is_none_or(|other| other.end.at_us() <= claim.end.at_us());
        if ends_later(self.suspect) {
            self.suspect = Some(claim);
        }
        self.remains.take_if(|old| {
            // A grant replaces a holder, but not a place in a queue or a key on some of the nodes.
            let was_holder = old.grant().is_some() && old.transcript.stores.len() == 1;
            claim.grant().is_some() && taken_us + if was_holder { old.lease_us } else { 0 } >= old.end.at_us()
        });
        if matches!(claim.end, End::Expiry(_)) && ends_later(self.remains) {
            self.remains = Some(claim);
        }
        self
    }
}

impl<'a> Occupancy<'a> {
    pub fn of(claims: impl IntoIterator<Item = &'a Claim<'a>>) -> Occupancy<'a> {
        let mut past = Past::default();
        let mut asked = Vec::new();
        for claim in claims {
            asked.push((claim, past));
            past = past.with(claim);
        }
        let mut taken: Vec<_> = asked.iter().copied().filter(|(claim, _)| taken_us(claim).is_some()).collect();
        taken.sort_by_cached_key(|(claim, _)| taken_us(claim));
        let mut past = Past::default();
        for (claim, after) in &mut taken {
            past = past.with(claim);
            *after = past;
        }
        Occupancy { asked, taken }
    }

    /// The claims from `claim` on.
    fn since(&self, claim: &Claim) -> &[(&'a Claim<'a>, Past<'a>)] {
        &self.asked[self.asked.partition_point(|(other, _)| other.acquire.sent_us < claim.acquire.sent_us)..]
    }

    pub fn next_rival(&self, claim: &Claim) -> Option<&'a Claim<'a>> {
        self.since(claim).iter().map(|(other, _)| *other).find(|other| other.acquire.process != claim.acquire.process)
    }

    /// The past of an acquire during which nobody else began to ask. Even two that are both refused may have been in
    /// each other's way, in a queue or in a split vote.
    pub fn alone(&self, claim: &Claim) -> Option<Past<'a>> {
        let ((_, past), later) = self.since(claim).split_first()?;
        later.first().is_none_or(|(next, _)| next.acquire.sent_us > claim.acquire.end_us()).then_some(*past)
    }

    /// The first time in which the lock was free for so long that the waiter had to get it.
    pub fn missed_vacancy(&self, waiter: &Claim) -> Option<Vacancy<'a>> {
        let call = waiter.acquire;
        let over_us = waiter.transcript.over_us(call).min(waiter.transcript.end_us);
        // A call that a fault has struck may have left its own token in the store.
        let trouble = waiter.troubles().within(call.sent_us, over_us).last();
        let ready_us =
            trouble.map_or(waiter.transcript.began_us(call), |trouble| trouble.until_us + waiter.own_token_us());
        if ready_us + SLEEP_US >= over_us {
            return None;
        }
        let first = self.taken.partition_point(|(claim, _)| taken_us(claim) < Some(call.sent_us));
        let mut past = self.taken[..first].last().map(|(_, past)| *past).unwrap_or_default();
        let mut rivals =
            self.taken[first..].iter().map(|(claim, _)| *claim).filter(|claim| claim.acquire.seq != call.seq);
        loop {
            let rival = rivals.next().filter(|rival| taken_us(rival) < Some(over_us));
            let from_us = past.suspect.map_or(0, |claim| claim.end.at_us()).max(ready_us);
            let until_us = rival.and_then(taken_us).unwrap_or(over_us);
            // Some locks take over what has expired only after the asker has watched it for a lease of its own. A fair
            // one may first offer the lock to a waiter that has gone.
            let watch_us = past.remains.map_or(0, |old| waiter.lease_us.max(old.lease_us) + GRACE_US);
            if from_us + SLEEP_US.max(watch_us) < until_us {
                return Some(Vacancy { from_us, until_us, past });
            }
            past = past.with(rival?);
        }
    }
}

impl Claim<'_> {
    /// How long a try of this disturbed acquire may block its later tries. None does if the client sat out each delay.
    fn own_token_us(&self) -> u64 {
        let transcript = self.transcript;
        let call = self.acquire;
        let end_us = transcript.over_us(call);
        let held = || transcript.messages_of(call).filter(|message| message.held.is_some());
        let sat_out = held().all(|message| {
            let mut meanwhile = transcript.messages_between(message.at_us + 1, message.replied_us()).iter();
            message.reply.is_some() && !meanwhile.any(|other| other.replica == call.replica)
        });
        let is_only_delayed = held().count() == self.troubles().within(call.sent_us, end_us).len()
            && transcript.stores.len() == 1
            && !call.was_cancelled
            && !self.was_ever_reset(end_us);
        // A library that gave up on the reply would go on trying, and so show up in the traffic.
        let replied_us = held().map(|message| message.replied_us()).max().unwrap_or_default();
        let is_asleep = !transcript.omits_messages
            && !transcript.messages_of(call).any(|one| (replied_us..replied_us + SLEEP_US).contains(&one.at_us));
        if sat_out && is_only_delayed && is_asleep { 0 } else { self.lease_us }
    }
}
