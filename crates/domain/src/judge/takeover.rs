//! Measures takeovers. A takeover lasts from a fault on a lock holder until another replica gets a lock for the same
//! job. If the holder released its lock first, there was no takeover.

use super::FactsView;
use super::facts::{AttemptFacts, disabled_replica};
use crate::ids::AttemptId;

/// Returns the takeover time in milliseconds for each fault on a lock holder, or `None` where nobody took over.
pub(super) fn measure(view: &FactsView, ms_between: impl Fn(u64, u64) -> u64) -> Vec<Option<u64>> {
    let faults = view.facts.faults.iter().filter(|fault| fault.began.at_us >= view.attempts_since_us);
    let mut faults: Vec<_> = faults.filter_map(|fault| Some((disabled_replica(&fault.what)?, fault.began))).collect();
    faults.sort_by_key(|(_, began)| (began.at_us, began.seq));
    let takeovers_ms = faults.into_iter().filter_map(|(replica, began)| {
        let at_us = began.at_us;
        let holders =
            view.attempts().filter(|(id, attempt)| id.replica == replica && held_lock_at(view, at_us, id, attempt));
        let (_, holder) = holders.max_by_key(|(_, attempt)| attempt.entered.map(|entered| entered.at_us))?;
        let mut grants = view.grants(holder.lock.as_deref()?, at_us + 1);
        let next_grant = grants.find(|next| next.id.replica != replica);
        let granted_us = next_grant.map(|next| next.grant.at.at_us);
        // Nobody needs to take over from a former holder.
        let mut grants_since_own = view.grants(holder.lock.as_deref()?, holder.granted.as_ref()?.at.at_us + 1);
        if granted_us.is_none() && grants_since_own.any(|other| other.id.replica != replica) {
            return None;
        }

        let was_released = holder
            .released()
            .is_some_and(|released| granted_us.is_some_and(|next_grant_us| released.at_us < next_grant_us));
        let ended_us = granted_us.unwrap_or(at_us);
        let taken_over_us = granted_us.filter(|_| !was_released);
        (ended_us >= view.findings_since_us)
            .then_some(taken_over_us.map(|taken_over_us| ms_between(at_us, taken_over_us)))
    });
    takeovers_ms.collect()
}

/// Whether the attempt held its lock at `at_us`. Returns `false` if the replica had been restarted by then.
fn held_lock_at(view: &FactsView, at_us: u64, id: &AttemptId, attempt: &AttemptFacts) -> bool {
    let has_happened = |at: u64| at <= at_us;
    let next_process = view.facts.processes.get(&id.replica, id.incarnation + 1);
    let is_replaced = next_process.is_some_and(|next| next.started.is_some_and(|started| has_happened(started.at_us)));
    !is_replaced
        && attempt.granted.as_ref().is_some_and(|grant| has_happened(grant.at.at_us))
        && !attempt.left.is_some_and(|left| has_happened(left.at_us))
        && !attempt.finished.is_some_and(|(_, finished)| has_happened(finished.at_us))
}
