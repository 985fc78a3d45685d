//! The state machine of [`domain::strategy::none`], and the commands that it sends.

mod machine;
pub use machine::{NoCommand, NoLock};
