//! The state machine of [`locks::strategy::none`], and the commands that it sends.

mod machine;
pub use machine::{NoCommand, NoLock};
