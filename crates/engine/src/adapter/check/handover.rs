//! Finds out why B did not get a lock that A had released. A minimum hold explains it if the lock comes free before its
//! lease ends, or if the release has only set a new end. Otherwise the release does not free the lock.
//!
//! A *minimum hold* is a library setting that keeps a lock taken for some time even after its release.

use std::ops::Range;

use domain::action::Direction;
use domain::ids::Endpoint;
use domain::lock_request::{LockReader, Operation};
use serde::{Deserialize, Serialize};

use super::client::CheckClient;
use super::mistake::CheckFailure;
use super::{CheckReport, LONG_LEASE_MS, SHORT_LEASE_MS};
use crate::clock::now_us;
use crate::link::ForwardedMessage;
use crate::text::shortened;

pub(super) const LATE_HANDOVER_TEXT: &str =
    "Replica B did not get the lock right after replica A's release had returned, but only at a later try.";
pub(super) const LOCK_KEPT_TEXT: &str = "Replica B did not get the lock after replica A had released it.";
const MINIMUM_HOLD_ADVICE: &str = "If the library keeps a lock for a minimum time, as ShedLock's lockAtLeastFor does, \
    set that time to 0 in the adapter.";
const NOT_FREED_TEXT: &str = "Nothing shows a minimum hold, so the release does not free the lock.";
const MAX_QUOTED_REQUESTS: usize = 4;

/// What the check has seen of a lock that stayed held after its release.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct UnreleasedLock {
    pub release_us: Range<u64>,
    pub is_freed_before_expiry: bool,
}

/// Lets B try until shortly before A's lease ends at `expiry_us`.
pub(super) async fn is_freed_before(b: &mut CheckClient, expiry_us: u64) -> Result<bool, CheckFailure> {
    while now_us() + 2000 * SHORT_LEASE_MS < expiry_us {
        let answer = b.acquire(LONG_LEASE_MS, SHORT_LEASE_MS).await?;
        if answer.success != Some(false) {
            return Ok(answer.success == Some(true) && now_us() < expiry_us);
        }
    }
    Ok(false)
}

impl CheckReport {
    /// Adds the release's requests to the failure. Only the process with the links knows this `traffic`.
    pub(crate) fn explain_kept_lock(&mut self, traffic: &[ForwardedMessage]) {
        let (Some(kept), Some(failure)) = (&self.kept, &mut self.failure) else { return };
        let during_release = || traffic.iter().filter(|message| kept.release_us.contains(&message.at_us));
        let mut locks = LockReader::default();
        for message in traffic.iter().filter(|message| message.direction == Direction::Request) {
            locks.learn(message.endpoint, message.decoded.as_ref().map_or("", |request| &request.text));
        }
        let mut lines = Vec::new();
        let mut sets_expiry = false;
        let mut is_refused = false;
        for message in during_release().filter(|message| message.direction == Direction::Request) {
            let Some(request) = &message.decoded else { continue };
            let replies = during_release().filter(|candidate| {
                candidate.direction == Direction::Reply && candidate.connection == message.connection
            });
            let reply = replies
                .filter_map(|candidate| candidate.decoded.as_ref())
                .find(|candidate| candidate.nth == request.nth);
            let reply = reply.map_or("no reply", |reply| &reply.text);
            lines.push(format!("\n    release:  {} → {reply}", shortened(&request.text, 200)));
            let Some(lock) = locks.read(message.endpoint, &request.text) else {
                let is_script = request.text.to_ascii_uppercase().starts_with("EVAL");
                let is_statement = message.endpoint == Endpoint::Postgres;
                is_refused |= (is_script && reply == "0") || (is_statement && matches!(reply, "UPDATE 0" | "DELETE 0"));
                continue;
            };
            match lock.has_succeeded(reply) {
                Some(true) => {
                    sets_expiry |= matches!(lock.operation, Operation::SetExpiry | Operation::ReleaseAfterMinimum)
                }
                Some(false) => is_refused = true,
                None => {}
            }
        }
        failure.extend(lines.drain(lines.len().saturating_sub(MAX_QUOTED_REQUESTS)..));
        *failure += &if sets_expiry {
            format!("\nThe release has only set a new end for the lock. {MINIMUM_HOLD_ADVICE}")
        } else if kept.is_freed_before_expiry && !is_refused {
            format!("\nThe lock came free later, before its lease had ended. {MINIMUM_HOLD_ADVICE}")
        } else {
            self.is_never_freed = true;
            format!("\n{NOT_FREED_TEXT}")
        };
    }
}
