//! `redis-set-nx`: what the lock guarantees while its node keeps its data and has a steady clock, and what breaks
//! otherwise.
//!
//! Times in milliseconds: lease 3, margin 1, command timeout 1, clock step 1. Each check covers 4 clock steps, with at
//! most one fault of the Redis node.

use domain::guard::Guard;
use domain::setup::{Handler, Setup};
use strategies::Strategy;
use strategies::redis_set_nx::RedisSetNx;

use crate::invariants::*;
use crate::lab::{Bounds, Invariant, ModelCheck, NodeFault};
use crate::report::check;

const LEASE: u64 = 3;
const MARGIN: u64 = 1;

fn setup() -> Setup {
    let strategy = "redis-set-nx".into();
    Setup { strategy, lease_ms: LEASE, margin_ms: MARGIN, store_timeout_ms: 1, ..Setup::default() }
}

fn lab(
    bounds: Bounds,
    variant: Option<&'static str>,
    invariants: Vec<Invariant<RedisSetNx>>,
) -> ModelCheck<RedisSetNx> {
    lab_of(setup(), bounds, variant, invariants)
}

fn lab_of(
    setup: Setup,
    bounds: Bounds,
    variant: Option<&'static str>,
    invariants: Vec<Invariant<RedisSetNx>>,
) -> ModelCheck<RedisSetNx> {
    let hosts = if variant == Some("host-token") { ["host", "host"] } else { ["A", "B"] };
    let strategies = hosts.map(|host| RedisSetNx::new(&setup, variant, host));
    ModelCheck { strategies, setup, bounds, invariants }
}

/// A model in which the lock holder may pause until after its lease expires.
pub fn paused() -> ModelCheck<RedisSetNx> {
    lab(
        Bounds::paused(4),
        None,
        vec![grants_never_overlap(), only_own_lock_changes(), only_holders_enter(), one_effect_under_unique_slot()],
    )
}

/// A model in which the Redis node loses its data and is back online at once. Replicas never pause.
pub fn memory_loss() -> ModelCheck<RedisSetNx> {
    lab(Bounds::faulty(NodeFault::LosesKeys { node: 1, away_ms: 0 }), None, vec![only_own_lock_changes()])
}

/// Returns model bounds that let the Redis node fail over to its standby. Replicas never pause.
fn failover() -> Bounds {
    Bounds::faulty(NodeFault::FailsOver { node: 1 })
}

#[test]
fn grants_never_overlap_but_sections_do_after_a_pause() {
    check("redis-set-nx", paused(), &[sections_never_overlap, no_stale_effect]);
}

/// This check does not pause any replica, because a network delay alone can make an effect stale.
#[test]
fn current_epoch_rejects_all_stale_effects() {
    let setup = Setup { guard: vec![Guard::CurrentEpoch], ..setup() };
    let bounds = Bounds { deaths: 0, ..Bounds::no_pauses() };
    let lab = lab_of(
        setup,
        bounds,
        None,
        vec![grants_never_overlap(), no_stale_effect_under_current_epoch(), one_effect_under_unique_slot()],
    );
    check("redis-set-nx with epochs", lab, &[no_stale_effect_under_max_seen, one_effect_under_current_epoch]);
}

#[test]
fn sections_never_overlap_without_pauses() {
    let invariants =
        vec![grants_never_overlap(), only_own_lock_changes(), only_holders_enter(), sections_never_overlap()];
    check("redis-set-nx, no pauses", lab(Bounds::no_pauses(), None, invariants), &[]);
}

#[test]
fn sections_never_overlap_with_renewals() {
    let setup = Setup { renew: true, ..setup() };
    let lab = lab_of(
        setup,
        Bounds::no_pauses(),
        None,
        vec![grants_never_overlap(), only_own_lock_changes(), sections_never_overlap()],
    );
    check("redis-set-nx with renewals, no pauses", lab, &[]);
}

#[test]
fn memory_loss_of_the_node_loses_the_lock() {
    check("redis-set-nx, its node loses its memory", memory_loss(), &[grants_never_overlap, sections_never_overlap]);
}

#[test]
fn failover_loses_a_lock_that_was_not_replicated() {
    check("redis-set-nx, a failover", lab(failover(), None, vec![]), &[grants_never_overlap, sections_never_overlap]);
}

/// `WAIT 1` ensures that a grant reaches the standby and survives a failover. Renewals do not use `WAIT`.
#[test]
fn wait_1_covers_a_failover_without_renewals() {
    let wait = |setup, invariants| lab_of(setup, failover(), Some("wait-1"), invariants);
    check("redis-set-nx/wait-1, a failover", wait(setup(), vec![only_holders_enter(), sections_never_overlap()]), &[]);
    let renewed = Setup { renew: true, ..setup() };
    check("redis-set-nx/wait-1 with renewals, a failover", wait(renewed, vec![]), &[sections_never_overlap]);
}

#[test]
fn clock_jump_is_covered_up_to_the_margin() {
    let jump = |by_ms| Bounds::faulty(NodeFault::Jumps { node: 1, by_ms });
    check("redis-set-nx, a jump within the margin", lab(jump(MARGIN), None, vec![sections_never_overlap()]), &[]);
    check("redis-set-nx, a jump beyond the margin", lab(jump(MARGIN + 1), None, vec![]), &[sections_never_overlap]);
}

#[test]
fn plain_del_releases_the_lock_of_another() {
    let setup = Setup { handler: Handler::Stubborn, ..setup() };
    check(
        "redis-set-nx/plain-del",
        lab_of(setup, Bounds::paused(4), Some("plain-del"), vec![]),
        &[only_own_lock_changes],
    );
}

#[test]
fn host_token_grants_the_lock_twice() {
    check("redis-set-nx/host-token", lab(Bounds::paused(4), Some("host-token"), vec![]), &[grants_never_overlap]);
}

#[test]
fn late_count_enters_on_an_expired_grant() {
    check("redis-set-nx/late-count", lab(Bounds::paused(4), Some("late-count"), vec![]), &[only_holders_enter]);
}

#[test]
fn leads_on_stays_inside_after_its_lease() {
    check("redis-set-nx/leads-on", lab(Bounds::no_pauses(), Some("leads-on"), vec![]), &[sections_never_overlap]);
}
