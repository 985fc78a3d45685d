//! The state machine of [`domain::strategy::redis_queue`], and the commands that it sends.

mod commands;
mod machine;
pub use commands::{QueueAction, QueueModel};
pub use machine::RedisQueue;
