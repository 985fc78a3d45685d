//! Model checks of `pg-row-lock`, a lock that is bound to a connection. Postgres closes the connection if its
//! transaction is idle for too long, even if the holder is still working.
//!
//! Times in milliseconds: lease 1 (so the idle timeout is 3), safety margin 1, command timeout 1, clock step 1. Each
//! check covers 3 clock steps.

use domain::setup::{Handler, Setup};
use strategies::Strategy;
use strategies::pg_row_lock::PgRowLock;

use crate::invariants::*;
use crate::lab::{Bounds, Invariant, ModelCheck};
use crate::report::check;

fn lab(bounds: Bounds, variant: Option<&'static str>, invariants: Vec<Invariant<PgRowLock>>) -> ModelCheck<PgRowLock> {
    lab_of(Handler::Cooperative, bounds, variant, invariants)
}

fn lab_of(
    handler: Handler,
    bounds: Bounds,
    variant: Option<&'static str>,
    invariants: Vec<Invariant<PgRowLock>>,
) -> ModelCheck<PgRowLock> {
    let strategy = "pg-row-lock".into();
    let setup = Setup { strategy, lease_ms: 1, margin_ms: 1, store_timeout_ms: 1, handler, ..Setup::default() };
    let strategies = ["A", "B"].map(|host| PgRowLock::new(&setup, variant, host));
    ModelCheck { strategies, setup, bounds: Bounds { last_moment: 3, ..bounds }, invariants }
}

/// Postgres closes a paused holder's connection after the idle-transaction timeout, which releases the lock.
#[test]
fn grants_never_overlap_but_sections_do_after_a_pause() {
    let invariants =
        vec![grants_never_overlap(), only_own_lock_changes(), only_holders_enter(), one_effect_under_unique_slot()];
    check("pg-row-lock", lab(Bounds::paused(3), None, invariants), &[sections_never_overlap, no_stale_effect]);
}

/// The holder stops working one safety margin before the idle-transaction timeout.
#[test]
fn sections_never_overlap_without_pauses() {
    let invariants =
        vec![grants_never_overlap(), only_own_lock_changes(), only_holders_enter(), sections_never_overlap()];
    check("pg-row-lock, no pauses", lab(Bounds::no_pauses(), None, invariants), &[]);
}

#[test]
fn stubborn_handler_overlaps_after_the_idle_limit() {
    let lab = lab_of(Handler::Stubborn, Bounds::no_pauses(), None, vec![grants_never_overlap()]);
    check("pg-row-lock with a stubborn handler, no pauses", lab, &[sections_never_overlap]);
}

#[test]
fn no_row_locks_nothing() {
    check(
        "pg-row-lock/no-row",
        lab(Bounds::no_pauses(), Some("no-row"), vec![]),
        &[only_holders_enter, sections_never_overlap],
    );
}
