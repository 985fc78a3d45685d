//! Finds a holder's release that has left its lock held. A release that comes after the lease, or from a replica without
//! the lock, is refused too, but leaves nothing standing.

use domain::lock_request::{LockKind, Operation};

use super::{LockHold, is_release};
use crate::history::{StoreRequest, TransactionState};
use crate::verdict::{CauseEvidence, FailureCause};

impl LockHold<'_> {
    /// What was wrong with the holder's release, if the store refused the lock even after it.
    pub fn failed_release(&self) -> Option<CauseEvidence> {
        let mut own_requests = self
            .later_requests
            .iter()
            .copied()
            .filter(|request| request.replica == self.holder() && is_release(request));
        let release = own_requests.rfind(|request| !self.follows_refusal(request))?;
        if !self.is_undisturbed_until(release) {
            return None;
        }
        // A refusal that crosses the next grant may be due to that one.
        let next_seq = self.next_grant.map_or(u64::MAX, |next| next.seq);
        let refusal =
            self.refusals().find(|request| request.seq > release.reply_seq && request.reply_seq < next_seq)?;
        if self.later_requests.iter().any(|request| request.seq < refusal.seq && request.reply.is_none()) {
            return None;
        }
        let (cause, detail) = match release.has_succeeded() {
            Some(true) if self.is_taken_twice => {
                (FailureCause::LockedTwice, ", but its connection had taken the lock twice")
            }
            Some(true)
                if self.lock.kind == LockKind::Row
                    && !matches!(release.transaction, TransactionState::Committed { .. }) =>
            {
                (FailureCause::ReleaseNotCommitted, ", but no commit followed")
            }
            _ if self.successful_release().is_some() => return None,
            Some(false) if self.is_on_other_connection(release) => return self.unlock_on_other_connection(),
            Some(false) => (FailureCause::ReleaseRefused, ""),
            None if release.has_failed() => (FailureCause::ReleaseError, ""),
            _ => return None,
        };
        let (holder, name, sent) = (self.holder(), self.name(), release.quoted_with_reply());
        Some((cause, format!("{holder}'s release left its lock {name} held: it sent {sent}{detail}.")))
    }

    /// The holder's unlock, if it went to another connection. The lock then ends only when its own connection does.
    pub fn unlock_on_other_connection(&self) -> Option<CauseEvidence> {
        let is_own = |request: &&StoreRequest| request.replica == self.holder() && request.is_for_lock(&self.lock.name);
        let mut later_requests =
            self.history.requests.iter().filter(|request| request.seq > self.grant.seq).filter(is_own);
        let unlock = later_requests
            .find(|request| request.has_operation(Operation::Release) && !self.follows_refusal(request))?;
        if !self.is_on_other_connection(unlock)
            || self.successful_release().is_some()
            || !self.is_undisturbed_until(unlock)
        {
            return None;
        }
        let grant_clause = format!("{} took the lock {} on one connection", self.holder(), self.name());
        let sentence = format!(
            "{grant_clause}. On another, it sent {}, so that unlock freed nothing.",
            unlock.quoted_with_reply()
        );
        Some((FailureCause::OtherConnection, sentence))
    }

    fn is_on_other_connection(&self, unlock: &StoreRequest) -> bool {
        self.lock.kind == LockKind::Advisory
            && unlock.connection != self.grant.connection
            && unlock.has_succeeded() == Some(false)
    }

    /// Whether the log has all requests, and no fault can have spoiled this release.
    fn is_undisturbed_until(&self, release: &StoreRequest) -> bool {
        !self.history.is_excerpt && !self.history.has_fault(self.holder(), self.grant.at_ms, release.at_ms)
    }
}
