//! `redlock`: two quorums share at least one node, and the lock depends on that node's memory and clock.
//!
//! Replica A reaches nodes 1, 2 and 3, and replica B reaches nodes 3, 4 and 5, so they share only node 3. That node has
//! at most one fault. Faults of the other nodes cannot give the lock to both replicas.
//!
//! A clock step is 2 ms. Times in clock steps: lease 3, clock drift margin 1, node timeout 1. Each check covers 4 clock
//! steps. It covers only 3 if the lock holder may be paused, and only 1 if the replicas share two nodes.

use domain::guard::Guard;
use domain::setup::{Handler, Setup, restart_delay_ms};
use strategies::Strategy;
use strategies::redlock::Redlock;

use crate::invariants::*;
use crate::lab::{Bounds, Invariant, ModelCheck, NodeFault};
use crate::report::check;

const LEASE: u64 = 6;
/// The clock drift that `redlock` tolerates, in milliseconds.
const MARGIN: u64 = 2;

fn setup() -> Setup {
    let strategy = "redlock".into();
    Setup { strategy, lease_ms: LEASE, margin_ms: 0, node_timeout_ms: 2, store_timeout_ms: 2, ..Setup::default() }
}

fn bare_quorum(bounds: Bounds) -> Bounds {
    Bounds { moment_ms: 2, reachable_nodes: [&[1, 2, 3], &[3, 4, 5]], ..bounds }
}

fn faulty(fault: NodeFault) -> Bounds {
    bare_quorum(Bounds::faulty(fault))
}

fn lab(bounds: Bounds, variant: Option<&'static str>, invariants: Vec<Invariant<Redlock>>) -> ModelCheck<Redlock> {
    lab_of(setup(), bounds, variant, invariants)
}

fn lab_of(
    setup: Setup,
    bounds: Bounds,
    variant: Option<&'static str>,
    invariants: Vec<Invariant<Redlock>>,
) -> ModelCheck<Redlock> {
    let strategies = ["A", "B"].map(|host| Redlock::new(&setup, variant, host));
    ModelCheck { strategies, setup, bounds, invariants }
}

/// A model in which the one node that both replicas reach loses its data and is back online at once. Replicas never
/// pause.
pub fn memory_loss() -> ModelCheck<Redlock> {
    lab(faulty(NodeFault::LosesKeys { node: 3, away_ms: 0 }), None, vec![only_own_lock_changes()])
}

#[test]
#[ignore = "scripts/test --all"]
fn grants_never_overlap_but_sections_do_after_a_pause() {
    let invariants =
        vec![grants_never_overlap(), only_own_lock_changes(), only_holders_enter(), one_effect_under_unique_slot()];
    check("redlock", lab(bare_quorum(Bounds::paused(3)), None, invariants), &[sections_never_overlap, no_stale_effect]);
}

/// This check needs no pauses, because a network delay alone can make an effect stale.
#[test]
#[ignore = "scripts/test --all"]
fn current_epoch_rejects_all_stale_effects() {
    let setup = Setup { guard: vec![Guard::CurrentEpoch], ..setup() };
    let bounds = bare_quorum(Bounds { deaths: 0, ..Bounds::no_pauses() });
    let lab = lab_of(
        setup,
        bounds,
        None,
        vec![grants_never_overlap(), no_stale_effect_under_current_epoch(), one_effect_under_unique_slot()],
    );
    check("redlock with epochs", lab, &[no_stale_effect_under_max_seen]);
}

#[test]
#[ignore = "scripts/test --all"]
fn sections_never_overlap_without_pauses() {
    let invariants =
        vec![grants_never_overlap(), only_own_lock_changes(), only_holders_enter(), sections_never_overlap()];
    check("redlock, no pauses", lab(bare_quorum(Bounds::no_pauses()), None, invariants), &[]);
}

#[test]
#[ignore = "scripts/test --all"]
fn node_that_loses_its_memory_votes_twice() {
    check("redlock, a node loses its memory", memory_loss(), &[grants_never_overlap, sections_never_overlap]);
}

/// Replica B needs all three Redis nodes that it can reach. One of them loses its data, but another still has replica
/// A's key, so B cannot get the lock.
#[test]
#[ignore = "scripts/test --all"]
fn memory_loss_is_harmless_if_four_nodes_granted_the_lock() {
    let faulty = Bounds::faulty(NodeFault::LosesKeys { node: 3, away_ms: 0 });
    let bounds = Bounds { moment_ms: 2, last_moment: 1, reachable_nodes: [&[1, 2, 3, 4], &[3, 4, 5]], ..faulty };
    check(
        "redlock, four nodes of which one loses its memory",
        lab(bounds, None, vec![wide_grants_never_overlap()]),
        &[grants_never_overlap],
    );
}

#[test]
#[ignore = "scripts/test --all"]
fn node_that_restarts_after_all_leases_votes_once() {
    let setup = Setup { strategy: "redlock/delayed-restart".into(), ..setup() };
    let bounds = faulty(NodeFault::LosesKeys { node: 3, away_ms: restart_delay_ms(&setup) });
    let lab = lab_of(
        setup,
        bounds,
        Some("delayed-restart"),
        vec![grants_never_overlap(), only_own_lock_changes(), only_holders_enter(), sections_never_overlap()],
    );
    check("redlock/delayed-restart, a node loses its memory", lab, &[]);
}

/// The safety margin covers clock drift, but not large clock jumps.
#[test]
#[ignore = "scripts/test --all"]
fn clock_jump_of_one_node_is_covered_up_to_the_margin() {
    let jump = |by_ms| faulty(NodeFault::Jumps { node: 3, by_ms });
    check("redlock, a jump within the margin", lab(jump(MARGIN), None, vec![sections_never_overlap()]), &[]);
    check("redlock, a jump beyond the margin", lab(jump(2 * MARGIN), None, vec![]), &[sections_never_overlap]);
    let lab = lab(jump(2 * MARGIN), Some("delayed-restart"), vec![]);
    check("redlock/delayed-restart, a jump beyond the margin", lab, &[sections_never_overlap]);
}

#[test]
#[ignore = "scripts/test --all"]
fn elapsed_unchecked_enters_on_an_expired_grant() {
    let lab = lab(bare_quorum(Bounds::paused(3)), Some("elapsed-unchecked"), vec![]);
    check("redlock/elapsed-unchecked", lab, &[only_holders_enter]);
}

#[test]
#[ignore = "scripts/test --all"]
fn plain_del_releases_the_lock_of_another() {
    let setup = Setup { handler: Handler::Stubborn, ..setup() };
    check(
        "redlock/plain-del",
        lab_of(setup, bare_quorum(Bounds::paused(3)), Some("plain-del"), vec![]),
        &[only_own_lock_changes],
    );
}
