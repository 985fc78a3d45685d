//! When a lock may have been taken. Only such a time justifies a refusal or a wait.
//!
//! For each lock, an [`Occupancy`] folds the acquisitions in order into a [`PriorState`]. A rule can then look up what
//! stood in the way of any acquire, and from when the lock had to be free.

use super::{GRACE_US, MAX_SLEEP_US};
use crate::acquisition::{AcquisitionEnd, LockAcquisition};

pub(super) struct Occupancy<'a> {
    /// In the order of their acquires, each with the state before it.
    by_acquire_time: Vec<(&'a LockAcquisition<'a>, PriorState<'a>)>,
    /// Those that may have had the lock, in the order of [`taken_from_us`], each with the state after it.
    by_taken_time: Vec<(&'a LockAcquisition<'a>, PriorState<'a>)>,
}

/// What the earlier acquisitions of a lock mean for the next one.
#[derive(Clone, Copy, Default)]
pub(super) struct PriorState<'a> {
    /// From when none of them justifies a refusal.
    pub must_be_free_us: u64,
    /// Like `must_be_free_us`, but ignores the acquires that failed with an error although no fault touched them.
    pub must_be_free_ignoring_errors_us: u64,
    /// Of those that may have had the lock, the one that ends last.
    pub last_holder: Option<&'a LockAcquisition<'a>>,
    /// One that was left to expire, and that nobody has replaced since.
    pub left_to_expire: Option<&'a LockAcquisition<'a>>,
}

/// A time in which an acquire waited although the lock was free.
#[derive(Clone, Copy)]
pub(super) struct FreePeriod<'a> {
    pub from_us: u64,
    pub until_us: u64,
    pub prior: PriorState<'a>,
}

/// From when the acquisition may keep a waiter out for more than a moment.
fn taken_from_us(acquisition: &LockAcquisition) -> Option<u64> {
    let call = acquisition.acquire;
    match (acquisition.grant(), acquisition.end) {
        (Some(grant), _) if acquisition.is_fault_free_until(grant.at_us) && !acquisition.previous_may_remain => {
            Some(grant.at_us)
        }
        (None, AcquisitionEnd::Immediate(_)) => None,
        _ => Some(call.sent_us),
    }
}

impl<'a> PriorState<'a> {
    fn after_acquisition(mut self, acquisition: &'a LockAcquisition<'a>) -> PriorState<'a> {
        self.must_be_free_us = self.must_be_free_us.max(acquisition.end.must_be_free_us());
        if !acquisition.acquire.is_error() || acquisition.transcript.is_disturbed(acquisition.acquire) {
            self.must_be_free_ignoring_errors_us =
                self.must_be_free_ignoring_errors_us.max(acquisition.end.must_be_free_us());
        }
        let Some(taken_from_us) = taken_from_us(acquisition) else { return self };
        let ends_later =
            |other: Option<&LockAcquisition>| other.is_none_or(|other| other.end.at_us() <= acquisition.end.at_us());
        if ends_later(self.last_holder) {
            self.last_holder = Some(acquisition);
        }
        self.left_to_expire.take_if(|old| {
            // A grant replaces a holder, but not a place in a queue or a key on some of the nodes.
            let was_holder = old.grant().is_some() && old.transcript.stores.len() == 1;
            let replaceable_early_us = if was_holder { old.lease_us } else { 0 };
            acquisition.grant().is_some() && taken_from_us + replaceable_early_us >= old.end.at_us()
        });
        if matches!(acquisition.end, AcquisitionEnd::Expiry(_)) && ends_later(self.left_to_expire) {
            self.left_to_expire = Some(acquisition);
        }
        self
    }
}

impl<'a> Occupancy<'a> {
    pub fn of(acquisitions: impl IntoIterator<Item = &'a LockAcquisition<'a>>) -> Occupancy<'a> {
        let mut prior = PriorState::default();
        let mut by_acquire_time = Vec::new();
        for acquisition in acquisitions {
            by_acquire_time.push((acquisition, prior));
            prior = prior.after_acquisition(acquisition);
        }
        let mut by_taken_time: Vec<_> =
            by_acquire_time.iter().copied().filter(|(acquisition, _)| taken_from_us(acquisition).is_some()).collect();
        by_taken_time.sort_by_cached_key(|(acquisition, _)| taken_from_us(acquisition));
        let mut prior = PriorState::default();
        for (acquisition, state_after) in &mut by_taken_time {
            prior = prior.after_acquisition(acquisition);
            *state_after = prior;
        }
        Occupancy { by_acquire_time, by_taken_time }
    }

    /// The acquisitions from `acquisition` on.
    fn acquisitions_from(&self, acquisition: &LockAcquisition) -> &[(&'a LockAcquisition<'a>, PriorState<'a>)] {
        &self.by_acquire_time
            [self.by_acquire_time.partition_point(|(other, _)| other.acquire.sent_us < acquisition.acquire.sent_us)..]
    }

    pub fn next_rival(&self, acquisition: &LockAcquisition) -> Option<&'a LockAcquisition<'a>> {
        self.acquisitions_from(acquisition)
            .iter()
            .map(|(other, _)| *other)
            .find(|other| other.acquire.process != acquisition.acquire.process)
    }

    /// The state before an acquire, or `None` if somebody else began to ask during it. Even two that are both refused
    /// may have been in each other's way, in a queue or in a split vote.
    pub fn prior_if_uncontested(&self, acquisition: &LockAcquisition) -> Option<PriorState<'a>> {
        let ((_, prior), later) = self.acquisitions_from(acquisition).split_first()?;
        later.first().is_none_or(|(next, _)| next.acquire.sent_us > acquisition.acquire.end_us()).then_some(*prior)
    }

    /// The first time in which the lock was free for so long that the waiter had to get it.
    pub fn missed_free_period(&self, waiter: &LockAcquisition) -> Option<FreePeriod<'a>> {
        let call = waiter.acquire;
        let finished_us = waiter.transcript.finished_us(call).min(waiter.transcript.end_us);
        // A call that a fault has struck may have left its own token in the store.
        let fault_time = waiter.fault_times().overlapping(call.sent_us, finished_us).last();
        let ready_us = fault_time.map_or(waiter.transcript.began_us(call), |fault_time| {
            fault_time.until_us + waiter.blocked_by_own_token_us()
        });
        if ready_us + MAX_SLEEP_US >= finished_us {
            return None;
        }
        let first =
            self.by_taken_time.partition_point(|(acquisition, _)| taken_from_us(acquisition) < Some(call.sent_us));
        let mut prior = self.by_taken_time[..first].last().map(|(_, prior)| *prior).unwrap_or_default();
        let mut rivals = self.by_taken_time[first..]
            .iter()
            .map(|(acquisition, _)| *acquisition)
            .filter(|acquisition| acquisition.acquire.seq != call.seq);
        loop {
            let rival = rivals.next().filter(|rival| taken_from_us(rival) < Some(finished_us));
            let from_us = prior.last_holder.map_or(0, |acquisition| acquisition.end.at_us()).max(ready_us);
            let until_us = rival.and_then(taken_from_us).unwrap_or(finished_us);
            // Some locks take over what has expired only after the requester has watched it for a lease of its own. A
            // fair one may first offer the lock to a waiter that has gone.
            let takeover_delay_us = prior.left_to_expire.map_or(0, |old| waiter.lease_us.max(old.lease_us) + GRACE_US);
            if from_us + MAX_SLEEP_US.max(takeover_delay_us) < until_us {
                return Some(FreePeriod { from_us, until_us, prior });
            }
            prior = prior.after_acquisition(rival?);
        }
    }
}

impl LockAcquisition<'_> {
    /// How long a try of this disturbed acquire may block its later tries. None does if the client sat out each delay.
    fn blocked_by_own_token_us(&self) -> u64 {
        let transcript = self.transcript;
        let call = self.acquire;
        let end_us = transcript.finished_us(call);
        let held_messages = || transcript.messages_of(call).filter(|message| message.held.is_some());
        let waited_for_replies = held_messages().all(|message| {
            let mut meanwhile = transcript.messages_between(message.at_us + 1, message.replied_us()).iter();
            message.reply.is_some() && !meanwhile.any(|other| other.replica == call.replica)
        });
        let is_only_delayed = held_messages().count() == self.fault_times().overlapping(call.sent_us, end_us).len()
            && transcript.stores.len() == 1
            && !call.was_cancelled
            && !self.had_connection_reset_by(end_us);
        // A library that gave up on the reply would go on trying, and so show up in the traffic.
        let replied_us = held_messages().map(|message| message.replied_us()).max().unwrap_or_default();
        let is_asleep = !transcript.omits_messages
            && !transcript
                .messages_of(call)
                .any(|message| (replied_us..replied_us + MAX_SLEEP_US).contains(&message.at_us));
        if waited_for_replies && is_only_delayed && is_asleep { 0 } else { self.lease_us }
    }
}
