//! The state machine of [`domain::strategy::pg_skip_locked`], and the commands that it sends.

mod commands;
mod machine;
pub use commands::{JobAction, JobTable};
pub use machine::PgSkipLocked;
