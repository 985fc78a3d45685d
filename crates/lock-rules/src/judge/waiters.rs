//! Judges refusals and waits: each needs a time in which the lock may have been taken.
//!
//! ```text
//! 0.0 s  A is granted a lease of 2 s, and B begins to wait
//! 1.0 s  A is killed
//! 2.0 s  A's lease ends           with 0.7 s of grace, it justifies a refusal until 2.7 s
//! 5.0 s  B is still waiting       the lock had to be free for 3 s: a breach
//! ```
//!
//! If B has asked the store in those 3 s, the lock was still taken, and A is to blame. Otherwise B has missed its
//! wake-up.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use domain::action::Request;
use domain::ids::Endpoint;

use super::occupancy::{FreePeriod, Occupancy, PriorState};
use super::{Breach, GRACE_US, LockOperation, LockSymptom, SETTLE_US, process_rules};
use crate::acquisition::{AcquisitionEnd, LockAcquisition};
use crate::transcript::{LockCall, MAX_LAG_US, StoreMessage, Transcript, micros};

/// A waiter in a session may need this many requests to leave its queue or to take its turn.
const QUEUE_REQUESTS: usize = 2;

pub(super) struct Waiters<'a> {
    transcript: &'a Transcript,
    acquisitions: &'a [LockAcquisition<'a>],
    occupancy_by_lock: BTreeMap<&'a str, Occupancy<'a>>,
    /// All names as one, if the adapter may not tell them apart.
    combined_occupancy: Option<Occupancy<'a>>,
    /// Whether the library lets Redis end its keys, so that nobody has to watch them.
    redis_expires_keys: bool,
}

impl<'a> Waiters<'a> {
    pub fn new(transcript: &'a Transcript, acquisitions: &'a [LockAcquisition<'a>]) -> Waiters<'a> {
        let mut acquisitions_by_lock: BTreeMap<&str, Vec<&LockAcquisition>> = BTreeMap::new();
        for acquisition in acquisitions {
            acquisitions_by_lock.entry(&acquisition.acquire.lock).or_default().push(acquisition);
        }
        Waiters {
            transcript,
            acquisitions,
            combined_occupancy: (acquisitions_by_lock.len() > 1 && !transcript.supports_several_locks)
                .then(|| Occupancy::of(acquisitions)),
            occupancy_by_lock: acquisitions_by_lock
                .into_iter()
                .map(|(name, acquisitions)| (name, Occupancy::of(acquisitions)))
                .collect(),
            redis_expires_keys: transcript.messages.iter().any(StoreMessage::sets_expiry),
        }
    }

    pub fn breaches(&self) -> Vec<Breach> {
        let mut breaches = Vec::new();
        // The processes whose previous acquire failed for no reason.
        let mut failing_processes = BTreeSet::new();
        for acquisition in self.acquisitions {
            let call = acquisition.acquire;
            let has_failed_before = failing_processes.remove(&call.process);
            let Some(breach) = self.unjustified_refusal(acquisition).or_else(|| self.unjustified_wait(acquisition))
            else {
                continue;
            };
            // A client may need one call to notice what an earlier fault has done to it.
            let is_after_fault = call.is_error() || self.had_earlier_fault(acquisition);
            if call.reported_success() != Some(true) {
                failing_processes.insert(call.process);
            }
            if !is_after_fault || has_failed_before || call.reported_success() == Some(true) {
                breaches.push(breach);
            }
        }
        breaches
    }

    /// The last acquire, if it was refused after all other acquisitions had to be over.
    pub fn last_refusal(&self) -> Option<Breach> {
        let acquisition =
            self.acquisitions.last().filter(|acquisition| acquisition.acquire.reported_success() == Some(false))?;
        let call = acquisition.acquire;
        let prior = self.query_occupancy(acquisition, |occupancy| {
            occupancy
                .prior_if_uncontested(acquisition)
                .filter(|prior| prior.must_be_free_ignoring_errors_us <= call.sent_us)
        })?;
        acquisition.is_fault_free_until(call.end_us()).then(|| self.blame(acquisition, prior))
    }

    /// Whether it is the store that ends a lease. A table may just record when its row was written.
    pub fn store_knows_lease(&self) -> bool {
        let tells_lease = |acquisition: &LockAcquisition| {
            let lease_ms = (acquisition.lease_us / 1000).to_string();
            acquisition.lives_in_session()
                || self.transcript.messages_of(acquisition.acquire).any(|message| message.has_word(&[&lease_ms]))
        };
        !self.transcript.stores.contains(&Endpoint::Postgres) || self.acquisitions.iter().any(tells_lease)
    }

    /// Asks about the acquisition's name. If names may share a lock, all of them together must agree.
    fn query_occupancy<T>(
        &self,
        acquisition: &LockAcquisition,
        question: impl Fn(&Occupancy<'a>) -> Option<T>,
    ) -> Option<T> {
        let answer = question(&self.occupancy_by_lock[acquisition.acquire.lock.as_str()])?;
        self.combined_occupancy.as_ref().is_none_or(|all| question(all).is_some()).then_some(answer)
    }

    fn had_earlier_fault(&self, acquisition: &LockAcquisition) -> bool {
        let call = acquisition.acquire;
        let has_erred = acquisition.process().error_replies.overlaps(0, call.sent_us);
        acquisition.had_connection_reset_by(call.sent_us)
            || acquisition.had_noscript_reply(call.end_us())
            || (has_erred && call.wait_us() == 0)
    }

    /// Finds an undisturbed acquire that was turned down, for good or at first, while the lock had to be free.
    fn unjustified_refusal(&self, acquisition: &LockAcquisition) -> Option<Breach> {
        let transcript = self.transcript;
        let call = acquisition.acquire;
        let end_us = call.answer.as_ref()?.at_us;
        if !acquisition.has_healthy_links(end_us) {
            return None;
        }
        let last = transcript.messages_of(call).rfind(|message| message.reply.is_some());
        if last.is_some_and(StoreMessage::got_noscript_reply) && self.failed_for_lack_of_script(acquisition) {
            let is_flush_recent = transcript.script_flushes.overlaps(call.sent_us.saturating_sub(GRACE_US), end_us);
            if is_flush_recent || self.may_be_held_during(call) {
                return None;
            }
            return Some(Breach::new(LockSymptom::MissesScripts, call, call));
        }
        if call.is_error() {
            self.query_occupancy(acquisition, |occupancy| {
                occupancy
                    .prior_if_uncontested(acquisition)
                    .filter(|prior| prior.must_be_free_ignoring_errors_us <= call.sent_us)
            })?;
            // A lock need not reconnect.
            return (!acquisition.had_connection_reset_by(end_us))
                .then(|| Breach::new(LockSymptom::RefusedWhileFree, call, call));
        }
        // A first try may only clear away what has expired, so a later one counts after some time.
        let retried_us = || {
            transcript
                .last_failed_try(call)
                .map(|message| message.at_us)
                .filter(|at_us| *at_us > transcript.began_us(call) + GRACE_US)
        };
        let is_refused = acquisition.grant().is_none() && !self.had_too_little_time(call);
        let prior = self.query_occupancy(acquisition, |occupancy| {
            let prior = occupancy.prior_if_uncontested(acquisition)?;
            let has_expired = |old: &LockAcquisition| {
                self.redis_expires_keys && old.grant().is_some() && acquisition.lease_us <= old.lease_us
            };
            let has_not_asked = last.is_none() && !transcript.omits_messages;
            let is_wrong = match prior.left_to_expire {
                Some(old) if !has_expired(old) && !has_not_asked => false,
                _ if is_refused && prior.must_be_free_us <= call.sent_us => true,
                _ => {
                    acquisition.is_fault_free_until(end_us)
                        && retried_us().is_some_and(|at_us| at_us > prior.must_be_free_us + GRACE_US)
                }
            };
            is_wrong.then_some(prior)
        })?;
        // A replica that is held up inside a transaction may block other names too.
        let may_be_blocked = transcript.stores.contains(&Endpoint::Postgres)
            && transcript.all_fault_times().any(|(_, fault_times)| fault_times.overlaps(call.sent_us, end_us));
        (!may_be_blocked)
            .then(|| self.blame(acquisition, prior).proved_if(self.contradicts_release(acquisition, prior)))
    }

    /// If the store has run another request of a refused acquire, the missing script may only have been its clean-up.
    fn failed_for_lack_of_script(&self, acquisition: &LockAcquisition) -> bool {
        let call = acquisition.acquire;
        if acquisition.grant().is_some() {
            return false;
        }
        call.is_error()
            || self.transcript.messages_of(call).all(|message| message.is_housekeeping() || message.was_accepted())
    }

    /// Whether the lock was granted to another process, which may still have had it during the call.
    fn may_be_held_during(&self, call: &LockCall) -> bool {
        let mut rivals = self
            .acquisitions
            .iter()
            .filter(|acquisition| acquisition.acquire.lock == call.lock && acquisition.acquire.process != call.process);
        rivals.any(|rival| {
            rival.grant().is_some()
                && rival.acquire.sent_us < call.end_us()
                && rival.end.must_be_free_us() > call.sent_us
        })
    }

    /// Whether a wait ran out that was very short, or of which a slow store took half for one request.
    fn had_too_little_time(&self, call: &LockCall) -> bool {
        let wait_us = call.wait_us();
        let was_slow = |message: &StoreMessage| {
            !message.may_block() && message.replied_us().min(call.end_us()) > message.at_us + wait_us / 2
        };
        wait_us > 0
            && call.end_us() >= call.sent_us + wait_us
            && (wait_us <= MAX_LAG_US || self.transcript.messages_of(call).any(was_slow))
    }

    /// Whether one store confirmed a release and then refused a single try, with no fault and no limit that could run out.
    fn contradicts_release(&self, acquisition: &LockAcquisition, prior: PriorState) -> bool {
        let transcript = self.transcript;
        let call = acquisition.acquire;
        let is_fully_answered = |call: &LockCall| {
            transcript.has_reached_store(call)
                && transcript.messages_of(call).all(|message| message.replied_us() <= call.end_us())
        };
        let earlier = &transcript.calls[..transcript.calls.partition_point(|other| other.sent_us < call.sent_us)];
        let release = prior
            .last_holder
            .and_then(LockAcquisition::clean_release)
            .filter(|release| release.reported_success() == Some(true));
        let Some(release) = release else { return false };
        let follows_confirmed_release =
            is_fully_answered(release) && earlier.last().is_some_and(|last| last.seq == release.seq);
        let is_single_refused_try =
            call.reported_success() == Some(false) && call.wait_us() == 0 && is_fully_answered(call);
        let had_no_fault = transcript.injected_faults.first().is_none_or(|injected| injected.at_us > call.end_us());
        follows_confirmed_release
            && is_single_refused_try
            && transcript.stores.len() == 1
            && prior.left_to_expire.is_none()
            && had_no_fault
    }

    /// Finds a waiter that did not get a lock which had to be free for seconds.
    fn unjustified_wait(&self, acquisition: &LockAcquisition) -> Option<Breach> {
        let transcript = self.transcript;
        let call = acquisition.acquire;
        let is_reconnecting =
            acquisition.had_connection_reset_by(call.sent_us) && !acquisition.has_healthy_links(call.sent_us);
        if call.answer.is_none() || call.is_error() || call.wait_us() == 0 || is_reconnecting {
            return None;
        }
        let FreePeriod { from_us, until_us, prior } =
            self.query_occupancy(acquisition, |occupancy| occupancy.missed_free_period(acquisition))?;
        if let Some(breach) = process_rules::wait_in_store(transcript, call, until_us - SETTLE_US) {
            return Some(breach);
        }
        let is_refused = acquisition.grant().is_none();
        // A client that has lost its connections need not get them back.
        if is_refused && acquisition.process().resets.overlaps(call.sent_us, until_us) && transcript.stores.len() > 1 {
            return None;
        }
        let seems_taken = from_us == transcript.began_us(call)
            || (is_refused && until_us == call.end_us() && !self.rival_gets_it(acquisition));
        let was_taken = self.has_polled(call, from_us + GRACE_US..until_us - SETTLE_US)
            || (seems_taken && !self.only_waiters_are_left(call, prior, from_us));
        if !was_taken {
            return Some(Breach::new(LockSymptom::MissesWakeUp, call, call));
        }
        if transcript.is_disturbed(call) && prior.left_to_expire.is_none() {
            return Some(explain_unfreed_lock(acquisition, call));
        }
        Some(self.blame(acquisition, prior))
    }

    /// Whether a waiter asked the store for its lock in this time. Keeping a session alive is not asking.
    fn has_polled(&self, call: &LockCall, time_us: Range<u64>) -> bool {
        let transcript = self.transcript;
        let mut sent = transcript
            .messages_of(call)
            .filter(|message| time_us.contains(&message.at_us) && !message.is_housekeeping());
        if transcript.has_sessions() {
            return sent.filter(|message| transcript.mentions_lock(message, &call.lock)).count() > QUEUE_REQUESTS;
        }
        sent.any(|message| !transcript.is_for_other_lock(message, &call.lock))
    }

    /// Whether the store had deleted the last holder's entry, while somebody else was waiting too. Waiters in a queue
    /// can block each other, so their refusals say nothing against that release.
    fn only_waiters_are_left(&self, call: &LockCall, prior: PriorState, at_us: u64) -> bool {
        let transcript = self.transcript;
        let Some(release) = prior.last_holder.and_then(LockAcquisition::clean_release) else { return false };
        let is_deleted = transcript
            .messages_of(release)
            .any(|message| message.has_deleted() && transcript.mentions_lock(message, &call.lock));
        let mut others =
            self.acquisitions.iter().map(|acquisition| acquisition.acquire).filter(|other| other.seq != call.seq);
        let waits_too = |other: &LockCall| {
            other.lock == call.lock && (other.sent_us..transcript.finished_us(other)).contains(&at_us)
        };
        is_deleted && prior.left_to_expire.is_none() && others.any(waits_too)
    }

    fn rival_gets_it(&self, acquisition: &LockAcquisition) -> bool {
        self.occupancy_by_lock[acquisition.acquire.lock.as_str()]
            .next_rival(acquisition)
            .is_some_and(|rival| rival.grant().is_some())
    }

    /// Tells a lock that was really taken from a client that fails by itself.
    fn blame(&self, acquisition: &LockAcquisition, prior: PriorState) -> Breach {
        let call = acquisition.acquire;
        let has_not_asked = !self.transcript.omits_messages && !self.transcript.has_reached_store(call);
        let is_clients_own_failure = acquisition.grant().is_none()
            && (has_not_asked || (self.had_earlier_fault(acquisition) && self.rival_gets_it(acquisition)));
        match prior.left_to_expire.or(prior.last_holder).filter(|_| !is_clients_own_failure) {
            Some(holder) => explain_unfreed_lock(holder, call),
            None => Breach::new(LockSymptom::RefusedWhileFree, call, call),
        }
    }
}

/// Explains why `holder` was still in the way of the acquire `refused`.
fn explain_unfreed_lock(holder: &LockAcquisition<'_>, refused: &LockCall) -> Breach {
    if let (Some(release), AcquisitionEnd::Immediate(_)) = (holder.clean_release(), holder.end) {
        let from_us = holder.releases().next().unwrap_or(release).sent_us;
        return Breach { from_us, ..Breach::new(LockSymptom::NotReleased, release, refused) };
    }
    let last_call = holder.last_call();
    if let Some(successor) = successor_before_long_renewal(holder) {
        return Breach {
            other: successor.replica.clone(),
            from_us: successor.end_us(),
            ..Breach::new(LockSymptom::ExtendsOthersLease, last_call, refused)
        };
    }
    let quiet_us = holder.fault_times().next_gap_start_us(last_call.end_us(), 0) + SETTLE_US;
    let sends_from = |from_us| holder.background_messages(from_us, refused.end_us()).next().is_some();
    if holder.process().died_us() > refused.end_us() && sends_from(quiet_us) {
        return Breach::new(LockSymptom::KeptAfterFailure, last_call, refused);
    }
    // Blame the call that last set the expiry.
    let breach = Breach::new(LockSymptom::DoesNotExpire, holder.last_renewal().unwrap_or(holder.acquire), refused);
    let has_renewed_itself = holder.renews_by_itself() && sends_from(holder.acquire.sent_us);
    Breach { operation: if has_renewed_itself { LockOperation::Renew } else { breach.operation }, ..breach }
}

/// The grant that had replaced `holder` when its last call asked in vain for a longer lease.
fn successor_before_long_renewal<'a>(holder: &LockAcquisition<'a>) -> Option<&'a LockCall> {
    let renewal = holder.last_call();
    let is_long = matches!(renewal.request, Request::Renew { lease_ms } if micros(lease_ms) > holder.lease_us);
    if !is_long || renewal.reported_success() != Some(false) {
        return None;
    }
    let meanwhile = holder.acquire.end_us() + 1..renewal.sent_us;
    let mut grants =
        holder.transcript.calls.iter().filter(|call| call.is_acquire() && call.reported_success() == Some(true));
    grants.rfind(|call| call.lock == renewal.lock && meanwhile.contains(&call.end_us()))
}
