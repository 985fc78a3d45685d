//! From when the lock must be free of an acquisition. A call that failed may have taken effect, or not.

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
        let cleared = if self.has_left_nothing() { Some(self.acquire) } else { self.clean_release() };
        if let Some(at_us) = cleared.and_then(|call| self.settled_us(call)) {
            return AcquisitionEnd::Immediate(at_us);
        }
        let lease_us = self.leases_us().max().unwrap_or_default();
        let died_us = self.process().died_us();
        let active_us =
            if self.may_stay_until_process_ends() { died_us } else { self.transcript.finished_us(self.last_call()) };
        // What a client had queued may arrive whenever its link works again.
        let had_link_fault = active_us < died_us && !self.has_healthy_links(active_us);
        AcquisitionEnd::Expiry(
            self.fault_times().next_gap_us(active_us, if had_link_fault { lease_us } else { 0 }) + lease_us,
        )
    }

    pub(super) fn may_outlast(&self, at_us: u64) -> bool {
        let inherits_previous =
            self.previous_may_remain && self.grant().is_none() && at_us < self.acquire.sent_us + self.lease_us;
        inherits_previous || matches!(self.find_end(), end @ AcquisitionEnd::Expiry(_) if at_us < end.must_be_free_us())
    }

    /// Whether the lock may stay as long as its process. A session keeps it until a failed release is repeated.
    fn may_stay_until_process_ends(&self) -> bool {
        let may_repeat = self.releases().all(|call| call.is_error() && !self.is_fault_free_call(call));
        self.lasts_without_calls() && (self.releases().next().is_none() || (self.lives_in_session() && may_repeat))
    }

    fn is_fault_free_call(&self, call: &LockCall) -> bool {
        !self.transcript.is_disturbed(call) && !self.was_ever_reset(call.end_us())
    }

    /// Whether the acquire was refused on a healthy link, or failed before it had sent anything.
    fn has_left_nothing(&self) -> bool {
        let call = self.acquire;
        let sent_nothing = !self.transcript.omits_messages && self.transcript.messages_of(call).next().is_none();
        // A client that is still reconnecting may send the request later.
        let may_be_queued = self.was_ever_reset(call.end_us()) && !self.has_healthy_links(call.end_us());
        (call.success() == Some(false) || (call.is_error() && sent_nothing))
            && !self.transcript.is_disturbed(call)
            && !may_be_queued
            && !self.has_missed_script(call.end_us())
    }

    /// When the requests of a finished call were through, including a clean-up that it did not wait for. `None` if one
    /// was abandoned or held up.
    fn settled_us(&self, call: &LockCall) -> Option<u64> {
        let end_us = call.end_us();
        let lock = &call.lock;
        let trailing =
            self.background_messages(end_us, end_us + SETTLE_US).filter(|one| self.transcript.mentions_lock(one, lock));
        let sent = self.transcript.messages_of(call).filter(|message| !message.is_housekeeping()).chain(trailing);
        let settled_us = sent.map(StoreMessage::replied_us).fold(end_us, u64::max);
        // Only `released: true` rules out that the library has put its clean-up off.
        let cleanup_end_us =
            if call.success() == Some(true) { settled_us } else { settled_us.max(end_us + SETTLE_US / 10) };
        let is_cleanup_disturbed =
            self.fault_times().overlaps(end_us, cleanup_end_us) || self.process().died_us() < cleanup_end_us;
        (settled_us < NEVER && !is_cleanup_disturbed).then_some(settled_us)
    }

    /// The release that must have freed the lock at once.
    pub fn clean_release(&self) -> Option<&'a LockCall> {
        let release = self.releases().find(|call| call.answer.is_some() && !call.is_error())?;
        let from_us = self.acquire.sent_us;
        let end_us = release.end_us();
        let errors = &self.process().error_replies;
        // A request that the client has repeated may count twice.
        if self.previous_may_remain || self.transcript.is_disturbed(self.acquire) || self.has_missed_script(end_us) {
            return None;
        }
        let first = self.releases().next()?;
        if first.was_cancelled && first.seq != release.seq {
            let is_only_fault =
                !self.fault_times().overlaps(from_us, first.sent_us) && !errors.overlaps(from_us, end_us);
            return (is_only_fault && !self.transcript.is_disturbed(release)).then_some(release);
        }
        let is_sure = match release.success() {
            Some(true) => {
                !self.process().resets.overlaps(from_us, end_us) && !errors.overlaps(from_us, release.sent_us)
            }
            Some(false) => false,
            None => self.is_fault_free_until(end_us),
        };
        (is_sure && !release.was_cancelled && first.seq == release.seq).then_some(release)
    }
}
