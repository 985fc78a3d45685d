//! The state machine of [`domain::strategy::pg_row_lock`], and the commands that it sends.

mod acquisition;
mod machine;
mod statements;
#[cfg(test)]
mod tests;
pub use machine::PgRowLock;
pub use statements::{OpenTransaction, RowLockAction, RowLockStatement, RowLockTables};
