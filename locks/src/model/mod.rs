//! A model of the lab that runs the strategies' own state machines and commands. The checks in `tests/model` explore
//! all of its steps. [`crate::search`] explores the series of steps that a scenario can force on real stores.

pub mod command;
pub mod recipes;
pub mod rules;
mod steps;
pub mod world;

use crate::strategy::Strategy;
use command::ModelCommand;

/// A callback that is generic over the strategies that the model can run.
pub(crate) trait ModelVisitor {
    type Out;
    fn visit<S: Strategy<Op: ModelCommand>>(self) -> Self::Out;
}
