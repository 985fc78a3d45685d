//! Model checks of `pg-lease`: what the lease guarantees, which failures need a guard, and which invariant each broken
//! variant violates.
//!
//! Times in milliseconds: lease 3, margin 1, command timeout 1, clock step 1. Each check covers 4 clock steps, or 3 if
//! the lock holder may be paused.

use domain::setup::{Handler, Setup};
use strategies::Strategy;
use strategies::pg_lease::PgLease;

use crate::invariants::*;
use crate::lab::{Bounds, Invariant, ModelCheck};
use crate::report::check;

const LEASE: u64 = 3;

fn setup() -> Setup {
    Setup { lease_ms: LEASE, margin_ms: 1, store_timeout_ms: 1, ..Setup::default() }
}

/// Returns a model with pauses, crashes and lost messages.
fn lab(setup: Setup, variant: Option<&'static str>, invariants: Vec<Invariant<PgLease>>) -> ModelCheck<PgLease> {
    let hosts = if variant == Some("host-token") { ["host", "host"] } else { ["A", "B"] };
    let strategies = hosts.map(|host| PgLease::new(&setup, variant, host));
    ModelCheck { strategies, setup, bounds: Bounds::paused(3), invariants }
}

/// Returns a model without pauses. Messages may still be lost, and one replica may crash.
fn no_pauses(setup: Setup, variant: Option<&'static str>, invariants: Vec<Invariant<PgLease>>) -> ModelCheck<PgLease> {
    ModelCheck { bounds: Bounds::no_pauses(), ..lab(setup, variant, invariants) }
}

/// The `max-seen` guard accepts a stale effect that arrives before the newer one, while `current-epoch` rejects all
/// stale effects. Neither prevents duplicates: two successive holders can each send a valid effect for the same slot.
#[test]
fn grants_never_overlap_but_sections_do_after_a_pause() {
    let right = vec![
        grants_never_overlap(),
        only_own_lock_changes(),
        only_holders_enter(),
        no_stale_effect_under_current_epoch(),
        one_effect_under_unique_slot(),
    ];
    check(
        "pg-lease",
        lab(setup(), None, right),
        &[sections_never_overlap, no_stale_effect_under_max_seen, one_effect_under_current_epoch],
    );
}

/// A lock holder that cannot reach the store stops working at its deadline.
#[test]
fn sections_never_overlap_without_pauses() {
    check(
        "pg-lease, no pauses",
        no_pauses(setup(), None, vec![grants_never_overlap(), only_own_lock_changes(), sections_never_overlap()]),
        &[],
    );
}

#[test]
fn sections_never_overlap_with_renewals() {
    let lab = no_pauses(
        Setup { renew: true, ..setup() },
        None,
        vec![grants_never_overlap(), only_own_lock_changes(), sections_never_overlap()],
    );
    check("pg-lease with renewals, no pauses", lab, &[]);
}

#[test]
fn no_owner_check_releases_the_lock_of_another() {
    let setup = Setup { handler: Handler::Stubborn, ..setup() };
    check("pg-lease/no-owner-check", lab(setup, Some("no-owner-check"), vec![]), &[only_own_lock_changes]);
}

#[test]
fn host_token_grants_the_lock_twice() {
    check("pg-lease/host-token", lab(setup(), Some("host-token"), vec![]), &[grants_never_overlap]);
}

#[test]
fn replica_clock_takes_a_lock_that_is_still_held() {
    let mut lab = lab(setup(), Some("replica-clock"), vec![]);
    let [a, b] = lab.strategies;
    lab.strategies = [a, b.with_clock_ahead(LEASE as i64)];
    check("pg-lease/replica-clock", lab, &[grants_never_overlap]);
}

#[test]
fn timeout_as_granted_enters_without_a_grant() {
    check(
        "pg-lease/timeout-as-granted",
        no_pauses(setup(), Some("timeout-as-granted"), vec![]),
        &[only_holders_enter, sections_never_overlap],
    );
}

#[test]
fn leads_on_stays_inside_after_its_lease() {
    check("pg-lease/leads-on", no_pauses(setup(), Some("leads-on"), vec![]), &[sections_never_overlap]);
}
