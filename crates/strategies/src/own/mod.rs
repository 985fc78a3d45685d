//! The state machine of [`domain::strategy::own`], and the commands that it sends.

mod machine;
#[cfg(test)]
mod tests;
pub use machine::OwnLockMachine;
