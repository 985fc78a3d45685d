//! A model of the lab that runs the strategies' real state machines and commands. The checks in `tests/model` explore
//! every step of the model. [`crate::search`] explores only the steps that a scenario can force on real stores.

pub mod command;
pub mod recipes;
pub mod rules;
mod steps;
pub mod world;

use crate::contract::Strategy;
use command::ModelCommand;

/// A callback that is generic over the strategy type. It is a trait because closures cannot be generic.
pub(crate) trait ModelVisitor {
    type Out;
    fn visit<S: Strategy<Op: ModelCommand>>(self) -> Self::Out;
}
