//! Finds stale effects. An effect is stale if the sink accepted it after a replica had received a newer grant for the
//! same job.
//!
//! Within one lock, the newer grant is the one with the higher epoch. Without epochs, it is the later one.
//!
//! One job can also be protected by two independent locks of different strategies. A grant of the other lock counts as
//! newer only if the sender's grant had already ended. Otherwise the case is an overlap.
//!
//! A Postgres failover or a reset can lose epochs, so the same epoch may be issued twice. After either, grants are
//! therefore ordered by time.

use super::facts::AttemptFacts;
use super::{AttemptGrant, FactsView, Finding, display_names};
use crate::event::Fault;
use crate::ids::Endpoint;
use crate::log_model::{Grant, SettledEffect};

pub(super) fn find(view: &FactsView) -> Vec<Finding> {
    let effects = view.facts.accepted.iter().filter(|effect| view.is_in_period(&effect.attempt));
    let found = effects.filter_map(|effect| Some(finding(effect, first_superseding_grant(view, effect)?))).collect();
    view.findings_in_period(found)
}

/// Finds the first grant that superseded the sender's grant before the sink accepted the effect.
fn first_superseding_grant<'v>(view: &'v FactsView, effect: &'v SettledEffect) -> Option<&'v AttemptGrant<'v>> {
    let precedes_effect = |newer: &&AttemptGrant| newer.grant.at.may_be_before(&effect.at);
    let failover = Fault::Failover { node: Endpoint::Postgres };
    let has_failed_over =
        view.facts.faults.iter().any(|fault| fault.what == failover && fault.began.is_before(&effect.at));
    let was_reset = view.facts.resets_us.first().is_some_and(|reset_us| *reset_us < effect.at.at_us);
    let epoch = effect.epoch.filter(|_| !has_failed_over && !was_reset);
    if epoch.is_some()
        && let Some(newer) = first_grant_with_higher_epoch(view, effect).filter(precedes_effect)
    {
        return Some(newer);
    }
    let sender = view.facts.attempts.get(&effect.attempt)?;
    let grant = sender.granted.as_ref()?;
    let later = view.grants(&effect.lock, grant.at.at_us).take_while(precedes_effect);
    let mut others = later.filter(|later| *later.id != effect.attempt && grant.at.is_before(&later.grant.at));
    others.find(|later| supersedes(later, sender, grant, effect, epoch))
}

fn first_grant_with_higher_epoch<'v>(view: &'v FactsView, effect: &SettledEffect) -> Option<&'v AttemptGrant<'v>> {
    let lock_epochs = view.epochs.get(effect.lock.as_str())?;
    let index = lock_epochs.partition_point(|(highest, _)| *highest <= effect.epoch);
    lock_epochs.get(index).map(|(_, grant)| grant)
}

/// Whether `later` supersedes the grant under which `effect` was sent. Returns `false` if both grants are for the same
/// lock and have epochs, because [`first_superseding_grant`] handles that case.
fn supersedes(
    later: &AttemptGrant,
    sender: &AttemptFacts,
    grant: &Grant,
    effect: &SettledEffect,
    epoch: Option<u64>,
) -> bool {
    let shares_a_store = grant.nodes.iter().any(|node| later.grant.nodes.contains(node));
    let is_same_lock =
        effect.lock == later.lock && shares_a_store && sender.is_session_bound == later.attempt.is_session_bound;
    match (epoch, later.grant.epoch) {
        (Some(_), Some(_)) if effect.lock == later.lock => false,
        _ => is_same_lock || sender.has_ended(later.grant.at.at_us),
    }
}

fn finding(effect: &SettledEffect, newer: &AttemptGrant) -> Finding {
    let granted = newer.grant.at;
    let certain = granted.is_before(&effect.at);
    let (sender, holder) = display_names(&effect.attempt, newer.id);
    // Mention the epochs only if both belong to the same lock, because epochs of different locks cannot be compared.
    let are_epochs_comparable = effect.lock == newer.lock;
    let with_epoch = |epoch: Option<u64>| {
        epoch.filter(|_| are_epochs_comparable).map_or(String::new(), |epoch| format!(" with fencing token {epoch}"))
    };
    let (with_old_epoch, with_new_epoch) = (with_epoch(effect.epoch), with_epoch(newer.grant.epoch));
    let (receiver, lock) = (effect.sink, newer.lock);
    let text = format!(
        "the {receiver} accepted {sender}'s payment{with_old_epoch} after {holder} \
         had been granted {lock}{with_new_epoch}"
    );
    let events = vec![granted.seq, effect.at.seq];
    Finding { events, certain, from_us: granted.at_us, until_us: effect.at.until_us, text }
}
