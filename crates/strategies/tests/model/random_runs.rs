//! Random runs of models that are too large for an exhaustive search. These runs are longer, combine all job handlers
//! and renewal settings, and pause or crash replicas at any gate. Both `redlock` replicas reach all five nodes.
//!
//! The invariants are checked after every step. Each state machine also gets inputs that it must ignore: early timer
//! inputs and duplicate replies.

use std::cell::Cell;

use domain::guard::Guard;
use domain::setup::{Handler, Setup};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestCaseError, TestRng, TestRunner};
use stateright::Model;
use strategies::model::world::World;
use strategies::pg_claim::PgClaim;
use strategies::pg_lease::PgLease;
use strategies::pg_row_lock::PgRowLock;
use strategies::redis_set_nx::RedisSetNx;
use strategies::redlock::Redlock;
use strategies::{Input, Param, Reply};

use crate::invariants::*;
use crate::lab::{Bounds, Invariant, ModelCheck};
use crate::pg_claim::slot_ends_once;
use crate::report::Checkable;
use crate::steps::ModelStep;

const RUNS: u32 = 1000;
const STEPS: usize = 250;
/// Makes crashes rare: each step allows a crash with a probability of 1 in `STEPS_PER_CRASH`.
const STEPS_PER_CRASH: u16 = 64;

/// The settings that differ from run to run.
#[derive(Clone, Copy, Debug)]
struct Variation {
    no_pauses: bool,
    renew: bool,
    stubborn: bool,
    epochs: bool,
    waits: bool,
}

fn variations() -> impl Strategy<Value = Variation> {
    any::<[bool; 5]>().prop_map(|[no_pauses, renew, stubborn, epochs, waits]| Variation {
        no_pauses,
        renew,
        stubborn,
        epochs,
        waits,
    })
}

/// Returns the invariants that every strategy must satisfy. Critical sections may overlap only if a replica pauses or
/// its handler ignores the request to stop.
fn invariants_for<S: Checkable>(variation: Variation) -> Vec<Invariant<S>> {
    let mut invariants = vec![
        grants_never_overlap(),
        only_own_lock_changes(),
        only_holders_enter(),
        one_effect_under_unique_slot(),
        no_stale_effect_under_current_epoch(),
    ];
    invariants.extend((variation.no_pauses && !variation.stubborn).then(sections_never_overlap));
    invariants
}

fn random_runs_hold<S: Checkable>(setup: Setup, moment_ms: u64, own_invariants: &[Invariant<S>]) {
    let entered = Cell::new(0);
    let config = Config { cases: RUNS, failure_persistence: None, ..Config::default() };
    let choices = proptest::collection::vec(any::<u16>(), STEPS);
    let walk = |(variation, choices): (Variation, Vec<u16>)| {
        let handler = if variation.stubborn { Handler::Stubborn } else { Handler::Cooperative };
        let guard = if variation.epochs { vec![Guard::CurrentEpoch] } else { Vec::new() };
        let acquire_timeout_ms = if variation.waits { setup.acquire_timeout_ms } else { 0 };
        let setup = Setup { renew: variation.renew, handler, guard, acquire_timeout_ms, ..setup.clone() };
        let strategies = ["A", "B"].map(|host| S::new(&setup, None, host));
        let bounds = Bounds { last_moment: 12, moment_ms, no_pauses: variation.no_pauses, ..Bounds::no_pauses() };
        let invariants = [&invariants_for(variation)[..], own_invariants].concat();
        let world = random_run(&ModelCheck { strategies, setup, bounds, invariants }, &choices)?;
        entered.set(entered.get() + u32::from(world.observed.latest_holder.is_some()));
        Ok(())
    };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    runner.run(&(variations(), choices), walk).unwrap();
    assert!(entered.get() > RUNS / 2, "only {} runs reached a grant", entered.get());
}

fn random_run<S: Checkable>(lab: &ModelCheck<S>, choices: &[u16]) -> Result<World<S>, TestCaseError> {
    let mut world = lab.init_states().remove(0);
    for choice in choices {
        let mut steps = Vec::new();
        lab.actions(&world, &mut steps);
        if steps.is_empty() {
            break;
        }
        if steps.iter().any(|step| is_likely(step, *choice)) {
            steps.retain(|step| is_likely(step, *choice));
        }
        let step = steps.swap_remove(usize::from(*choice / STEPS_PER_CRASH) % steps.len());
        let after = lab.next_state(&world, step.clone()).expect("the step should be possible");
        for (says, holds) in &lab.invariants {
            prop_assert!(holds(lab, &after), "after {step:?}, this invariant does not hold: {says}");
        }
        repeated_inputs_are_ignored(&world, &after)?;
        world = after;
    }
    Ok(world)
}

/// Whether the random number `choice` allows `step`. Message deliveries are always allowed, clock steps sometimes, and
/// crashes rarely. Without this bias, few runs would get as far as acquiring the lock.
fn is_likely(step: &ModelStep, choice: u16) -> bool {
    match step {
        ModelStep::Die(_) => choice.is_multiple_of(STEPS_PER_CRASH),
        ModelStep::Time | ModelStep::TimedOut(_) | ModelStep::EffectTimedOut(_) => choice.is_multiple_of(4),
        _ => true,
    }
}

/// Checks that each strategy ignores early timer inputs and duplicates of the replies that it just received.
fn repeated_inputs_are_ignored<S: Checkable>(before: &World<S>, after: &World<S>) -> Result<(), TestCaseError> {
    for (was, is) in before.replicas.iter().zip(&after.replicas).filter(|(_, is)| is.is_alive) {
        let mut inputs = Vec::new();
        if is.strategy.next_timer().is_none_or(|at| at > after.now) {
            inputs.push(Input::Timer);
        }
        for &(command, sent, _) in was.unanswered.iter().filter(|unanswered| !is.unanswered.contains(unanswered)) {
            let yes = Reply::Rows { affected: 1, row: vec![Param::Int(1)] };
            for reply in [yes, Reply::Redis(Param::Text("OK".to_owned())), Reply::Unknown] {
                inputs.push(Input::Reply { command, sent, reply });
            }
        }
        for input in inputs {
            let mut strategy = is.strategy.clone();
            let outputs = strategy.on(after.now, input.clone());
            prop_assert!(
                outputs.is_empty() && strategy == is.strategy,
                "{input:?} is not ignored: {strategy:?}, {outputs:?}"
            );
        }
    }
    Ok(())
}

fn setup(strategy: &str, lease_ms: u64, acquire_timeout_ms: u64) -> Setup {
    Setup {
        strategy: strategy.into(),
        lease_ms,
        margin_ms: 1,
        store_timeout_ms: 1,
        acquire_timeout_ms,
        ..Setup::default()
    }
}

#[test]
fn random_runs_of_pg_lease() {
    random_runs_hold::<PgLease>(setup("pg-lease", 3, 6), 1, &[]);
}

#[test]
fn random_runs_of_pg_claim() {
    random_runs_hold::<PgClaim>(setup("pg-claim", 3, 6), 1, &[slot_ends_once(), one_effect()]);
}

#[test]
fn random_runs_of_pg_row_lock() {
    random_runs_hold::<PgRowLock>(setup("pg-row-lock", 2, 0), 1, &[]);
}

#[test]
fn random_runs_of_redis_set_nx() {
    random_runs_hold::<RedisSetNx>(setup("redis-set-nx", 3, 6), 1, &[]);
}

/// Retries are off here, because the model cannot tell which of several requests a Redis node has granted.
#[test]
fn random_runs_of_redlock() {
    let setup = Setup { margin_ms: 0, node_timeout_ms: 2, store_timeout_ms: 2, ..setup("redlock", 6, 0) };
    random_runs_hold::<Redlock>(setup, 2, &[]);
}
