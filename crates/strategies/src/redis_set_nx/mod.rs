//! The state machine of [`domain::strategy::redis_set_nx`], and the commands that it sends.

mod machine;
#[cfg(test)]
mod tests;
pub use machine::RedisSetNx;
