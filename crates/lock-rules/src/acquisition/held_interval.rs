//! When a replica surely held the lock, if its adapter told the truth.
//!
//! A call takes effect between its request and its answer. So a yes says that the lock was taken by the time of the
//! answer, and that it was not given up before a certain moment. After a slow reply, that moment may precede the answer.

use std::collections::BTreeMap;

use super::LockAcquisition;
use crate::transcript::{CallAnswer, LockCall, MAX_LAG_US, NEVER, TimeSpans};

/// What one grant, or one renewal that answered "held", says.
#[derive(Clone, Copy)]
pub(crate) struct HeldInterval<'a> {
    pub acquisition: &'a LockAcquisition<'a>,
    pub call: &'a LockCall,
    pub answer: &'a CallAnswer,
    /// The earliest moment at which the call can have taken effect.
    pub start_us: u64,
    /// The earliest moment at which a punctual library may be without the lock again.
    pub until_us: u64,
    /// The same on a machine of any speed.
    pub proved_until_us: u64,
}

/// The part of a lease that a holder can count on. The margin allows for rounding.
fn guaranteed_us(lease_us: u64) -> u64 {
    lease_us / 10 * 9
}

/// When one name was asked for, by lease. Some locks measure the holder's time with the asker's lease.
pub(crate) struct CompetingAcquires(BTreeMap<u64, TimeSpans>);

impl CompetingAcquires {
    pub fn of(acquisitions: &[&LockAcquisition]) -> CompetingAcquires {
        let finished_us = |acquisition: &LockAcquisition| {
            acquisition.fault_times().next_gap_us(acquisition.transcript.finished_us(acquisition.acquire), 0)
        };
        let mut acquisitions = acquisitions.to_vec();
        acquisitions.sort_by_cached_key(|acquisition| finished_us(acquisition));
        let mut times: BTreeMap<u64, TimeSpans> = BTreeMap::new();
        for acquisition in acquisitions {
            times.entry(acquisition.lease_us).or_default().add(acquisition.acquire.sent_us, finished_us(acquisition));
        }
        CompetingAcquires(times)
    }

    /// When an asker with a shorter lease can first have ended what `holder` wrote at `from_us`.
    pub fn earliest_takeover_us(&self, holder: &LockAcquisition, from_us: u64) -> u64 {
        let shorter = self.0.range(..holder.lease_us).filter(|_| !holder.lives_in_session());
        shorter.map(|(lease_us, times)| times.next_us(from_us + guaranteed_us(*lease_us))).fold(NEVER, u64::min)
    }
}

impl HeldInterval<'_> {
    /// Whether this interval cannot have ended before `other` began.
    pub fn lasts_beyond(&self, other: HeldInterval) -> bool {
        self.until_us > other.answer.at_us
    }

    /// The same on a machine of any speed.
    pub fn provably_lasts_beyond(&self, other: HeldInterval) -> bool {
        self.proved_until_us > other.answer.at_us
    }

    pub fn lease_end_us(&self) -> u64 {
        self.start_us + guaranteed_us(self.acquisition.lease_us)
    }
}

impl<'a> LockAcquisition<'a> {
    pub fn held_intervals(&'a self, competitors: &CompetingAcquires) -> impl Iterator<Item = HeldInterval<'a>> {
        let relied_until_us = self.relied_until_us();
        let lease_us = self.leases_us().min().unwrap_or_default();
        let is_yes = |call: &&LockCall| call.success() == Some(true);
        let confirmed_us = self.ownership_checks().filter(is_yes).last().map_or(0, |call| call.sent_us);
        let failures: Vec<u64> = self.renewals().filter(|call| call.is_error()).map(|call| call.sent_us).collect();
        let calls = self.grant().into_iter().flat_map(|_| [self.acquire].into_iter().chain(self.renewals()));
        calls.filter(is_yes).filter_map(move |call| {
            let answer = call.answer.as_ref()?;
            let start_us = if call.is_acquire() { self.start_us() } else { call.sent_us };
            let failed_us = failures.get(failures.partition_point(|at_us| *at_us < answer.at_us));
            let until_us = self.trusted_us(call, start_us, lease_us).min(relied_until_us);
            let until_us = until_us.min(competitors.earliest_takeover_us(self, start_us).max(confirmed_us));
            let until_us = failed_us.map_or(until_us, |at_us| until_us.min(*at_us)).max(start_us);
            // The adapter may have given up long before the log says so.
            let has_given_up =
                until_us == relied_until_us && self.releases().next().is_none_or(|call| call.sent_us > relied_until_us);
            let is_cautious = has_given_up && !self.is_fault_free_until(relied_until_us);
            let leased_us = call.sent_us + if is_cautious { 0 } else { guaranteed_us(lease_us) };
            let leased_us = leased_us.min(competitors.earliest_takeover_us(self, call.sent_us));
            let proved_until_us =
                if until_us == start_us { call.sent_us } else { until_us.min(leased_us.max(confirmed_us)) };
            Some(HeldInterval { acquisition: self, call, answer, start_us, until_us, proved_until_us })
        })
    }

    /// Until when the answer to `call` can be relied on, in view of the faults.
    fn trusted_us(&self, call: &LockCall, start_us: u64, lease_us: u64) -> u64 {
        let end_us = call.end_us();
        let process = self.process();
        let deadline_us = call.answer.as_ref().and_then(|answer| answer.valid_until_us);
        let deadline_us = deadline_us.map(|at_us| at_us.saturating_sub(lease_us / 20));
        if self.lasts_without_calls() {
            let doubted_us = self.fault_times().next_us(end_us).min(self.transcript.script_flushes.next_us(end_us));
            let Some(fault_time) = self.fault_times().overlapping(start_us, end_us).first() else { return doubted_us };
            // A session may have been half over when the fault began.
            let lasts_us = deadline_us.unwrap_or(fault_time.from_us.min(start_us) + lease_us / 2);
            let has_erred = !call.is_acquire() && process.error_replies.overlaps(start_us, end_us);
            return if has_erred { start_us } else { lasts_us.min(doubted_us).min(process.resets.next_us(start_us)) };
        }
        // A renewal that did not get through may say "held" because the old lease has time left.
        let may_have_failed = process.error_replies.overlaps(start_us, end_us)
            || process.resets.overlaps(start_us, end_us)
            || (self.was_ever_reset(end_us) && !self.transcript.has_reached_store(call));
        let leased_us =
            if may_have_failed && !call.is_acquire() { start_us } else { start_us + guaranteed_us(lease_us) };
        deadline_us.unwrap_or(leased_us).min(process.resets.next_us(end_us))
    }

    /// When the try that got the lock can have begun.
    pub fn start_us(&self) -> u64 {
        let transcript = self.transcript;
        let call = self.acquire;
        let is_healthy = |at_us: &u64| !self.fault_times().overlaps(*at_us, call.end_us());
        let sent = || transcript.messages_of(call);
        let failed_us = transcript.last_failed_try(call).map(|message| message.replied_us());
        // A lock that lasts is vouched for by the look that follows. A lease may count from before that request.
        let look = match transcript.has_sessions() {
            true => sent().rfind(|message| transcript.mentions_lock(message, &call.lock)),
            false => failed_us.and_then(|at_us| sent().find(|message| message.at_us >= at_us)),
        };
        let looked_us =
            look.map(|message| message.at_us).filter(|at_us| self.lasts_without_calls() && is_healthy(at_us));
        // Without a fault, a grant follows its try closely, unless the store has kept a request waiting.
        let recent_us =
            sent().next_back().filter(|_| is_healthy(&call.sent_us) && !transcript.omits_messages).map(|last| {
                let at_us = last.at_us.saturating_sub(MAX_LAG_US);
                sent().find(|message| message.replied_us() > at_us).map_or(at_us, |message| message.at_us.min(at_us))
            });
        [failed_us, looked_us, recent_us].into_iter().flatten().fold(call.sent_us, u64::max)
    }
}
