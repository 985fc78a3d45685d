//! From when the lock must be free of a claim. A call that failed may have taken effect, or not.

use super::Claim;
use crate::judge::{GRACE_US, SETTLE_US};
use crate::transcript::{Call, Message, NEVER};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// A release has answered, or the acquire has left nothing in the store.
    AtOnce(u64),
    /// A lease has passed since the replica could last have extended it.
    Expiry(u64),
}

impl End {
    pub fn at_us(self) -> u64 {
        match self {
            End::AtOnce(at_us) | End::Expiry(at_us) => at_us,
        }
    }

    /// From when the claim no longer justifies a refusal.
    pub fn due_us(self) -> u64 {
        match self {
            End::AtOnce(at_us) => at_us,
            End::Expiry(at_us) => at_us + GRACE_US,
        }
    }
}

impl<'a> Claim<'a> {
    pub(super) fn find_end(&self) -> End {
        let cleared = if self.has_left_nothing() { Some(self.acquire) } else { self.clean_release() };
        if let Some(at_us) = cleared.and_then(|call| self.settled_us(call)) {
            return End::AtOnce(at_us);
        }
        let lease_us = self.leases_us().max().unwrap_or_default();
        let died_us = self.process().died_us();
        let active_us = if self.is_kept() { died_us } else { self.transcript.over_us(self.last_call()) };
        // What a client had queued may arrive whenever its link works again.
        let is_troubled = active_us < died_us && !self.has_healthy_links(active_us);
        End::Expiry(self.troubles().gap_us(active_us, if is_troubled { lease_us } else { 0 }) + lease_us)
    }

    pub(super) fn may_outlast(&self, at_us: u64) -> bool {
        let passes_on = self.has_leftover && self.grant().is_none() && at_us < self.acquire.sent_us + self.lease_us;
        passes_on || matches!(self.find_end(), end @ End::Expiry(_) if at_us < end.due_us())
    }

    /// Whether the lock may stay as long as its process. A session keeps it until a failed release is repeated.
    fn is_kept(&self) -> bool {
        let may_repeat = self.releases().all(|call| call.is_error() && !self.is_calm_try(call));
        self.lasts() && (self.releases().next().is_none() || (self.lives_in_session() && may_repeat))
    }

    fn is_calm_try(&self, call: &Call) -> bool {
        !self.transcript.is_disturbed(call) && !self.was_ever_reset(call.end_us())
    }

    /// Whether the acquire was refused on a healthy link, or failed before it had sent anything.
    fn has_left_nothing(&self) -> bool {
        let call = self.acquire;
        let was_silent = !self.transcript.omits_messages && self.transcript.messages_of(call).next().is_none();
        // A client that is still reconnecting may send the request later.
        let may_be_queued = self.was_ever_reset(call.end_us()) && !self.has_healthy_links(call.end_us());
        (call.success() == Some(false) || (call.is_error() && was_silent))
            && !self.transcript.is_disturbed(call)
            && !may_be_queued
            && !self.has_missed_script(call.end_us())
    }

    /// When the requests of a finished call were through, including a clean-up that it did not wait for. `None` if one
    /// was abandoned or held up.
    fn settled_us(&self, call: &Call) -> Option<u64> {
        let end_us = call.end_us();
        let lock = &call.lock;
        let trailing = self.own_messages(end_us, end_us + SETTLE_US).filter(|one| self.transcript.names(one, lock));
        let sent = self.transcript.messages_of(call).filter(|message| !message.is_chore()).chain(trailing);
        let settled_us = sent.map(Message::replied_us).fold(end_us, u64::max);
        // Only `released: true` rules out that the library has put its clean-up off.
        let exposed_us =
            if call.success() == Some(true) { settled_us } else { settled_us.max(end_us + SETTLE_US / 10) };
        let is_exposed = self.troubles().touches(end_us, exposed_us) || self.process().died_us() < exposed_us;
        (settled_us < NEVER && !is_exposed).then_some(settled_us)
    }

    /// The release that must have freed the lock at once.
    pub fn clean_release(&self) -> Option<&'a Call> {
        let release = self.releases().find(|call| call.answer.is_some() && !call.is_error())?;
        let from_us = self.acquire.sent_us;
        let end_us = release.end_us();
        let errors = &self.process().error_replies;
        // A request that the client has repeated may count twice.
        if self.has_leftover || self.transcript.is_disturbed(self.acquire) || self.has_missed_script(end_us) {
            return None;
        }
        let first = self.releases().next()?;
        if first.was_cancelled && first.seq != release.seq {
            let is_only_fault = !self.troubles().touches(from_us, first.sent_us) && !errors.touches(from_us, end_us);
            return (is_only_fault && !self.transcript.is_disturbed(release)).then_some(release);
        }
        let is_sure = match release.success() {
            Some(true) => !self.process().resets.touches(from_us, end_us) && !errors.touches(from_us, release.sent_us),
            Some(false) => false,
            None => self.is_calm(end_us),
        };
        (is_sure && !release.was_cancelled && first.seq == release.seq).then_some(release)
    }
}
