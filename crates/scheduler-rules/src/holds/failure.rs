//! Finds a holder's release that has left its lock held. A release that comes after the lease, or from a replica without
//! the lock, is refused too, but leaves nothing standing.

use domain::lock_request::{LockKind, Operation};

use super::{LockHold, is_release};
use crate::history::{StoreRequest, TransactionState};
use crate::verdict::{CauseEvidence, FailureCause};

impl LockHold<'_> {
    /// What was wrong with the holder's release, if the store refused the lock even after it.
    pub fn failed_release(&self) -> Option<CauseEvidence> {
        let mut own = self.later.iter().copied().filter(|one| one.replica == self.holder() && is_release(one));
        let release = own.rfind(|one| !self.follows_refusal(one)).filter(|one| self.is_undisturbed_until(one))?;
        // A refusal that crosses the next grant may be due to that one.
        let next_seq = self.next_grant.map_or(u64::MAX, |next| next.seq);
        let refusal = self.refusals().find(|one| one.seq > release.reply_seq && one.reply_seq < next_seq)?;
        if self.later.iter().any(|one| one.seq < refusal.seq && one.reply.is_none()) {
            return None;
        }
        let (cause, how) = match release.has_succeeded() {
            Some(true) if self.is_taken_twice => {
                (FailureCause::LockedTwice, ", but its connection had taken the lock twice")
            }
            Some(true)
                if self.lock.kind == LockKind::Row
                    && !matches!(release.transaction, TransactionState::Committed { .. }) =>
            {
                (FailureCause::ReleaseNotCommitted, ", but no commit followed")
            }
            _ if self.freed_by().is_some() => return None,
            Some(false) if self.is_on_other_connection(release) => return self.unlock_on_other_connection(),
            Some(false) => (FailureCause::ReleaseRefused, ""),
            None if release.has_failed() => (FailureCause::ReleaseError, ""),
            _ => return None,
        };
        let (holder, name, sent) = (self.holder(), self.name(), release.with_reply());
        Some((cause, format!("{holder}'s release left its lock {name} held: it sent {sent}{how}.")))
    }

    /// The holder's unlock, if it went to another connection. The lock then ends only when its own connection does.
    pub fn unlock_on_other_connection(&self) -> Option<CauseEvidence> {
        let is_own = |one: &&StoreRequest| one.replica == self.holder() && one.is_for(&self.lock.name);
        let mut later = self.history.requests.iter().filter(|one| one.seq > self.grant.seq).filter(is_own);
        let unlock = later.find(|one| one.is(Operation::Release) && !self.follows_refusal(one))?;
        if !self.is_on_other_connection(unlock) || self.freed_by().is_some() || !self.is_undisturbed_until(unlock) {
            return None;
        }
        let taken = format!("{} took the lock {} on one connection", self.holder(), self.name());
        let sentence = format!("{taken}. On another, it sent {}, so that unlock freed nothing.", unlock.with_reply());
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
