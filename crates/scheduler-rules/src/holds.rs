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

use domain::lock_request::{LockKind, LockRequest, Operation};

use crate::history::{History, Request, Transaction};
use crate::words::quoted;

/// What a replica does within this time belongs to one attempt.
pub(crate) const SAME_ATTEMPT_MS: i64 = 300;
/// Requests are dated at the link, so an expiry is known only this well.
pub(crate) const EXPIRY_MARGIN_MS: i64 = 200;

pub(crate) struct Hold<'a> {
    history: &'a History,
    pub lock: &'a LockRequest,
    pub grant: &'a Request,
    later: Vec<&'a Request>,
    pub next_grant: Option<&'a Request>,
    /// Whether the connection already held this advisory lock, which then needs two unlocks.
    is_stacked: bool,
}

/// The holds of a run, in the order of their grants.
pub(crate) fn all(history: &History) -> Vec<Hold<'_>> {
    let is_grant = |request: &Request| request.is(Operation::Take) && request.has_succeeded() == Some(true);
    let mut requests: Vec<(&Request, &LockRequest)> =
        history.requests.iter().filter_map(|request| Some((request, request.lock.as_ref()?))).collect();
    // A request is certain to have met a grant only if it was sent after the grant's reply.
    requests.sort_by_key(|(request, _)| if is_grant(request) { request.reply_seq } else { request.seq });
    let mut holds: Vec<Hold> = Vec::new();
    let mut newest: BTreeMap<(LockKind, &str), usize> = BTreeMap::new();
    let mut contested = BTreeSet::new();
    for (request, lock) in requests {
        let id = (lock.kind, lock.name.as_str());
        if is_refusal(request) {
            contested.insert(id.1);
        }
        if is_grant(request) {
            let mut is_stacked = false;
            if let Some(previous) = newest.insert(id, holds.len()) {
                let earlier = &holds[previous];
                is_stacked = lock.kind == LockKind::Advisory
                    && earlier.grant.connection == request.connection
                    && !earlier.later.iter().any(|one| is_release(one));
                holds[previous].next_grant = Some(request);
            }
            holds.push(Hold { history, lock, grant: request, later: Vec::new(), next_grant: None, is_stacked });
        } else if let Some(&index) = newest.get(&id) {
            holds[index].later.push(request);
        }
    }
    // Any insert looks like the taking of a row.
    holds.retain(|hold| {
        let text = hold.grant.text.to_lowercase();
        let mut words = text.split(|c: char| !c.is_alphabetic());
        let speaks_of_lock = words.any(|word| word.starts_with("lock") || word.starts_with("lease"));
        hold.lock.kind != LockKind::Row || contested.contains(hold.lock.name.as_str()) || speaks_of_lock
    });
    holds
}

fn is_refusal(request: &Request) -> bool {
    request.is(Operation::Take) && request.has_succeeded() == Some(false)
}

fn is_release(request: &Request) -> bool {
    [Operation::Release, Operation::ReleaseAfterMinimum, Operation::PossibleRelease]
        .into_iter()
        .any(|one| request.is(one))
}

impl<'a> Hold<'a> {
    pub fn holder(&self) -> &'a str {
        &self.grant.replica
    }

    pub fn name(&self) -> String {
        quoted(&self.lock.name)
    }

    pub fn refusals(&self) -> impl Iterator<Item = &'a Request> {
        self.later.iter().copied().filter(|request| is_refusal(request))
    }

    /// The requests that have given the lock an expiry after its grant.
    pub fn expiries(&self) -> impl Iterator<Item = &'a Request> {
        self.later.iter().copied().filter(|one| one.is(Operation::SetExpiry) && one.has_succeeded() != Some(false))
    }

    /// When the key expires, as the requests before the event `seq` have set it.
    pub fn expiry_ms(&self, seq: u64) -> Option<i64> {
        let last = self.expiries().take_while(|request| request.seq < seq).last().unwrap_or(self.grant);
        Some(last.at_ms.saturating_add(last.lease_ms()?))
    }

    /// The release that has ended the hold, at once or after a minimum hold.
    pub fn freed_by(&self) -> Option<&'a Request> {
        let is_plain = |one: &&Request| is_release(one) && !one.is(Operation::PossibleRelease);
        if let Some(release) = self.later.iter().copied().filter(is_plain).find(|one| one.has_succeeded() == Some(true))
        {
            return Some(release);
        }
        // A script, a queued command or a new expiry was a release if the key was free too soon after it.
        let last = *self.later.iter().rfind(|one| !one.is(Operation::Take) && one.has_succeeded() != Some(false))?;
        let next = self.next_grant?;
        let is_too_soon = next.at_ms + EXPIRY_MARGIN_MS < self.expiry_ms(last.seq)?;
        let is_undisturbed =
            !self.history.trial.loses_data() && !self.history.has_fault(self.holder(), last.at_ms, next.at_ms);
        (is_too_soon && is_undisturbed && !last.has_failed()).then_some(last)
    }

    /// Whether the sender of a release had just been refused. Two jobs of one replica can compete too.
    pub fn follows_refusal(&self, release: &Request) -> bool {
        let recent = self.history.requests_in(release.at_ms - SAME_ATTEMPT_MS..=release.at_ms);
        let mut own = recent.filter(|one| one.replica == release.replica && one.seq < release.seq);
        own.any(|one| {
            let is_of_this_hold = one.replica != self.holder() || one.seq > self.grant.seq;
            is_refusal(one) && is_of_this_hold && one.lock.as_ref().is_some_and(|lock| lock.name == self.lock.name)
        })
    }

    /// Whether the sender of a release has taken the lock itself right afterwards.
    pub fn is_takeover(&self, release: &Request) -> bool {
        self.next_grant
            .is_some_and(|next| next.replica == release.replica && next.at_ms - release.at_ms < SAME_ATTEMPT_MS)
    }

    /// All that the holder has sent between its grant and the next one.
    fn requests_of_holder(&self) -> impl Iterator<Item = &'a Request> {
        let between = self.grant.seq + 1..self.next_grant.map_or(u64::MAX, |next| next.seq);
        self.history.requests.iter().filter(move |one| between.contains(&one.seq) && one.replica == self.holder())
    }

    /// Whether the log proves that the holder has sent nothing for this lock but lookups and further tries to take it.
    pub fn is_untouched(&self) -> bool {
        let mut own = self.requests_of_holder().filter(|one| !one.is(Operation::Take) && !one.only_reads());
        if self.lock.kind == LockKind::Transaction {
            return !self.history.is_excerpt && self.grant.transaction == Transaction::Open;
        }
        // The name of a row ends with its table.
        let sign = match self.lock.kind {
            LockKind::Key | LockKind::Row => self.lock.name.rsplit(' ').next().unwrap_or_default().to_lowercase(),
            LockKind::Advisory | LockKind::Transaction => "unlock".to_owned(),
        };
        let may_concern = |one: &Request| match &one.lock {
            Some(other) if other.kind != LockKind::Advisory => {
                other.name == self.lock.name && !self.follows_refusal(one)
            }
            _ => one.text.to_lowercase().contains(&sign),
        };
        !self.history.is_excerpt && !own.any(may_concern)
    }
}
