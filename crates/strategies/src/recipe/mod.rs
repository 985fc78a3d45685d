//! The state machine of locks that follow a recipe: a series of commands to one store, in which each reply decides the
//! next command. Session locks, queues and leader election work like this.
//!
//! A strategy supplies the series through the trait `LockRecipe`. The machine does the rest: waiting, epochs, renewals,
//! deadlines and the release. It never has more than one command in flight.

mod acquire;
mod definition;
mod hold;
mod machine;
#[cfg(test)]
mod tests;
pub use definition::{
    AcquireResult, AttemptProgress, LockRecipe, NextStep, RecipeAction, RecipeCommand, RecipeModel, RecipeRequest,
    RenewalResult,
};
pub(super) use definition::{LOCK, lock_session, reply_values};
pub use machine::RecipeMachine;
