//! Finds foreign releases: commands that released, renewed or set the expiry of a lock while another attempt held it. A
//! command's time is when the link forwarded it, not when the replica sent it.
//!
//! Each store is judged separately, because a command affects only one store. A command from that store's latest holder
//! is never foreign. Neither is a command with a token, because the store rejects a token that does not match, nor
//! one that names another etcd lease than the holder's.

use std::collections::BTreeMap;

use super::facts::{AttemptFacts, LockCommand};
use super::{FactsView, Finding, display_names};
use crate::ids::{AttemptId, Endpoint};
use crate::log_model::Moment;

/// A successful or possibly successful lock acquisition at one store.
struct Acquisition<'a> {
    id: &'a AttemptId,
    attempt: &'a AttemptFacts,
    at: Moment,
    /// Whether the store confirmed the acquisition. False if the store's reply was lost.
    certain: bool,
}

/// Acquisitions by lock and store, in order of time.
type Acquisitions<'a> = BTreeMap<(&'a str, Endpoint), Vec<Acquisition<'a>>>;

pub(super) fn find(view: &FactsView) -> Vec<Finding> {
    let mut suspects = Vec::new();
    for (id, attempt) in view.attempts() {
        let Some(lock) = attempt.lock.as_deref() else { continue };
        let commands = attempt.commands.values().filter(|command| command.took_effect && command.can_be_foreign());
        suspects.extend(commands.map(|command| (id, lock, command)));
    }
    if suspects.is_empty() {
        return Vec::new();
    }
    let acquisitions = acquisitions(view);
    let findings = suspects.into_iter().filter_map(|(id, lock, command)| {
        let store_acquisitions = acquisitions.get(&(lock, command.to?))?;
        foreign_release(id, lock, command, store_acquisitions)
    });
    view.findings_in_period(findings.collect())
}

fn acquisitions<'a>(view: &FactsView<'a>) -> Acquisitions<'a> {
    let mut acquisitions = Acquisitions::new();
    // Skip locks that are bound to a transaction or session, because no other attempt can change them.
    for (id, attempt) in view.facts.attempts.iter().filter(|(_, attempt)| !attempt.is_session_bound) {
        let attempt = &**attempt;
        let Some(lock) = attempt.lock.as_deref() else { continue };
        let grant = attempt.granted.as_ref().filter(|_| !attempt.is_grant_unconfirmed);
        let is_granted_by = |store: Endpoint| grant.is_some_and(|grant| grant.nodes.contains(&store));
        let mut stores_asked = Vec::new();
        for command in attempt.commands.values().filter(|command| command.can_take_lock()) {
            let (Some(store), Some(at)) = (command.to, command.execution_time()) else { continue };
            if command.took_effect || command.is_unanswered {
                let certain = command.took_effect || is_granted_by(store);
                acquisitions.entry((lock, store)).or_default().push(Acquisition { id, attempt, at, certain });
                stores_asked.push(store);
            }
        }
        // If the acquire command is missing from the log, use the time of the grant.
        if let Some(grant) = grant {
            for store in grant.nodes.iter().copied().filter(|store| !stores_asked.contains(store)) {
                let acquisition = Acquisition { id, attempt, at: grant.at, certain: true };
                acquisitions.entry((lock, store)).or_default().push(acquisition);
            }
        }
    }
    for store_acquisitions in acquisitions.values_mut() {
        store_acquisitions.sort_by_key(|acquisition| (acquisition.at.at_us, acquisition.at.seq));
    }
    acquisitions
}

/// Report `command` as foreign if another attempt held the lock when the store executed it.
fn foreign_release(id: &AttemptId, lock: &str, command: &LockCommand, acquisitions: &[Acquisition]) -> Option<Finding> {
    let executed = command.execution_time()?;
    // The holder is the last attempt that acquired the lock before the command ran.
    let earlier_count = acquisitions.partition_point(|acquisition| acquisition.at.may_be_before(&executed));
    let last_possible = acquisitions[..earlier_count].last()?;
    // Later acquisitions may have failed, so the last confirmed one counts as the holder's.
    let holding = acquisitions[..earlier_count].iter().rev().find(|acquisition| acquisition.certain)?;
    let store = command.to?;
    let has_ended = |at_us: u64| {
        holding.attempt.has_expired(at_us)
            || holding.attempt.released_at(store, holding.at.at_us).is_some_and(|released| released.at_us < at_us)
    };
    if holding.id == id || has_ended(executed.at_us) {
        return None;
    }
    if command.etcd_lease_id.is_some()
        && holding.attempt.commands.values().all(|other| other.etcd_lease_id != command.etcd_lease_id)
    {
        return None;
    }
    // Ignore keys that were not part of a grant. Deleting such a key harms no lock holder.
    let grant = holding.attempt.granted.as_ref().filter(|grant| grant.nodes.contains(&store))?;
    let certain = last_possible.certain && holding.at.is_before(&executed) && !has_ended(executed.until_us);
    let (foreign, holder) = display_names(id, holding.id);
    let text = format!("{foreign}'s {} took effect on {holder}'s grant of {lock}", command.purpose);
    let events = [Some(grant.at), command.forwarded.or(command.sent), command.answered];
    let events = events.into_iter().flatten().map(|at| at.seq).collect();
    Some(Finding { events, certain, from_us: executed.at_us, until_us: executed.until_us, text })
}
