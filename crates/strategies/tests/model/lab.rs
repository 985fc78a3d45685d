//! Adapts `strategies::model` to the model checker Stateright.

use domain::setup::Setup;
use stateright::{Model, Property};
use strategies::Strategy;
use strategies::model::rules::ModelRules;
use strategies::model::world::World;

pub use crate::bounds::{Bounds, NodeFault};
use crate::report::Checkable;
use crate::steps::ModelStep;

/// An invariant's description, paired with the predicate that must hold in every state.
pub type Invariant<S> = (&'static str, fn(&ModelCheck<S>, &World<S>) -> bool);

/// The input of one model check: strategies, bounds and invariants.
#[derive(Clone)]
pub struct ModelCheck<S: Strategy> {
    /// The initial state machine of each replica.
    pub strategies: [S; 2],
    /// The run's configuration. The model reads only its lease and job handler settings.
    pub setup: Setup,
    pub bounds: Bounds,
    pub invariants: Vec<Invariant<S>>,
}

impl<S: Strategy> ModelCheck<S> {
    pub fn rules(&self) -> ModelRules<'_, S> {
        ModelRules { strategies: &self.strategies, setup: &self.setup, reachable_nodes: self.bounds.reachable_nodes }
    }
}

impl<S: Checkable> Model for ModelCheck<S> {
    type State = World<S>;
    type Action = ModelStep;

    fn init_states(&self) -> Vec<World<S>> {
        vec![self.initial_world()]
    }

    fn actions(&self, world: &World<S>, steps: &mut Vec<ModelStep>) {
        self.possible_steps(world, steps);
    }

    fn next_state(&self, last: &World<S>, step: ModelStep) -> Option<World<S>> {
        let mut world = last.clone();
        self.take_step(&mut world, step)?;
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        self.invariants.iter().map(|(name, invariant)| Property::always(name, *invariant)).collect()
    }
}
