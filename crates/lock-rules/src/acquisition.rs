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
const CLIENT_RECOVERY_US: u64 = 1_000_000;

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
    let requested_lease = |call: &LockCall| match call.request {
        Request::Acquire { lease_ms, renew, .. } => Some((lease_ms, renew)),
        _ => None,
    };
    let reported_lease_ms = |call: &LockCall| call.answer.as_ref()?.reply.lease_ms;
    // A failed acquire reports no lease, so a grant for the same request stands in.
    let real_leases_ms: BTreeMap<_, _> =
        transcript.calls.iter().filter_map(|call| requested_lease(call).zip(reported_lease_ms(call))).collect();
    let mut losses_by_acquire: BTreeMap<usize, Vec<&LossReport>> = BTreeMap::new();
    for loss in &transcript.losses {
        losses_by_acquire.entry(loss.acquire).or_default().push(loss);
    }
    let mut acquisitions: Vec<LockAcquisition> = Vec::new();
    let mut latest_by_process_and_lock: BTreeMap<(usize, &str), usize> = BTreeMap::new();
    for (index, call) in transcript.calls.iter().enumerate() {
        let key = (call.process, call.lock.as_str());
        let previous = latest_by_process_and_lock.get(&key).map(|index| &mut acquisitions[*index]);
        let Some(request @ (requested_ms, _)) = requested_lease(call) else {
            if let Some(previous) = previous {
                previous.later_calls.push(call);
            }
            continue;
        };
        let mut previous_may_remain = false;
        if let Some(previous) = previous {
            previous.next_acquire_us = call.sent_us;
            previous_may_remain = previous.may_outlast(call.sent_us);
        }
        latest_by_process_and_lock.insert(key, acquisitions.len());
        acquisitions.push(LockAcquisition {
            transcript,
            acquire: call,
            later_calls: Vec::new(),
            losses: losses_by_acquire.remove(&index).unwrap_or_default(),
            next_acquire_us: NEVER,
            lease_us: micros(reported_lease_ms(call).or(real_leases_ms.get(&request).copied()).unwrap_or(requested_ms)),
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
    pub fn is_kept_alive_automatically(&self) -> bool {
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
        call.reported_success() == Some(false)
            && self.transcript.stores.len() == 1
            && self.is_fault_free_until(call.end_us())
    }

    /// The acquire's lease, and others that renewals asked for. A library may follow either.
    pub fn leases_us(&self) -> impl Iterator<Item = u64> {
        let different_lease_us = |call: &LockCall| match (call.request, self.acquire.request) {
            (Request::Renew { lease_ms }, Request::Acquire { lease_ms: first_ms, .. }) if lease_ms != first_ms => {
                Some(micros(lease_ms))
            }
            _ => None,
        };
        self.renewals().filter(|call| !self.was_rejected(call)).filter_map(different_lease_us).chain([self.lease_us])
    }

    /// The last renewal that can have set the expiry. It need not have answered.
    pub fn last_renewal(&self) -> Option<&'a LockCall> {
        let has_run = |call: &&LockCall| {
            let lost_its_reply =
                self.transcript.messages_of(call).any(|message| message.held == Some(Direction::Reply));
            call.reported_success() == Some(true)
                || lost_its_reply
                || (call.answer.is_none() && self.process().death.is_some())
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
        let released_us = self.releases().next().map(|call| call.sent_us);
        let renewal_refused_us =
            self.renewals().find(|call| call.reported_success() == Some(false)).map(LockCall::end_us);
        let loss_reported_us = self.losses.first().map(|loss| loss.at_us);
        // A crash is logged only after the adapter's connections have closed.
        let death = self.process().death;
        let died_us = death.map(|death| death.at_us.saturating_sub(if death.is_crash { MAX_LAG_US } else { 0 }));
        [released_us, renewal_refused_us, loss_reported_us, died_us]
            .into_iter()
            .flatten()
            .fold(self.next_acquire_us, u64::min)
    }

    /// Whether the process may have a dead connection at `at_us`. It can meet one long after the reset.
    pub fn had_connection_reset_by(&self, at_us: u64) -> bool {
        self.process().resets.overlaps(0, at_us)
    }

    /// Whether the replica's links had no fault from shortly before the acquire until `until_us`.
    pub fn has_healthy_links(&self, until_us: u64) -> bool {
        !self.fault_times().overlaps(self.acquire.sent_us.saturating_sub(CLIENT_RECOVERY_US), until_us)
    }

    /// Whether Redis lacked a script that the replica ran between the acquire and `until_us`.
    pub fn had_noscript_reply(&self, until_us: u64) -> bool {
        let mut messages = self.transcript.messages_between(self.acquire.sent_us, until_us).iter();
        self.transcript.script_flushes.overlaps(0, until_us)
            && (self.transcript.omits_messages
                || messages.any(|message| message.replica == self.replica() && message.got_noscript_reply()))
    }

    /// Whether no fault gave the library a reason for caution until `until_us`.
    pub fn is_fault_free_until(&self, until_us: u64) -> bool {
        self.has_healthy_links(until_us)
            && !self.had_connection_reset_by(until_us)
            && !self.had_noscript_reply(until_us)
    }
}
