//! Model checks for `pg-claim`. A slot reaches a final state only once, and never runs again after its idempotency key
//! was written.
//!
//! Times in milliseconds: lease 2, margin 1, command timeout 1, clock step 1. The check lasts 3 ms: a claim made at the
//! start is seen as overdue at 2 ms and taken over at 3 ms.

use domain::setup::Setup;
use strategies::Strategy;
use strategies::pg_claim::PgClaim;

use crate::invariants::*;
use crate::lab::{Bounds, Invariant, ModelCheck};
use crate::report::check;

fn lab(bounds: Bounds, variant: Option<&'static str>, invariants: Vec<Invariant<PgClaim>>) -> ModelCheck<PgClaim> {
    let strategy = "pg-claim".into();
    let setup = Setup { strategy, lease_ms: 2, margin_ms: 1, store_timeout_ms: 1, ..Setup::default() };
    let strategies = ["A", "B"].map(|host| PgClaim::new(&setup, variant, host));
    ModelCheck { strategies, setup, bounds: Bounds { last_moment: 3, ..bounds }, invariants }
}

pub fn slot_ends_once() -> Invariant<PgClaim> {
    ("a slot ends in one final state", |_, world| world.store.slots.values().all(|row| row.ended.len() < 2))
}

/// Critical sections may overlap after one replica takes over another's claim. But only the replica that wrote the
/// idempotency key sends an effect, and the slot never runs again.
#[test]
fn slot_has_one_effect_even_if_sections_overlap_after_a_pause() {
    let invariants =
        vec![grants_never_overlap(), only_own_lock_changes(), only_holders_enter(), slot_ends_once(), one_effect()];
    check("pg-claim", lab(Bounds::paused(3), None, invariants), &[sections_never_overlap]);
}

#[test]
fn sections_never_overlap_without_pauses() {
    let invariants =
        vec![grants_never_overlap(), only_own_lock_changes(), sections_never_overlap(), slot_ends_once(), one_effect()];
    check("pg-claim, no pauses", lab(Bounds::no_pauses(), None, invariants), &[]);
}

#[test]
fn claims_by_id_grants_a_slot_twice() {
    check("pg-claim/claims-by-id", lab(Bounds::no_pauses(), Some("claims-by-id"), vec![]), &[grants_never_overlap]);
}

#[test]
fn unchecked_complete_ends_a_slot_twice() {
    check("pg-claim/unchecked-complete", lab(Bounds::paused(3), Some("unchecked-complete"), vec![]), &[slot_ends_once]);
}

#[test]
fn effect_before_key_runs_a_slot_twice_after_a_crash() {
    check("pg-claim/effect-before-key", lab(Bounds::no_pauses(), Some("effect-before-key"), vec![]), &[one_effect]);
}
