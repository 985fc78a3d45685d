//! The state machine of [`domain::strategy::pg_advisory`], and the commands that it sends.

mod commands;
mod machine;
pub use commands::{AdvisoryAction, AdvisoryLock};
pub use machine::PgAdvisory;
