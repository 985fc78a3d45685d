//! Checks how long each strategy and variant takes to hand a dead replica's lock to a waiting replica. Each limit is
//! tight: a shorter limit has a counterexample. Pauses and late messages are excluded, because they could prolong any
//! wait.

use domain::setup::Setup;
use domain::strategy::LockAt;
use domain::strategy::pg_row_lock::IDLE_LIMIT_LEASES;
use strategies::model::world::World;
use strategies::pg_claim::PgClaim;
use strategies::pg_lease::PgLease;
use strategies::pg_row_lock::PgRowLock;
use strategies::redis_set_nx::RedisSetNx;
use strategies::redlock::Redlock;

use crate::lab::{Bounds, Invariant, ModelCheck};
use crate::report::{Checkable, check};

/// How long a replica waits for a busy lock. This is longer than any model check here, so no replica gives up.
const ACQUIRE_TIMEOUT_MS: u64 = 1000;

/// Invariant: the waiting replica gets a dead replica's lock within `takeover_ms`. A strategy with one lock per slot
/// may instead mark the slot as `doubtful`, but the waiting replica must learn this within the same time.
fn waiter_is_granted_in_time<S: Checkable>() -> Invariant<S> {
    fn holds<S: Checkable>(lab: &ModelCheck<S>, world: &World<S>) -> bool {
        let Some((waiter, since)) = world.observed.pending_takeover else { return true };
        match world.replicas[waiter].outcome {
            Some(_) => S::info().lock_at == LockAt::SlotRow,
            None => world.now <= since.plus(lab.bounds.takeover_ms),
        }
    }
    ("a replica that waits for a dead one gets the lock in time", holds)
}

fn setup(strategy: &str, lease_ms: u64) -> Setup {
    Setup {
        strategy: strategy.into(),
        lease_ms,
        margin_ms: 1,
        store_timeout_ms: 1,
        acquire_timeout_ms: ACQUIRE_TIMEOUT_MS,
        ..Setup::default()
    }
}

fn lab<S: Checkable>(setup: &Setup, bounds: Bounds) -> ModelCheck<S> {
    let variant =
        setup.strategy.variant.as_deref().and_then(|name| S::info().variant(name)).map(|variant| variant.name);
    let strategies = ["A", "B"].map(|host| S::new(setup, variant, host));
    ModelCheck { strategies, setup: setup.clone(), bounds, invariants: Vec::new() }
}

/// Checks that `bounds.takeover_ms` is the worst-case takeover time: this limit holds, and a shorter one does not.
fn takeover_takes<S: Checkable>(setup: &Setup, bounds: &Bounds) {
    let less = Bounds { takeover_ms: bounds.takeover_ms - bounds.moment_ms, ..bounds.clone() };
    let of = setup.strategy.to_string();
    check(
        &format!("{of}, a takeover"),
        ModelCheck { invariants: vec![waiter_is_granted_in_time()], ..lab::<S>(setup, bounds.clone()) },
        &[],
    );
    check(&format!("{of}, with a shorter limit"), lab::<S>(setup, less), &[waiter_is_granted_in_time]);
}

/// Checks that there is a run in which the waiting replica does not get the lock before the simulated time ends.
fn takeover_never_happens<S: Checkable>(setup: &Setup, bounds: &Bounds) {
    let bounds = Bounds { takeover_ms: bounds.last_moment * bounds.moment_ms - 1, ..bounds.clone() };
    check(&setup.strategy.to_string(), lab::<S>(setup, bounds), &[waiter_is_granted_in_time]);
}

/// A renewed lease may expire just after the waiting replica has tried to take it. So with renewals, the takeover takes
/// one retry delay longer.
#[test]
fn pg_lease_is_taken_over_after_a_lease() {
    for (renew, takeover_ms) in [(false, 8), (true, 9)] {
        takeover_takes::<PgLease>(&Setup { renew, ..setup("pg-lease", 8) }, &Bounds::no_delays(13, takeover_ms));
    }
}

#[test]
fn redis_set_nx_is_taken_over_after_a_lease() {
    for (renew, takeover_ms) in [(false, 8), (true, 9)] {
        takeover_takes::<RedisSetNx>(&Setup { renew, ..setup("redis-set-nx", 8) }, &Bounds::no_delays(13, takeover_ms));
    }
}

/// The waiting replica takes over only after two reads, one heartbeat interval apart, both show an expired claim.
#[test]
fn pg_claim_is_taken_over_after_a_lease_and_a_heartbeat() {
    for renew in [false, true] {
        takeover_takes::<PgClaim>(&Setup { renew, ..setup("pg-claim", 6) }, &Bounds::no_delays(12, 8));
    }
}

#[test]
fn redlock_is_taken_over_after_a_lease() {
    let setup = Setup { margin_ms: 0, node_timeout_ms: 2, store_timeout_ms: 2, ..setup("redlock", 6) };
    let bounds = Bounds { moment_ms: 2, reachable_nodes: [&[1, 2, 3], &[3, 4, 5]], ..Bounds::no_delays(6, 6) };
    takeover_takes::<Redlock>(&setup, &bounds);
}

/// If only the process dies, its connections are closed and the lock is free. If the whole machine is gone, Postgres
/// does not notice, and only the limit on idle transactions ends the lock.
#[test]
fn pg_row_lock_is_taken_over_at_once_or_after_the_idle_limit() {
    let setup = setup("pg-row-lock", 2);
    takeover_takes::<PgRowLock>(&setup, &Bounds { death_closes_connections: true, ..Bounds::no_delays(4, 1) });
    takeover_takes::<PgRowLock>(&setup, &Bounds::no_delays(2 * IDLE_LIMIT_LEASES + 3, 2 * IDLE_LIMIT_LEASES));
}

#[test]
fn no_bound_of_pg_row_lock_never_releases_the_lock_of_a_lost_machine() {
    let setup = setup("pg-row-lock/no-bound", 2);
    takeover_takes::<PgRowLock>(&setup, &Bounds { death_closes_connections: true, ..Bounds::no_delays(4, 1) });
    takeover_never_happens::<PgRowLock>(&setup, &Bounds::no_delays(2 * IDLE_LIMIT_LEASES + 3, 0));
}

/// A replica that dies between setting the key and setting its expiry leaves a lock that never expires.
#[test]
fn setnx_expire_of_redis_set_nx_blocks_the_lock_after_a_crash_between_its_commands() {
    takeover_never_happens::<RedisSetNx>(&setup("redis-set-nx/setnx-expire", 8), &Bounds::no_delays(12, 0));
}

/// With this variant, a failed acquisition leaves keys behind that block the replica's own retries.
#[test]
fn leaks_on_failure_of_redlock_blocks_itself() {
    let setup = Setup { margin_ms: 0, node_timeout_ms: 2, store_timeout_ms: 2, ..setup("redlock/leaks-on-failure", 6) };
    let bounds = Bounds { moment_ms: 2, reachable_nodes: [&[1, 2, 3], &[3, 4, 5]], ..Bounds::no_delays(6, 6) };
    check("redlock/leaks-on-failure, a takeover", lab::<Redlock>(&setup, bounds), &[waiter_is_granted_in_time]);
}
