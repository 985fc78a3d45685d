//! From when the lock must be free of an acquisition. A call that failed may have taken effect, or not.
//!
//! A lock can end in two ways: a call removes it from the store, or its lease runs out. In doubt, the later end is
//! chosen, so that a correct lock is never blamed for still being taken.

use super::LockAcquisition;
use crate::judge::{GRACE_US, SETTLE_US};
use crate::transcript::{LockCall, NEVER, StoreMessage};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AcquisitionEnd {
    /// A release has answered, or the acquire has left nothing in the store.
    Immediate(u64),
    /// A lease has passed since the replica could last have extended it.
    Expiry(u64),
}

impl AcquisitionEnd {
    pub fn at_us(self) -> u64 {
        match self {
            AcquisitionEnd::Immediate(at_us) | AcquisitionEnd::Expiry(at_us) => at_us,
        }
    }

    /// From when the acquisition no longer justifies a refusal.
    pub fn must_be_free_us(self) -> u64 {
        match self {
            AcquisitionEnd::Immediate(at_us) => at_us,
            AcquisitionEnd::Expiry(at_us) => at_us + GRACE_US,
        }
    }
}

impl<'a> LockAcquisition<'a> {
    pub(super) fn find_end(&self) -> AcquisitionEnd {
        let clearing_call = if self.has_left_nothing() { Some(self.acquire) } else { self.clean_release() };
        if let Some(at_us) = clearing_call.and_then(|call| self.settled_us(call)) {
            return AcquisitionEnd::Immediate(at_us);
        }
        let lease_us = self.leases_us().max().unwrap_or_default();
        let died_us = self.process().died_us();
        let last_active_us =
            if self.may_stay_until_process_ends() { died_us } else { self.transcript.finished_us(self.last_call()) };
        // What a client had queued may arrive whenever its link works again.
        let had_link_fault = last_active_us < died_us && !self.has_healthy_links(last_active_us);
        let min_gap_us = if had_link_fault { lease_us } else { 0 };
        let last_extension_us = self.fault_times().next_gap_start_us(last_active_us, min_gap_us);
        AcquisitionEnd::Expiry(last_extension_us + lease_us)
    }

    /// Whether this acquisition, or the one before it, may still be in the store at `at_us`.
    pub(super) fn may_outlast(&self, at_us: u64) -> bool {
        let inherits_previous =
            self.previous_may_remain && self.grant().is_none() && at_us < self.acquire.sent_us + self.lease_us;
        inherits_previous || matches!(self.find_end(), end @ AcquisitionEnd::Expiry(_) if at_us < end.must_be_free_us())
    }

    /// Whether the lock may stay as long as its process. A session keeps it until a failed release is repeated.
    fn may_stay_until_process_ends(&self) -> bool {
        let may_repeat_release = self.releases().all(|call| call.is_error() && !self.is_fault_free_call(call));
        self.is_kept_alive_automatically()
            && (self.releases().next().is_none() || (self.lives_in_session() && may_repeat_release))
    }

    fn is_fault_free_call(&self, call: &LockCall) -> bool {
        !self.transcript.is_disturbed(call) && !self.had_connection_reset_by(call.end_us())
    }

    /// Whether the acquire was refused on a healthy link, or failed before it had sent anything.
    fn has_left_nothing(&self) -> bool {
        let call = self.acquire;
        let sent_nothing = !self.transcript.omits_messages && self.transcript.messages_of(call).next().is_none();
        // A client that is still reconnecting may send the request later.
        let may_be_queued = self.had_connection_reset_by(call.end_us()) && !self.has_healthy_links(call.end_us());
        (call.reported_success() == Some(false) || (call.is_error() && sent_nothing))
            && !self.transcript.is_disturbed(call)
            && !may_be_queued
            && !self.had_noscript_reply(call.end_us())
    }

    /// When the requests of a finished call were through, including a clean-up that it did not wait for. `None` if one
    /// was abandoned or held up.
    fn settled_us(&self, call: &LockCall) -> Option<u64> {
        let end_us = call.end_us();
        let lock = &call.lock;
        let cleanup_requests = self
            .background_messages(end_us, end_us + SETTLE_US)
            .filter(|message| self.transcript.mentions_lock(message, lock));
        let requests =
            self.transcript.messages_of(call).filter(|message| !message.is_housekeeping()).chain(cleanup_requests);
        let settled_us = requests.map(StoreMessage::replied_us).fold(end_us, u64::max);
        // Only `released: true` rules out that the library has put its clean-up off.
        let cleanup_end_us =
            if call.reported_success() == Some(true) { settled_us } else { settled_us.max(end_us + SETTLE_US / 10) };
        let is_cleanup_disturbed =
            self.fault_times().overlaps(end_us, cleanup_end_us) || self.process().died_us() < cleanup_end_us;
        (settled_us < NEVER && !is_cleanup_disturbed).then_some(settled_us)
    }

    /// The release that must have freed the lock at once.
    pub fn clean_release(&self) -> Option<&'a LockCall> {
        let release = self.releases().find(|call| call.answer.is_some() && !call.is_error())?;
        let from_us = self.acquire.sent_us;
        let end_us = release.end_us();
        let error_replies = &self.process().error_replies;
        // A request that the client has repeated may count twice.
        if self.previous_may_remain || self.transcript.is_disturbed(self.acquire) || self.had_noscript_reply(end_us) {
            return None;
        }
        let first_release = self.releases().next()?;
        if first_release.was_cancelled && first_release.seq != release.seq {
            let is_cancel_only_fault = !self.fault_times().overlaps(from_us, first_release.sent_us)
                && !error_replies.overlaps(from_us, end_us);
            return (is_cancel_only_fault && !self.transcript.is_disturbed(release)).then_some(release);
        }
        let has_certainly_freed_lock = match release.reported_success() {
            Some(true) => {
                !self.process().resets.overlaps(from_us, end_us) && !error_replies.overlaps(from_us, release.sent_us)
            }
            Some(false) => false,
            None => self.is_fault_free_until(end_us),
        };
        (has_certainly_freed_lock && !release.was_cancelled && first_release.seq == release.seq).then_some(release)
    }
}
