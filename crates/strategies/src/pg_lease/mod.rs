//! The state machine of [`domain::strategy::pg_lease`], and the commands that it sends.

mod machine;
mod statements;
#[cfg(test)]
mod tests;
pub use machine::PgLease;
pub use statements::{LeaseAction, LeaseRow, LeaseStatement, LeaseTables};
