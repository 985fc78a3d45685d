//! Works out when a replica must have held the lock, assuming that its adapter told the truth.
//!
//! Each successful acquire or renewal gives one [`HeldInterval`]. The call took effect at some moment between its
//! request and its answer, so the lock was held from then until at least `until_us`. After a slow reply, `until_us` can
//! be earlier than the answer. In doubt, an interval is too short, so that only a bug makes two of them overlap.

use std::collections::BTreeMap;

use super::LockAcquisition;
use crate::transcript::{CallAnswer, LockCall, MAX_LAG_US, NEVER, TimeSpans};

/// The time for which one successful acquire or renewal shows that the lock was held.
#[derive(Clone, Copy)]
pub(crate) struct HeldInterval<'a> {
    pub acquisition: &'a LockAcquisition<'a>,
    pub call: &'a LockCall,
    pub answer: &'a CallAnswer,
    /// The earliest moment at which the call can have taken effect.
    pub start_us: u64,
    /// The lock was held at least until then, provided that the machine did not delay the library.
    pub until_us: u64,
    /// The lock was held at least until then, however slow the machine was.
    pub proved_until_us: u64,
}

impl HeldInterval<'_> {
    /// Whether the lock was still held when `other` got its answer, provided that the machine was fast enough.
    pub fn lasts_beyond(&self, other: HeldInterval) -> bool {
        self.until_us > other.answer.at_us
    }

    /// Whether the lock was still held when `other` got its answer, however slow the machine was.
    pub fn provably_lasts_beyond(&self, other: HeldInterval) -> bool {
        self.proved_until_us > other.answer.at_us
    }

    pub fn lease_end_us(&self) -> u64 {
        self.start_us + guaranteed_us(self.acquisition.lease_us)
    }
}

/// The part of a lease that a holder can count on. The last tenth allows for rounding.
fn guaranteed_us(lease_us: u64) -> u64 {
    lease_us / 10 * 9
}

/// The times at which acquires of one lock were under way, grouped by their lease.
///
/// Some locks do not store the holder's lease, and check for expiry with the lease of whoever asks. So an acquire with
/// a shorter lease may rightly take such a lock over early.
pub(crate) struct CompetingAcquires(BTreeMap<u64, TimeSpans>);

impl CompetingAcquires {
    pub fn of(acquisitions: &[&LockAcquisition]) -> CompetingAcquires {
        // A request that a fault holds back can still reach the store after its call has finished.
        let end_us = |acquisition: &LockAcquisition| {
            let finished_us = acquisition.transcript.finished_us(acquisition.acquire);
            acquisition.fault_times().next_gap_start_us(finished_us, 0)
        };
        let mut acquisitions = acquisitions.to_vec();
        acquisitions.sort_by_cached_key(|acquisition| end_us(acquisition));
        let mut by_lease: BTreeMap<u64, TimeSpans> = BTreeMap::new();
        for acquisition in acquisitions {
            by_lease.entry(acquisition.lease_us).or_default().add(acquisition.acquire.sent_us, end_us(acquisition));
        }
        CompetingAcquires(by_lease)
    }

    /// When an acquire with a shorter lease can first have taken over a lock that `holder` wrote at `written_us`.
    pub fn earliest_takeover_us(&self, holder: &LockAcquisition, written_us: u64) -> u64 {
        if holder.lives_in_session() {
            return NEVER;
        }
        let shorter_leases = self.0.range(..holder.lease_us);
        shorter_leases
            .map(|(lease_us, times)| times.next_us(written_us + guaranteed_us(*lease_us)))
            .fold(NEVER, u64::min)
    }
}

impl<'a> LockAcquisition<'a> {
    /// One interval for the grant and one for each successful renewal. There are none if the lock was not granted.
    pub fn held_intervals(&'a self, competitors: &CompetingAcquires) -> impl Iterator<Item = HeldInterval<'a>> {
        let limits = IntervalLimits::of(self);
        let calls = [self.acquire].into_iter().chain(self.renewals());
        let successes = calls.filter(|call| self.grant().is_some() && call.reported_success() == Some(true));
        successes.filter_map(move |call| {
            let answer = call.answer.as_ref()?;
            let start_us = if call.is_acquire() { self.start_us() } else { call.sent_us };
            let until_us = limits.until_us(call, start_us, competitors);
            let proved_until_us = limits.proved_until_us(call, start_us, until_us, competitors);
            Some(HeldInterval { acquisition: self, call, answer, start_us, until_us, proved_until_us })
        })
    }

    /// The earliest moment at which the acquire can have got the lock. A waiting acquire may have tried many times.
    pub fn start_us(&self) -> u64 {
        let failed_try_us = self.transcript.last_failed_try(self.acquire).map(|request| request.replied_us());
        let lower_bounds = [failed_try_us, self.confirming_request_us(failed_try_us), self.shortly_before_grant_us()];
        lower_bounds.into_iter().flatten().fold(self.acquire.sent_us, u64::max)
    }

    /// When the acquire sent the request which showed that the lock was its own. `None` for a plain lease, which may
    /// have started before that request.
    fn confirming_request_us(&self, failed_try_us: Option<u64>) -> Option<u64> {
        let mut requests = self.transcript.messages_of(self.acquire);
        let request = if self.transcript.has_sessions() {
            requests.rfind(|request| self.transcript.mentions_lock(request, &self.acquire.lock))?
        } else {
            let failed_try_us = failed_try_us?;
            requests.find(|request| request.at_us >= failed_try_us)?
        };
        (self.is_kept_alive_automatically() && !self.had_fault_before_grant(request.at_us)).then_some(request.at_us)
    }

    /// Without a fault, the successful try began shortly before the acquire's last request, or else with an earlier
    /// request that the store kept waiting until then.
    fn shortly_before_grant_us(&self) -> Option<u64> {
        if self.had_fault_before_grant(self.acquire.sent_us) || self.transcript.omits_messages {
            return None;
        }
        let requests = || self.transcript.messages_of(self.acquire);
        let recent_us = requests().next_back()?.at_us.saturating_sub(MAX_LAG_US);
        let first_unanswered = requests().find(|request| request.replied_us() > recent_us);
        Some(first_unanswered.map_or(recent_us, |request| request.at_us.min(recent_us)))
    }

    fn had_fault_before_grant(&self, since_us: u64) -> bool {
        self.fault_times().overlaps(since_us, self.acquire.end_us())
    }
}

/// What limits all held intervals of one acquisition.
struct IntervalLimits<'a> {
    acquisition: &'a LockAcquisition<'a>,
    /// The shortest lease that the library may have used.
    lease_us: u64,
    relied_until_us: u64,
    /// When the last renewal or release was sent that found the lock still held. Nobody had taken it over before.
    last_confirmed_us: u64,
    /// When the renewals were sent that ended with an error. Each of them may have lost the lock.
    failed_renewals_sent_us: Vec<u64>,
}

impl<'a> IntervalLimits<'a> {
    fn of(acquisition: &'a LockAcquisition<'a>) -> IntervalLimits<'a> {
        let confirmations = acquisition.ownership_checks().filter(|call| call.reported_success() == Some(true));
        let failed_renewals = acquisition.renewals().filter(|call| call.is_error());
        IntervalLimits {
            acquisition,
            lease_us: acquisition.leases_us().min().unwrap_or_default(),
            relied_until_us: acquisition.relied_until_us(),
            last_confirmed_us: confirmations.last().map_or(0, |call| call.sent_us),
            failed_renewals_sent_us: failed_renewals.map(|call| call.sent_us).collect(),
        }
    }

    /// The first moment at which anything can have ended the interval of `call`.
    fn until_us(&self, call: &LockCall, start_us: u64, competitors: &CompetingAcquires) -> u64 {
        let expiry_us = if self.acquisition.is_kept_alive_automatically() {
            self.session_end_us(call, start_us)
        } else {
            self.lease_end_us(call, start_us)
        };
        let takeover_us = competitors.earliest_takeover_us(self.acquisition, start_us).max(self.last_confirmed_us);
        let earlier_failures = self.failed_renewals_sent_us.partition_point(|at_us| *at_us < call.end_us());
        let next_failure_us = self.failed_renewals_sent_us.get(earlier_failures).copied().unwrap_or(NEVER);
        expiry_us.min(takeover_us).min(next_failure_us).min(self.relied_until_us).max(start_us)
    }

    /// Shortens `until_us` to what holds on a slow machine too, where the lease counts from when the call was sent.
    fn proved_until_us(&self, call: &LockCall, start_us: u64, until_us: u64, competitors: &CompetingAcquires) -> u64 {
        if until_us == start_us {
            return call.sent_us;
        }
        // After a fault, the adapter may have given the lock up long before the log says so.
        let was_released = self.acquisition.releases().next().is_some_and(|release| release.sent_us <= until_us);
        let may_have_given_up =
            until_us == self.relied_until_us && !was_released && !self.acquisition.is_fault_free_until(until_us);
        let expiry_us = if may_have_given_up { call.sent_us } else { call.sent_us + guaranteed_us(self.lease_us) };
        let takeover_us = competitors.earliest_takeover_us(self.acquisition, call.sent_us);
        expiry_us.min(takeover_us).max(self.last_confirmed_us).min(until_us)
    }

    /// When a lock that lives in a session, or that the library renews, can first have ended. Only a fault can end it.
    fn session_end_us(&self, call: &LockCall, start_us: u64) -> u64 {
        let answered_us = call.end_us();
        let process = self.acquisition.process();
        let fault_times = self.acquisition.fault_times();
        let script_flushes = &self.acquisition.transcript.script_flushes;
        let next_fault_us = fault_times.next_us(answered_us).min(script_flushes.next_us(answered_us));
        let Some(fault_in_call) = fault_times.overlapping(start_us, answered_us).first() else { return next_fault_us };
        if !call.is_acquire() && process.error_replies.overlaps(start_us, answered_us) {
            return start_us;
        }
        // The session's timeout may have been half over when the fault began.
        let timeout_us = fault_in_call.from_us.min(start_us) + self.lease_us / 2;
        self.reported_deadline_us(call).unwrap_or(timeout_us).min(next_fault_us).min(process.resets.next_us(start_us))
    }

    /// When a plain lease can first have ended.
    fn lease_end_us(&self, call: &LockCall, start_us: u64) -> u64 {
        let answered_us = call.end_us();
        let process = self.acquisition.process();
        // A renewal that did not get through may answer "held" only because the old lease has time left.
        let may_have_failed = process.error_replies.overlaps(start_us, answered_us)
            || process.resets.overlaps(start_us, answered_us)
            || (self.acquisition.had_connection_reset_by(answered_us)
                && !self.acquisition.transcript.has_reached_store(call));
        let gained_us = if may_have_failed && !call.is_acquire() { 0 } else { guaranteed_us(self.lease_us) };
        self.reported_deadline_us(call).unwrap_or(start_us + gained_us).min(process.resets.next_us(answered_us))
    }

    /// The `valid_until_ms` of the call's answer, less a margin of 5% of the lease.
    fn reported_deadline_us(&self, call: &LockCall) -> Option<u64> {
        Some(call.answer.as_ref()?.valid_until_us?.saturating_sub(self.lease_us / 20))
    }
}
