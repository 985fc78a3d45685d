//! Runs model checks. Prints how many states each check explored, and each counterexample step by step.

use std::fmt::Write as _;

use domain::setup::Setup;
use stateright::{Checker, Model, Path};
use strategies::model::command::ModelCommand;
use strategies::model::world::{GUARDS, MessageId, ModelMessage, NAMES, World};
use strategies::{Op, Strategy};

use crate::lab::{Invariant, ModelCheck};
use crate::scenario::{NotScriptable, ScenarioHeader, scenario_for};
use crate::steps::ModelStep;

/// A strategy that the model can run.
pub trait Checkable: Strategy<Op: Sync + ModelCommand<Store: Send + Sync>> + Sync {}
impl<S: Strategy<Op: Sync + ModelCommand<Store: Send + Sync>> + Sync> Checkable for S {}

/// Checks that `lab.invariants` hold in all reachable states, and that each invariant in `violated` has a
/// counterexample.
pub fn check<S: Checkable>(name: &str, lab: ModelCheck<S>, violated: &[fn() -> Invariant<S>]) {
    let right = lab.invariants.clone();
    let wrong = violated.iter().map(|invariant| invariant());
    if !right.is_empty() {
        let checker = ModelCheck { invariants: right.clone(), ..lab.clone() }.checker().threads(2).spawn_bfs().join();
        println!("{name}: {} states, {} of them different", checker.state_count(), checker.unique_state_count());
        for (invariant, _) in right {
            match checker.discovery(invariant) {
                None => println!("  holds: {invariant}"),
                Some(path) => panic!("{name}: violated: {invariant}\n{}", report(&path)),
            }
        }
    }
    for invariant in wrong {
        match find_counterexample(&lab, invariant) {
            None => panic!("{name}: no counterexample to: {}", invariant.0),
            Some(path) => println!("{name}: violated: {}\n{}{}", invariant.0, report(&path), as_scenario(&lab, &path)),
        }
    }
}

/// Finds a shortest counterexample. The search uses one invariant and one thread, so the result is deterministic.
pub fn find_counterexample<S: Checkable>(
    lab: &ModelCheck<S>,
    invariant: Invariant<S>,
) -> Option<Path<World<S>, ModelStep>> {
    let checker = ModelCheck { invariants: vec![invariant], ..lab.clone() }.checker().spawn_bfs().join();
    println!("  {} states until a counterexample", checker.state_count());
    checker.discovery(invariant.0)
}

/// Renders a counterexample as a scenario file, or explains why that is impossible. Returns an empty string unless
/// `PRINT_SCENARIOS` is set.
fn as_scenario<S: Checkable>(lab: &ModelCheck<S>, path: &Path<World<S>, ModelStep>) -> String {
    if std::env::var_os("PRINT_SCENARIOS").is_none() {
        return String::new();
    }
    let setup = Setup { strategy: lab.setup.strategy.clone(), lease_ms: 6000, ..Setup::default() };
    match scenario_for(lab, path, ScenarioHeader { name: "counterexample", title: "A counterexample", setup }) {
        Ok(scenario) => scenario.to_toml(),
        Err(NotScriptable(why)) => format!("    no scenario: {why}\n"),
    }
}

/// Describes a counterexample, one line per step.
fn report<S: Checkable>(path: &Path<World<S>, ModelStep>) -> String {
    let mut text = String::new();
    let states = path.clone().into_states();
    for (step, (before, after)) in path.clone().into_actions().iter().zip(states.iter().zip(&states[1..])) {
        if *step == ModelStep::Time {
            continue;
        }
        let _ = write!(text, "    t={} {}", before.now.0, describe(step, before));
        for (replica_index, (was, is)) in before.replicas.iter().zip(&after.replicas).enumerate() {
            if was.strategy.state() != is.strategy.state() {
                let _ = write!(text, "; {} {} → {}", NAMES[replica_index], was.strategy.state(), is.strategy.state());
            }
            if let (None, Some(outcome)) = (was.outcome, is.outcome) {
                let _ = write!(text, " ({})", outcome.name());
            }
        }
        for ((was, is), guard) in before.sinks.iter().zip(&after.sinks).zip(GUARDS) {
            let guard = guard.map_or("none".to_owned(), |guard| guard.to_string());
            if was.effects < is.effects {
                let _ = write!(
                    text,
                    "; accepted under {guard}{}",
                    if is.stale > was.stale { ", though stale" } else { "" }
                );
            }
        }
        if before.inside() < after.inside() {
            let _ = write!(text, "; inside: {}", after.inside());
        }
        text.push('\n');
    }
    text
}

fn describe<S: Checkable>(step: &ModelStep, before: &World<S>) -> String {
    let message = |id: &MessageId| match before.in_flight.get(id) {
        Some(ModelMessage::Command { op, .. }) => format!("{}'s {}", NAMES[id.replica], op.wire().name),
        Some(ModelMessage::Reply { reply, .. }) => format!("the answer {reply:?} to {}", NAMES[id.replica]),
        Some(ModelMessage::Effect { epoch: Some(epoch) }) => {
            format!("{}'s effect with epoch {epoch}", NAMES[id.replica])
        }
        Some(ModelMessage::Effect { epoch: None }) => format!("{}'s effect", NAMES[id.replica]),
        Some(ModelMessage::Close { .. }) => format!("the end of {}'s connection", NAMES[id.replica]),
        None => "nothing".to_owned(),
    };
    match step {
        ModelStep::Time => "time passes".to_owned(),
        ModelStep::Fire(replica_index) => format!("{} gets the slot", NAMES[*replica_index]),
        ModelStep::Timer(replica_index) => format!("{} handles a timer", NAMES[*replica_index]),
        ModelStep::Enter(replica_index) => format!("{} enters", NAMES[*replica_index]),
        ModelStep::Finish(replica_index) => format!("{} ends its work", NAMES[*replica_index]),
        ModelStep::SendEffect(replica_index) => format!("{} sends its effect", NAMES[*replica_index]),
        ModelStep::Arrive(id) => format!("{} arrives", message(id)),
        ModelStep::TimedOut(replica_index) => format!("{} times out waiting for the store", NAMES[*replica_index]),
        ModelStep::EffectTimedOut(replica_index) => format!("{} times out waiting for the sink", NAMES[*replica_index]),
        ModelStep::Die(replica_index) => format!("{} is killed", NAMES[*replica_index]),
        ModelStep::Fault => "the fault of the node happens".to_owned(),
        ModelStep::CatchUp => "the node's replica catches up".to_owned(),
    }
}
