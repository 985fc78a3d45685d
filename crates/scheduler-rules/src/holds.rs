//! Follows each lock through a run's requests. A *hold* begins with a grant, and has all requests for that lock up to
//! the next grant.
//!
//! ```text
//! A: SET job a NX PX 20000 → OK      A's hold begins
//! B: SET job b NX PX 20000 → (nil)
//! B: DEL job → 1                     this has freed it
//! A: DEL job → 0                     refused, as the late release of a correct lock would be too
//! ```

mod failure;

use std::collections::{BTreeMap, BTreeSet};

use domain::ids::Endpoint;
use domain::lock_request::{LockKind, LockRequest, Operation};

use crate::history::{History, StoreRequest, TransactionState};
use crate::requests::begins_with_any;
use crate::wording::quoted;

/// What a replica does within this time belongs to one attempt.
pub(crate) const SAME_ATTEMPT_MS: i64 = 300;
/// Requests are dated at the link, so an expiry is known only this well.
pub(crate) const EXPIRY_MARGIN_MS: i64 = 200;

/// One grant of a lock, with all requests for that lock until its next grant.
pub(crate) struct LockHold<'a> {
    history: &'a History,
    pub lock: &'a LockRequest,
    pub grant: &'a StoreRequest,
    later_requests: Vec<&'a StoreRequest>,
    pub next_grant: Option<&'a StoreRequest>,
    /// Whether the connection already held this advisory lock, which then needs two unlocks.
    is_taken_twice: bool,
}

/// The holds of a run, in the order of their grants.
pub(crate) fn all(history: &History) -> Vec<LockHold<'_>> {
    let is_grant =
        |request: &StoreRequest| request.has_operation(Operation::Take) && request.has_succeeded() == Some(true);
    let mut requests: Vec<(&StoreRequest, &LockRequest)> =
        history.requests.iter().filter_map(|request| Some((request, request.lock.as_ref()?))).collect();
    // A request is certain to have met a grant only if it was sent after the grant's reply.
    requests.sort_by_key(|(request, _)| if is_grant(request) { request.reply_seq } else { request.seq });
    let mut holds: Vec<LockHold> = Vec::new();
    let mut newest_hold_by_lock: BTreeMap<(LockKind, &str), usize> = BTreeMap::new();
    let mut contested_names = BTreeSet::new();
    for (request, lock) in requests {
        let id = (lock.kind, lock.name.as_str());
        if request.is_refusal() {
            contested_names.insert(lock.name.as_str());
        }
        if is_grant(request) {
            let mut is_taken_twice = false;
            if let Some(previous) = newest_hold_by_lock.insert(id, holds.len()) {
                let earlier = &holds[previous];
                is_taken_twice = lock.kind == LockKind::Advisory
                    && earlier.grant.connection == request.connection
                    && !earlier.later_requests.iter().any(|request| is_release(request));
                holds[previous].next_grant = Some(request);
            }
            holds.push(LockHold {
                history,
                lock,
                grant: request,
                later_requests: Vec::new(),
                next_grant: None,
                is_taken_twice,
            });
        } else if let Some(&index) = newest_hold_by_lock.get(&id) {
            holds[index].later_requests.push(request);
        }
    }
    // Any insert looks like the taking of a row.
    holds.retain(|LockHold { lock, .. }| {
        lock.kind != LockKind::Row || lock.has_lease || contested_names.contains(&*lock.name)
    });
    holds
}

/// Whether the request frees a lock, at once or after a minimum hold.
fn is_release(request: &StoreRequest) -> bool {
    request.has_operation(Operation::Release) || request.has_operation(Operation::ReleaseAfterMinimum)
}

impl<'a> LockHold<'a> {
    pub fn holder(&self) -> &'a str {
        &self.grant.replica
    }

    pub fn name(&self) -> String {
        quoted(&self.lock.name)
    }

    /// As in "A took its lock with `SETNX job 1`".
    pub fn grant_in_words(&self) -> String {
        format!("{} took its lock with {}", self.holder(), quoted(&self.grant.text))
    }

    pub fn refusals(&self) -> impl Iterator<Item = &'a StoreRequest> {
        self.later_requests.iter().copied().filter(|request| request.is_refusal())
    }

    /// The requests that have given the lock an expiry after its grant.
    pub fn expiry_updates(&self) -> impl Iterator<Item = &'a StoreRequest> {
        self.later_requests
            .iter()
            .copied()
            .filter(|request| request.has_operation(Operation::SetExpiry) && request.has_succeeded() != Some(false))
    }

    /// When the key expires, as the requests before the event `seq` have set it.
    pub fn expiry_ms(&self, seq: u64) -> Option<i64> {
        let last = self.expiry_updates().take_while(|request| request.seq < seq).last().unwrap_or(self.grant);
        Some(last.at_ms.saturating_add(last.lease_ms()?))
    }

    /// The release that has ended the hold, at once or after a minimum hold.
    pub fn successful_release(&self) -> Option<&'a StoreRequest> {
        self.later_requests.iter().copied().find(|request| is_release(request) && request.has_succeeded() == Some(true))
    }

    /// Whether the sender of a release had just been refused. Two jobs of one replica can compete too.
    pub fn follows_refusal(&self, release: &StoreRequest) -> bool {
        let recent = self.history.requests_in(release.at_ms - SAME_ATTEMPT_MS..=release.at_ms);
        let mut own_requests = recent.filter(|request| request.replica == release.replica && request.seq < release.seq);
        own_requests.any(|request| {
            let is_of_this_hold = request.replica != self.holder() || request.seq > self.grant.seq;
            request.is_refusal() && is_of_this_hold && request.is_for_lock(&self.lock.name)
        })
    }

    /// Whether the sender of a release has taken the lock itself right afterwards.
    pub fn is_takeover(&self, release: &StoreRequest) -> bool {
        self.next_grant
            .is_some_and(|next| next.replica == release.replica && next.at_ms - release.at_ms < SAME_ATTEMPT_MS)
    }

    /// Whether a request names the lock or its table, or runs code in the database that could.
    pub fn may_be_affected_by(&self, request: &StoreRequest) -> bool {
        // The name of a row ends with its table.
        let name = self.lock.name.rsplit(' ').next().unwrap_or_default().to_lowercase();
        let is_table_work = begins_with_any(request.text.trim_start_matches("BEGIN;"), "insert update delete");
        let is_named =
            matches!(self.lock.kind, LockKind::Key | LockKind::Row) && request.text.to_lowercase().contains(&name);
        is_named
            || ([request.store, self.grant.store] == [Endpoint::Postgres; 2] && !is_table_work && !request.only_reads())
    }

    /// Whether the log proves that nothing but lookups and further tries has happened to the lock since `since_ms`.
    pub fn is_untouched(&self, since_ms: i64) -> bool {
        if self.lock.kind == LockKind::Transaction {
            return !self.history.is_excerpt && self.grant.transaction == TransactionState::Open;
        }
        let seqs_during_hold = self.grant.seq + 1..self.next_grant.map_or(u64::MAX, |next| next.seq);
        let may_change_lock = |request: &StoreRequest| match (&request.lock, request.has_succeeded()) {
            (None, _) => !request.only_reads() && self.may_be_affected_by(request),
            _ if request.has_operation(Operation::Take) => false,
            (_, Some(false)) if request.replica != self.holder() || self.follows_refusal(request) => false,
            (_, Some(true)) if request.has_operation(Operation::SetExpiry) && request.at_ms < since_ms => false,
            (Some(other), _) => other.name == self.lock.name || request.has_succeeded() == Some(false),
        };
        !self.history.is_excerpt
            && !self
                .history
                .requests
                .iter()
                .any(|request| seqs_during_hold.contains(&request.seq) && may_change_lock(request))
    }
}
