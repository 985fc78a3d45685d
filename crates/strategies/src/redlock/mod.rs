//! The state machine of [`domain::strategy::redlock`], and the commands that it sends.

mod machine;
#[cfg(test)]
mod tests;
pub use machine::Redlock;
