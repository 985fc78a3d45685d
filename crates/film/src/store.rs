//! Updates the store's card from what the lab has read in the store.
//!
//! A reading is an event in which the observer reports the content of a store.

use std::collections::BTreeMap;

use domain::event::{Event, Kind, Source};
use domain::ids::{AttemptId, Endpoint};
use domain::machine::LockState;
use serde::Deserialize;

use crate::clock::StageClock;
use crate::{ClaimSnapshot, ClaimState, Frame, LockHolder, NodeSnapshot, StoreSnapshot, short_text};

/// A key that disappears this close to the end of its lease has expired, and was not deleted.
const EXPIRY_MARGIN_MS: i64 = 100;
/// How long a skip of time may take to reach the stores.
const SKIP_LAG_US: u64 = 10_000_000;

/// What a reading has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StoreChange {
    LockExpired,
    /// One node's key has expired. The lock as a whole expires with the majority.
    KeyExpired,
    /// The holder is the same, and its lease ends at another time.
    Renewed,
    Other,
}

#[derive(Debug, Default)]
pub(crate) struct StoreReader {
    replica_by_token: BTreeMap<String, String>,
    /// The nodes of each replica's grant, and the time until which the replica trusts it.
    grants: BTreeMap<String, (Vec<Endpoint>, i64)>,
    /// The lock that the card shows. Some strategies have one for each tick.
    shown_lock: String,
}

impl StoreReader {
    pub fn note_tokens(&mut self, event: &Event) {
        let tokens = match &event.kind {
            Kind::Sent { command, .. } => command.params.iter().filter_map(domain::log_model::token_in).collect(),
            Kind::StoreSays { token: Some(token), .. } => vec![token.0.as_str()],
            _ => return,
        };
        if let Some(replica) = event.replica() {
            self.replica_by_token.extend(tokens.into_iter().map(|token| (token.to_owned(), replica.to_owned())));
        }
    }

    /// Marks the nodes that a new grant shares with a grant that its replica still trusts.
    pub fn note_grant(&mut self, frame: &mut Frame, replica: &str, nodes: &[Endpoint], until_ms: i64) {
        self.grants.retain(|name, (_, until_ms)| {
            name != replica && *until_ms > frame.time_ms && frame.replica(name).is_some_and(|other| other.is_running)
        });
        for (number, node) in (1..).zip(&mut frame.store.nodes) {
            let has_voted = |nodes: &[Endpoint]| nodes.contains(&Endpoint::Redis(number));
            node.has_voted_twice = has_voted(nodes) && self.grants.values().any(|(nodes, _)| has_voted(nodes));
        }
        self.grants.insert(replica.to_owned(), (nodes.to_vec(), until_ms));
    }

    /// Applies a reading. Returns `None` if nothing visible has changed.
    pub fn apply(&mut self, frame: &mut Frame, event: &Event, clock: &StageClock) -> Option<StoreChange> {
        let read_ms = clock.ms(event.at_us);
        // The time left is rounded down, so one millisecond is added.
        let margin_ms = event.until_us.map_or(0, |until_us| until_us.saturating_sub(event.at_us).div_ceil(1000) + 1);
        match (&event.kind, &event.source) {
            (Kind::StoreSays { lock, state, token, owner, epoch, ttl_ms }, _) => {
                if *lock != self.shown_lock && *state != LockState::Held && frame.store.holder().is_some() {
                    return None;
                }
                // The lab cannot name the session of a replica that has died or finished. It is still the same holder.
                let is_holder_unknown = *state == LockState::Held && owner.is_none() && token.is_none();
                if is_holder_unknown && *lock == self.shown_lock && frame.store.holder().is_some() {
                    return None;
                }
                self.shown_lock.clone_from(lock);
                frame.store.fencing_token = epoch.or(frame.store.fencing_token);
                let new_holder = owner.as_ref().map(|owner| LockHolder {
                    replica: owner.replica.clone(),
                    token: token.as_ref().map(|token| short_text::token(&token.to_string())).unwrap_or_default(),
                    since_ms: read_ms,
                    until_ms: ttl_ms.map(|ms| read_ms.saturating_add(ms)),
                    margin_ms,
                });
                // A skip of time deletes the keys whose lease it ends, so they are read as free.
                let until_us = event.until_us.unwrap_or(event.at_us);
                let has_expired_in_skip = clock.skips_within(until_us.saturating_sub(SKIP_LAG_US)..=until_us)
                    && frame.store.holder().is_some_and(|holder| holder.left_ms(clock.ms(until_us)) == Some(0));
                let state = if has_expired_in_skip && *state == LockState::Free { LockState::Expired } else { *state };
                apply_lock_reading(&mut frame.store, state, new_holder, read_ms)
            }
            (Kind::Key { value, pttl_ms, .. }, Source::Store(Endpoint::Redis(number))) => {
                let new_holder = value.as_ref().and_then(|token| {
                    Some(LockHolder {
                        replica: self.replica_by_token.get(token)?.clone(),
                        token: short_text::token(token),
                        since_ms: read_ms,
                        until_ms: (*pttl_ms >= 0).then(|| read_ms.saturating_add(*pttl_ms)),
                        margin_ms,
                    })
                });
                apply_key_reading(frame.store.nodes.get_mut(usize::from(*number).checked_sub(1)?)?, new_holder, read_ms)
            }
            (Kind::Row { key, row: Some(row), .. }, _) => {
                let state = claim_state(&event.kind)?;
                let owner = row.get("owner").and_then(|owner| owner.as_str()?.parse::<AttemptId>().ok());
                let version = row.get("version").and_then(|version| version.as_u64()).unwrap_or_default();
                apply_claim_reading(frame, key, state, owner, version)
            }
            _ => None,
        }
    }
}

/// The column `state`, if the event reports a row of `slot_claims`.
pub(crate) fn claim_state(kind: &Kind) -> Option<ClaimState> {
    match kind {
        Kind::Row { table, row: Some(row), .. } if table == "slot_claims" => {
            ClaimState::deserialize(row.get("state")?).ok()
        }
        _ => None,
    }
}

/// Applies a reading of the row `key` in `slot_claims`. The key ends with the planned time of its tick.
fn apply_claim_reading(
    frame: &mut Frame,
    key: &str,
    state: ClaimState,
    owner: Option<AttemptId>,
    version: u64,
) -> Option<StoreChange> {
    let tick = frame.ticks.iter().position(|tick| key.ends_with(&format!("@{tick}")))?;
    let claim_index = frame.store.claims.iter().position(|claim| claim.tick == tick);
    let previous_claim = claim_index.map(|index| frame.store.claims[index].clone());
    let mut path = previous_claim.as_ref().map(|claim| claim.path.clone()).unwrap_or_default();
    path.push(state);
    path.dedup();
    let claim = ClaimSnapshot { tick, path, owner: owner.map(|owner| owner.replica), version };
    // A skip of time touches every row, which must not bring an old tick's row back on the stage.
    if previous_claim.as_ref() == Some(&claim) {
        return None;
    }
    frame.store.claims.retain(|other| other.tick != tick);
    frame.store.claims.push(claim);
    Some(StoreChange::Other)
}

fn apply_lock_reading(
    store: &mut StoreSnapshot,
    state: LockState,
    new_holder: Option<LockHolder>,
    read_ms: i64,
) -> Option<StoreChange> {
    match (state, store.holder().cloned()) {
        (LockState::Held, Some(holder)) if is_same_holder(new_holder.as_ref(), Some(&holder)) => {
            update_same_holder(store.last_holder.as_mut()?, new_holder?)
        }
        (LockState::Held, None) if new_holder.is_none() && store.state() == LockState::Held => None,
        (LockState::Held, holder) => {
            // A lease that is taken over at once may never be read as expired.
            let has_run_out = holder.as_ref().is_some_and(|holder| holder.left_ms(read_ms) == Some(0));
            if has_run_out {
                mark_expired(store, read_ms);
            }
            store.overwritten = holder.filter(|_| !has_run_out);
            store.last_holder = new_holder;
            store.deleted = None;
            store.path.push(LockState::Held);
            store.path.dedup();
            Some(StoreChange::Other)
        }
        (state, _) if state == store.state() => None,
        (LockState::Expired, _) => {
            mark_expired(store, read_ms);
            Some(StoreChange::LockExpired)
        }
        (LockState::Free, holder) => {
            store.deleted = holder;
            store.last_holder = None;
            store.overwritten = None;
            store.path.push(LockState::Free);
            Some(StoreChange::Other)
        }
    }
}

/// Takes a new reading of the same holder. If its lease has grown, the lease counts as beginning at this reading.
fn update_same_holder(holder: &mut LockHolder, reading: LockHolder) -> Option<StoreChange> {
    let has_grown = reading.until_ms > holder.until_ms.map(|ms| ms.saturating_add(EXPIRY_MARGIN_MS));
    *holder = LockHolder { since_ms: if has_grown { reading.since_ms } else { holder.since_ms }, ..reading };
    has_grown.then_some(StoreChange::Renewed)
}

fn mark_expired(store: &mut StoreSnapshot, read_ms: i64) {
    let end_ms = |holder: &LockHolder| holder.end_ms().map_or(read_ms, |end_ms| end_ms.min(read_ms));
    store.expired = store.last_holder.as_ref().map(|holder| (holder.replica.clone(), end_ms(holder)));
    store.path.push(LockState::Expired);
}

fn apply_key_reading(node: &mut NodeSnapshot, new_holder: Option<LockHolder>, read_ms: i64) -> Option<StoreChange> {
    if is_same_holder(new_holder.as_ref(), node.holder.as_ref()) {
        return update_same_holder(node.holder.as_mut()?, new_holder?);
    }
    let left_ms = node.holder.as_ref().and_then(|before| before.left_ms(read_ms));
    let has_expired = new_holder.is_none() && left_ms.is_some_and(|ms| ms < EXPIRY_MARGIN_MS);
    node.has_voted_twice &= new_holder.is_some();
    node.holder = new_holder;
    Some(if has_expired { StoreChange::KeyExpired } else { StoreChange::Other })
}

fn is_same_holder(one: Option<&LockHolder>, other: Option<&LockHolder>) -> bool {
    let identity = |holder: &LockHolder| (holder.replica.clone(), holder.token.clone());
    one.map(identity) == other.map(identity)
}
