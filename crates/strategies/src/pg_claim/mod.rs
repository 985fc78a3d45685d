//! The state machine of [`domain::strategy::pg_claim`], and the commands that it sends.

mod ending;
mod inside;
mod machine;
mod statements;
#[cfg(test)]
mod tests;
pub use machine::PgClaim;
pub use statements::{
    ClaimAction, ClaimRow, ClaimStatement, ClaimTables, Claimer, CompletionCheck, FinalState, SlotState,
};
