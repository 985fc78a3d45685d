//! An acquisition is one acquire, together with the renewals and releases of that name that follow it in its process.
//! The rules ask two things of it: when its replica must have held the lock, and from when the lock must be free of it.
//! Both answers favour the lock, so that only a bug contradicts them.

mod end;
mod held_interval;

use std::collections::BTreeMap;

use domain::action::{Direction, Request};

pub(crate) use self::end::AcquisitionEnd;
pub(crate) use self::held_interval::{CompetingAcquires, HeldInterval};
use crate::transcript::{
    AdapterProcess, CallAnswer, LockCall, LossReport, MAX_LAG_US, NEVER, StoreMessage, TimeSpans, Transcript, micros,
};

/// How long after a fault a client may still be busy with it.
const RECOVERY_US: u64 = 1_000_000;

pub(crate) struct LockAcquisition<'a> {
    pub transcript: &'a Transcript,
    pub acquire: &'a LockCall,
    /// The process's calls for this name up to its next acquire.
    pub later_calls: Vec<&'a LockCall>,
    pub losses: Vec<&'a LossReport>,
    /// When that next acquire was sent.
    pub next_acquire_us: u64,
    /// The real lease of the acquire.
    pub lease_us: u64,
    /// Whether the process's previous acquisition may still have been in the store. A reentrant lock then counts both.
    pub previous_may_remain: bool,
    pub end: AcquisitionEnd,
}

/// The acquisitions in the order of their acquires.
pub(crate) fn all(transcript: &Transcript) -> Vec<LockAcquisition<'_>> {
    let asked = |call: &LockCall| match call.request {
        Request::Acquire { lease_ms, renew, .. } => Some((lease_ms, renew)),
        _ => None,
    };
    let reported = |call: &LockCall| call.answer.as_ref()?.reply.lease_ms;
    // A failed acquire reports no lease, so a grant for the same request stands in.
    let leases: BTreeMap<_, _> = transcript.calls.iter().filter_map(|call| asked(call).zip(reported(call))).collect();
    let mut losses: BTreeMap<usize, Vec<&LossReport>> = BTreeMap::new();
    for loss in &transcript.losses {
        losses.entry(loss.acquire).or_default().push(loss);
    }
    let mut acquisitions: Vec<LockAcquisition> = Vec::new();
    let mut latest: BTreeMap<(usize, &str), usize> = BTreeMap::new();
    for (index, call) in transcript.calls.iter().enumerate() {
        let key = (call.process, call.lock.as_str());
        let previous = latest.get(&key).map(|index| &mut acquisitions[*index]);
        let Some(request @ (asked_ms, _)) = asked(call) else {
            previous.into_iter().for_each(|acquisition| acquisition.later_calls.push(call));
            continue;
        };
        let previous_may_remain = previous.is_some_and(|previous| {
            previous.next_acquire_us = call.sent_us;
            previous.may_outlast(call.sent_us)
        });
        latest.insert(key, acquisitions.len());
        acquisitions.push(LockAcquisition {
            transcript,
            acquire: call,
            later_calls: Vec::new(),
            losses: losses.remove(&index).unwrap_or_default(),
            next_acquire_us: NEVER,
            lease_us: micros(reported(call).or(leases.get(&request).copied()).unwrap_or(asked_ms)),
            previous_may_remain,
            end: AcquisitionEnd::Expiry(NEVER),
        });
    }
    acquisitions.into_iter().map(|acquisition| LockAcquisition { end: acquisition.find_end(), ..acquisition }).collect()
}

impl<'a> LockAcquisition<'a> {
    pub fn replica(&self) -> &'a str {
        &self.acquire.replica
    }

    pub fn process(&self) -> &'a AdapterProcess {
        self.transcript.process_of(self.acquire)
    }

    pub fn fault_times(&self) -> &'a TimeSpans {
        self.transcript.fault_times_of(self.replica())
    }

    pub fn grant(&self) -> Option<&'a CallAnswer> {
        self.acquire.answer.as_ref().filter(|answer| answer.reply.success == Some(true))
    }

    pub fn renews_by_itself(&self) -> bool {
        self.grant().is_some_and(|grant| grant.reply.renews)
    }

    /// Whether the lock lasts without calls: the library renews it, or it lives in a session.
    pub fn lasts_without_calls(&self) -> bool {
        self.grant().is_some_and(|grant| grant.reply.renews || grant.reply.never_expires)
    }

    pub fn lives_in_session(&self) -> bool {
        self.transcript.has_sessions() || self.grant().is_some_and(|grant| grant.reply.never_expires)
    }

    pub fn renewals(&self) -> impl Iterator<Item = &'a LockCall> {
        self.later_calls.iter().copied().filter(|call| matches!(call.request, Request::Renew { .. }))
    }

    pub fn releases(&self) -> impl Iterator<Item = &'a LockCall> {
        self.later_calls.iter().copied().filter(|call| call.request == Request::Release)
    }

    /// The calls whose answer says whether the lock is still held. A repeated release may speak for its first try.
    pub fn ownership_checks(&self) -> impl Iterator<Item = &'a LockCall> {
        self.renewals().chain(self.releases().next())
    }

    pub fn last_call(&self) -> &'a LockCall {
        self.later_calls.last().copied().unwrap_or(self.acquire)
    }

    /// Whether the call was told, without any fault, that the lock is gone. It then must not have extended it. On several
    /// nodes, it may have reached a minority.
    fn was_rejected(&self, call: &LockCall) -> bool {
        call.success() == Some(false) && self.transcript.stores.len() == 1 && self.is_fault_free_until(call.end_us())
    }

    /// The acquire's lease, and others that renewals asked for. A library may follow either.
    pub fn leases_us(&self) -> impl Iterator<Item = u64> {
        let other = |call: &LockCall| match (call.request, self.acquire.request) {
            (Request::Renew { lease_ms }, Request::Acquire { lease_ms: first_ms, .. }) if lease_ms != first_ms => {
                Some(micros(lease_ms))
            }
            _ => None,
        };
        self.renewals().filter(|call| !self.was_rejected(call)).filter_map(other).chain([self.lease_us])
    }

    /// The last renewal that can have set the expiry. It need not have answered.
    pub fn last_renewal(&self) -> Option<&'a LockCall> {
        let has_run = |call: &&LockCall| {
            let lost_its_reply = self.transcript.messages_of(call).any(|one| one.held == Some(Direction::Reply));
            call.success() == Some(true) || lost_its_reply || (call.answer.is_none() && self.process().death.is_some())
        };
        self.renewals().filter(has_run).last()
    }

    /// The store requests that the library sent by itself in a part of this acquisition's time.
    pub fn background_messages(&self, from_us: u64, until_us: u64) -> impl Iterator<Item = &'a StoreMessage> {
        let until_us = until_us.min(self.next_acquire_us).min(self.process().died_us());
        self.transcript.messages_between(from_us, until_us).iter().filter(|message| {
            message.call.is_none()
                && message.replica == self.replica()
                && !message.is_housekeeping()
                && !self.transcript.is_for_other_lock(message, &self.acquire.lock)
        })
    }

    /// When the replica stopped relying on the lock.
    pub fn relied_until_us(&self) -> u64 {
        let released = self.releases().next().map(|call| call.sent_us);
        let refused = self.renewals().find(|call| call.success() == Some(false)).map(LockCall::end_us);
        let reported = self.losses.first().map(|loss| loss.at_us);
        // A crash is logged only after the adapter's connections have closed.
        let death = self.process().death;
        let died = death.map(|death| death.at_us.saturating_sub(if death.is_crash { MAX_LAG_US } else { 0 }));
        [released, refused, reported, died].into_iter().flatten().fold(self.next_acquire_us, u64::min)
    }

    /// Whether the process may have a dead connection at `at_us`. It can meet one long after the reset.
    pub fn was_ever_reset(&self, at_us: u64) -> bool {
        self.process().resets.overlaps(0, at_us)
    }

    /// Whether the replica's links had no fault from shortly before the acquire until `until_us`.
    pub fn has_healthy_links(&self, until_us: u64) -> bool {
        !self.fault_times().overlaps(self.acquire.sent_us.saturating_sub(RECOVERY_US), until_us)
    }

    /// Whether Redis lacked a script that the replica ran between the acquire and `until_us`.
    pub fn has_missed_script(&self, until_us: u64) -> bool {
        let mut messages = self.transcript.messages_between(self.acquire.sent_us, until_us).iter();
        self.transcript.script_flushes.overlaps(0, until_us)
            && (self.transcript.omits_messages
                || messages.any(|one| one.replica == self.replica() && one.misses_script()))
    }

    /// Whether no fault gave the library a reason for caution until `until_us`.
    pub fn is_fault_free_until(&self, until_us: u64) -> bool {
        self.has_healthy_links(until_us) && !self.was_ever_reset(until_us) && !self.has_missed_script(until_us)
    }
}
