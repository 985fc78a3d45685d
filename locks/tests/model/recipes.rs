//! The strategies that follow a recipe. No single reply grants their locks, so the checks ask the store's model who
//! holds the lock.
//!
//! A clock step is one second, because etcd counts in seconds. Every grant is over after two steps.

use locks::guard::Guard;
use locks::ids::At;
use locks::setup::Setup;
use locks::strategy::etcd_lease::{EtcdAction, EtcdLease};
use locks::strategy::k8s_lease::{K8sLease, LeaseAction};
use locks::strategy::pg_advisory::{AdvisoryAction, PgAdvisory};
use locks::strategy::pg_skip_locked::{JobAction, PgSkipLocked};
use locks::strategy::recipe::{Action, RecipeCommand};
use locks::strategy::redis_queue::{QueueAction, RedisQueue};
use locks::strategy::zookeeper::{NodeAction, ZooKeeper};
use locks::strategy::{Reply, Session};

use crate::command::{LockChange, ModelCommand};
use crate::invariants::*;
use crate::lab::{Bounds, Invariant, Lab};
use crate::story::{Checkable, check};
use crate::world::LOCK;

pub trait ModelAction: Action {
    const LOCK_SESSION: Option<Session> = None;

    /// The holder's name or token. A token of the model ends with its replica's name.
    fn holder(store: &Self::Store, now: At) -> Option<&str>;

    fn close_connection(_store: &mut Self::Store, _replica: &str) {}
}

impl<A: ModelAction> ModelCommand for RecipeCommand<A> {
    const LOCK_SESSION: Option<Session> = A::LOCK_SESSION;

    fn epoch(store: &Self::Store) -> Option<u64> {
        store.epochs.published.get(LOCK).copied()
    }

    fn lock_change(&self, _: &Reply) -> LockChange {
        LockChange::None
    }

    fn holds(store: &Self::Store, replica: &str, now: At) -> Option<bool> {
        Some(A::holder(&store.lock, now).is_some_and(|holder| holder.ends_with(replica)))
    }

    fn close_connection(store: &mut Self::Store, host: &str) {
        A::close_connection(&mut store.lock, host);
    }
}

impl ModelAction for AdvisoryAction {
    const LOCK_SESSION: Option<Session> = Some(Session("lock"));

    fn holder(store: &Self::Store, now: At) -> Option<&str> {
        store.holder(now)
    }

    fn close_connection(store: &mut Self::Store, replica: &str) {
        store.held.take_if(|(holder, _)| holder == replica);
    }
}

impl ModelAction for JobAction {
    const LOCK_SESSION: Option<Session> = Some(Session("lock"));

    fn holder(store: &Self::Store, now: At) -> Option<&str> {
        store.holder(now)
    }

    fn close_connection(store: &mut Self::Store, replica: &str) {
        store.open.remove(replica);
    }
}

impl ModelAction for QueueAction {
    fn holder(store: &Self::Store, now: At) -> Option<&str> {
        store.holder(now)
    }
}

impl ModelAction for LeaseAction {
    fn holder(store: &Self::Store, _: At) -> Option<&str> {
        Some(&store.holder)
    }
}

impl ModelAction for EtcdAction {
    fn holder(store: &Self::Store, now: At) -> Option<&str> {
        store.holder(now)
    }
}

impl ModelAction for NodeAction {
    fn holder(store: &Self::Store, now: At) -> Option<&str> {
        store.holder(now)
    }
}

const STEP_MS: u64 = 1000;

fn setup<S: Checkable>() -> Setup {
    // A lock without a lease ends after three leases.
    let lease_ms = if S::info().has_lease { 2 * STEP_MS } else { 2 * STEP_MS / 3 };
    Setup { lease_ms, margin_ms: 1, store_timeout_ms: 2 * STEP_MS, ..Setup::default() }
}

/// A tries once, and B waits for the lock.
fn lab<S: Checkable>(
    setup: Setup,
    mutant: Option<&'static str>,
    bounds: Bounds,
    invariants: Vec<Invariant<S>>,
) -> Lab<S> {
    let patient = Setup { acquire_timeout_ms: 2 * STEP_MS, ..setup.clone() };
    let strategies = [&setup, &patient].map(|setup| S::new(setup, mutant, "host"));
    Lab { strategies, setup, bounds: Bounds { moment_ms: STEP_MS, last_moment: 2, ..bounds }, invariants }
}

/// Only a pause lets two replicas in, and `current-epoch` then rejects the stale effect.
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

fn violates<S: Checkable>(mutant: &'static str, invariant: fn() -> Invariant<S>) {
    check(mutant, lab::<S>(setup::<S>(), Some(mutant), Bounds::no_pauses(), Vec::new()), &[invariant]);
}

#[test]
fn broken_variants_fail_without_a_pause() {
    violates::<RedisQueue>("reaps-live", sections_never_overlap);
    violates::<K8sLease>("host-identity", sections_never_overlap);
    violates::<EtcdLease>("host-lease", sections_never_overlap);
    violates::<EtcdLease>("own-key-unchecked", only_holders_enter);
    violates::<EtcdLease>("unlock-by-name", only_holders_enter);
    violates::<ZooKeeper>("old-node", only_holders_enter);
}
