//! Turns a counterexample into a scenario, so that it can be repeated with real replicas and stores. The script
//! advances each replica to the gate that matches its position in the model, and repeats pauses, kills and
//! faults. Where a lease expires in the model, the script waits for the real lease to expire. At the end all replicas
//! continue, and the model's results become the expectations.
//!
//! Not every path can become a scenario: no script can force a command to time out at an exact moment, for example.

use std::collections::BTreeSet;

use domain::action::{Action, Advance, Direction, Fire, LinkSet, NodeAction, Wait};
use domain::event::CommandName;
use domain::ids::{Endpoint, Gate};
use domain::machine::{LockState, Outcome};
use domain::setup::Setup;
use scenario::{Bound, Expect, Scenario, Step as ScriptStep};
use stateright::{Model, Path};
use strategies::Op;
use strategies::model::world::{AttemptStage, LOCK, ModelMessage, NAMES, World};

use crate::lab::{ModelCheck, NodeFault};
use crate::report::Checkable;
use crate::steps::ModelStep;

/// The timeout of each scenario step. For a step that waits for a lease to expire, the lease duration is added.
const LIMIT_MS: u64 = 10_000;

/// The reason why a counterexample cannot be converted to a scenario.
#[derive(Debug)]
pub struct NotScriptable(pub String);

/// The parts of a scenario that cannot be derived from a counterexample. The leases and timeouts in `setup` must be
/// long enough for real stores.
pub struct ScenarioHeader {
    pub name: &'static str,
    pub title: &'static str,
    pub setup: Setup,
}

pub fn scenario_for<S: Checkable>(
    lab: &ModelCheck<S>,
    path: &Path<World<S>, ModelStep>,
    header: ScenarioHeader,
) -> Result<Scenario, NotScriptable> {
    let ScenarioHeader { name, title, setup } = header;
    let mut world = lab.init_states().remove(0);
    let mut script = ScenarioBuilder {
        lab,
        setup,
        actions: Vec::new(),
        at: Default::default(),
        between_gates: None,
        paused: BTreeSet::new(),
    };
    for step in path.clone().into_actions() {
        world = script.add(world, step)?;
    }
    for replica_index in (0..NAMES.len()).rev() {
        while world.replicas[replica_index].is_alive && world.replicas[replica_index].outcome.is_none() {
            let step = lab
                .next_undisturbed_step(&world, replica_index)
                .ok_or_else(|| NotScriptable(format!("the attempt of {} does not end", NAMES[replica_index])))?;
            world = script.add(world, step)?;
        }
    }
    let expect = expected(&world, &script.setup);
    let steps = script.actions.into_iter().map(|action| ScriptStep { span: 0..0, action }).collect();
    Ok(Scenario {
        name: name.to_owned(),
        title: title.to_owned(),
        timed: false,
        setup: script.setup,
        steps,
        expect,
        homework: None,
    })
}

/// Converts the model's final state to scenario expectations. Each replica makes one attempt, so critical sections
/// overlap at most once.
fn expected<S: Checkable>(world: &World<S>, setup: &Setup) -> Expect {
    let sink = world.sink(setup.guard.first().copied());
    let outcomes = NAMES.iter().zip(&world.replicas);
    Expect {
        overlaps: Some(Bound::exactly(u64::from(world.observed.sections_overlapped))),
        effects_per_slot: Some(Bound::exactly(sink.effects.into())),
        stale_effects: Some(Bound::exactly(sink.stale.into())),
        foreign_releases: Some(Bound::exactly(u64::from(world.observed.foreign_change))),
        outcomes: outcomes.map(|(name, is)| ((*name).to_owned(), vec![is.outcome.unwrap_or(Outcome::Open)])).collect(),
        ..Expect::default()
    }
}

impl<S: Checkable> ModelCheck<S> {
    /// Returns the step that replica `replica_index` takes next if no further fault occurs.
    fn next_undisturbed_step(&self, world: &World<S>, replica_index: usize) -> Option<ModelStep> {
        let arrives = world.in_flight.keys().find(|id| id.replica == replica_index).map(|id| ModelStep::Arrive(*id));
        let works = (world.replicas[replica_index].position == AttemptStage::Working)
            .then_some(ModelStep::Finish(replica_index));
        arrives.or_else(|| self.immediate_step(world, replica_index)).or(works)
    }
}

/// Builds a scenario's actions from the steps of a counterexample.
struct ScenarioBuilder<'l, S: Checkable> {
    lab: &'l ModelCheck<S>,
    setup: Setup,
    actions: Vec<Action>,
    /// The gate at which the script has left each replica.
    at: [Option<Gate>; NAMES.len()],
    /// The replica that is between two gates in the model, if any. The scenario must first let it reach its next
    /// gate.
    between_gates: Option<usize>,
    paused: BTreeSet<usize>,
}

impl<S: Checkable> ScenarioBuilder<'_, S> {
    /// Take a step in the model, and add the matching actions to the script.
    fn add(&mut self, before: World<S>, step: ModelStep) -> Result<World<S>, NotScriptable> {
        let not_scriptable = |what: &str| NotScriptable(format!("at {:?}, {step:?}: {what}", before.now));
        let after =
            self.lab.next_state(&before, step.clone()).ok_or_else(|| not_scriptable("not possible in this state"))?;
        let of = match &step {
            ModelStep::Time | ModelStep::Fault | ModelStep::CatchUp | ModelStep::Die(_) | ModelStep::Fire(_) => None,
            ModelStep::Arrive(id) => Some(id.replica),
            ModelStep::Timer(replica_index)
            | ModelStep::Enter(replica_index)
            | ModelStep::Finish(replica_index)
            | ModelStep::SendEffect(replica_index) => Some(*replica_index),
            ModelStep::TimedOut(replica_index) | ModelStep::EffectTimedOut(replica_index) => Some(*replica_index),
        };
        if self.between_gates.is_some() && self.between_gates != of {
            return Err(not_scriptable("a replica is between two gates"));
        }
        match &step {
            ModelStep::Fire(replica_index) => {
                self.fire(*replica_index, before.replicas.iter().any(|replica| replica.has_fired))
            }
            ModelStep::Time => self.pass_time(&before, &after),
            ModelStep::Fault => self.fault().ok_or_else(|| not_scriptable("no script can cause this fault"))?,
            ModelStep::Die(replica_index) => self.actions.push(Action::Kill(vec![NAMES[*replica_index].to_owned()])),
            ModelStep::Finish(replica_index)
                if !matches!(after.replicas[*replica_index].position, AttemptStage::AtEffect { .. }) =>
            {
                return Err(not_scriptable("no script can end the work at this moment"));
            }
            ModelStep::Timer(replica_index) if before.replicas[*replica_index].strategy.state() != "releasing" => {
                return Err(not_scriptable("a timer"));
            }
            ModelStep::TimedOut(_) | ModelStep::EffectTimedOut(_) => return Err(not_scriptable("a timeout")),
            ModelStep::CatchUp => return Err(not_scriptable("no script can force the node's replica to catch up")),
            ModelStep::Arrive(id) if id.direction == Direction::Request => self.between_gates = Some(id.replica),
            ModelStep::SendEffect(replica_index) => self.between_gates = Some(*replica_index),
            ModelStep::Arrive(_) | ModelStep::Timer(_) | ModelStep::Enter(_) | ModelStep::Finish(_) => {}
        }
        for replica_index in 0..NAMES.len() {
            self.advance(replica_index, current_gate(&after, replica_index));
        }
        Ok(after)
    }

    fn fire(&mut self, replica_index: usize, again: bool) {
        let replica = vec![NAMES[replica_index].to_owned()];
        let to = Some(replica.clone());
        self.actions.push(Action::Fire(Fire { schedule: LOCK.to_owned(), to, again }));
        self.at[replica_index] = Some(Gate::Send(Some(CommandName::Acquire)));
        let reach = self.lab.bounds.reachable_nodes[replica_index];
        let out_of_reach = |node: &u8| !reach.is_empty() && !reach.contains(node);
        let endpoint: Vec<_> = (1..=Endpoint::REDIS_NODES).filter(out_of_reach).map(Endpoint::Redis).collect();
        if !endpoint.is_empty() {
            self.actions.push(Action::Hold {
                links: LinkSet { replica, endpoint },
                what: Direction::Request,
                nth: None,
            });
        }
    }

    /// Adds a wait for the lock's expiry if this clock step ends a grant. Replicas that still believe they hold the
    /// lock are paused during the wait.
    fn pass_time(&mut self, before: &World<S>, after: &World<S>) {
        let holds = |world: &World<S>, replica_index| {
            world.observed.votes_for(replica_index, world.now) >= self.lab.rules().quorum()
        };
        if !(0..NAMES.len()).any(|replica_index| holds(before, replica_index) && !holds(after, replica_index)) {
            return;
        }
        for (replica_index, replica) in before.replicas.iter().enumerate() {
            let believes = replica.is_inside || matches!(replica.position, AttemptStage::AtEnter { .. });
            if replica.is_alive && believes && self.paused.insert(replica_index) {
                self.actions.push(Action::Pause(vec![NAMES[replica_index].to_owned()]));
            }
        }
        let limit_ms = self.setup.lease_ms + LIMIT_MS;
        self.actions.push(Action::Wait(Wait::Lock { states: vec![LockState::Expired], limit_ms }));
    }

    fn fault(&mut self) -> Option<()> {
        match self.lab.bounds.fault? {
            NodeFault::LosesKeys { node, away_ms: 0 } => {
                let node = Endpoint::Redis(node);
                self.actions.extend([Action::Node(NodeAction::Kill(node)), Action::Node(NodeAction::Start(node))]);
            }
            NodeFault::LosesKeys { .. } | NodeFault::FailsOver { .. } => return None,
            NodeFault::Jumps { node, by_ms } => {
                let ms = by_ms * self.setup.lease_ms / self.lab.setup.lease_ms;
                let clock_shift = Endpoint::Redis(node);
                self.actions.push(Action::Node(NodeAction::ClockShift { clock_shift, ms: i64::try_from(ms).ok()? }));
            }
        }
        Some(())
    }

    /// Adds an action that runs replica `replica_index` up to the gate `gate`. If the previous action also advances
    /// this replica, the new action replaces it.
    fn advance(&mut self, replica_index: usize, gate: Option<Gate>) {
        if gate.is_none() || gate == self.at[replica_index] {
            return;
        }
        self.at[replica_index] = gate.clone();
        self.between_gates = self.between_gates.filter(|between_gates| *between_gates != replica_index);
        let replica = vec![NAMES[replica_index].to_owned()];
        if self.paused.remove(&replica_index) {
            self.actions.push(Action::Resume(replica.clone()));
        }
        if matches!(self.actions.last(), Some(Action::Advance(last)) if last.replica == replica) {
            self.actions.pop();
        }
        self.actions.push(Action::Advance(Advance { replica, until: gate, limit_ms: LIMIT_MS }));
    }
}

/// Returns the gate at which replica `replica_index` waits in the model. Returns `None` if the replica has not started
/// an attempt, is dead, or is between two gates.
fn current_gate<S: Checkable>(world: &World<S>, replica_index: usize) -> Option<Gate> {
    let replica = &world.replicas[replica_index];
    match replica.position {
        _ if !replica.is_alive || !replica.has_fired => None,
        _ if replica.outcome.is_some() => Some(Gate::Done),
        AttemptStage::AtEnter { .. } => Some(Gate::Enter),
        AttemptStage::Working | AttemptStage::AtEffect { .. } => Some(Gate::Effect),
        AttemptStage::Nowhere => {
            let asks =
                world.in_flight.iter().filter(|(id, _)| id.replica == replica_index).filter_map(|(id, message)| {
                    let awaited = replica.unanswered.iter().any(|(command, ..)| Some(*command) == id.command);
                    match message {
                        ModelMessage::Command { op, .. } if awaited => Some(op.wire().name),
                        _ => None,
                    }
                });
            asks.last().map(|name| Gate::Send(Some(name.to_owned())))
        }
    }
}
