//! Model checks of the strategies that acquire a lock with a series of commands (a "recipe"). The checks read the lock
//! holder from the simulated store instead of from a reply.
//!
//! A clock step is one second, because etcd counts in seconds. Every grant expires after two steps.

use domain::guard::Guard;
use domain::setup::Setup;
use strategies::etcd_lease::EtcdLease;
use strategies::k8s_lease::K8sLease;
use strategies::pg_advisory::PgAdvisory;
use strategies::pg_skip_locked::PgSkipLocked;
use strategies::redis_queue::RedisQueue;
use strategies::zookeeper::ZooKeeper;

use crate::invariants::*;
use crate::lab::{Bounds, Invariant, ModelCheck};
use crate::report::{Checkable, check};

const STEP_MS: u64 = 1000;

fn setup<S: Checkable>() -> Setup {
    // Make every lock expire after two clock steps. A lock without a lease expires after `3 * lease_ms` of idleness.
    let lease_ms = if S::info().has_lease { 2 * STEP_MS } else { 2 * STEP_MS / 3 };
    Setup { lease_ms, margin_ms: 1, store_timeout_ms: 2 * STEP_MS, ..Setup::default() }
}

/// Returns a model in which replica A tries to lock only once, and replica B waits for the lock.
fn lab<S: Checkable>(
    setup: Setup,
    variant: Option<&'static str>,
    bounds: Bounds,
    invariants: Vec<Invariant<S>>,
) -> ModelCheck<S> {
    let patient = Setup { acquire_timeout_ms: 2 * STEP_MS, ..setup.clone() };
    let strategies = [&setup, &patient].map(|setup| S::new(setup, variant, "host"));
    ModelCheck { strategies, setup, bounds: Bounds { moment_ms: STEP_MS, last_moment: 2, ..bounds }, invariants }
}

/// Checks that critical sections overlap only after a pause, and that the `current-epoch` guard then rejects the stale
/// effect.
fn excludes_unless_paused<S: Checkable>() {
    let (name, setup) = (S::info().name, setup::<S>());
    let renewing = Setup { renew: true, ..setup.clone() };
    check(
        name,
        lab::<S>(renewing, None, Bounds::no_pauses(), vec![only_holders_enter(), sections_never_overlap()]),
        &[],
    );
    let guarded = Setup { guard: vec![Guard::CurrentEpoch], ..setup };
    let invariants = vec![only_holders_enter(), no_stale_effect_under_current_epoch()];
    check(name, lab::<S>(guarded, None, Bounds::paused(2), invariants), &[sections_never_overlap]);
}

#[test]
fn pg_advisory_excludes_unless_paused() {
    excludes_unless_paused::<PgAdvisory>();
}

#[test]
fn pg_skip_locked_excludes_unless_paused() {
    excludes_unless_paused::<PgSkipLocked>();
}

#[test]
fn redis_queue_excludes_unless_paused() {
    excludes_unless_paused::<RedisQueue>();
}

#[test]
fn k8s_lease_excludes_unless_paused() {
    excludes_unless_paused::<K8sLease>();
}

#[test]
fn etcd_lease_excludes_unless_paused() {
    excludes_unless_paused::<EtcdLease>();
}

#[test]
fn zookeeper_excludes_unless_paused() {
    excludes_unless_paused::<ZooKeeper>();
}

fn violates<S: Checkable>(variant: &'static str, invariant: fn() -> Invariant<S>) {
    check(variant, lab::<S>(setup::<S>(), Some(variant), Bounds::no_pauses(), Vec::new()), &[invariant]);
}

#[test]
fn broken_variants_fail_without_a_pause() {
    // The variant `reaps-live` treats a worker as dead after two seconds, so its defect only shows if the lease is
    // longer.
    let long_lease = Setup { lease_ms: 3 * STEP_MS, ..setup::<RedisQueue>() };
    let reaping = lab::<RedisQueue>(long_lease, Some("reaps-live"), Bounds::no_pauses(), Vec::new());
    check("reaps-live", reaping, &[sections_never_overlap]);
    violates::<K8sLease>("host-identity", sections_never_overlap);
    violates::<EtcdLease>("host-lease", sections_never_overlap);
    violates::<EtcdLease>("own-key-unchecked", only_holders_enter);
    violates::<EtcdLease>("unlock-by-name", only_holders_enter);
    violates::<ZooKeeper>("old-node", only_holders_enter);
}
