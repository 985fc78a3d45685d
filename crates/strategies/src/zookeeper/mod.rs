//! The state machine of [`domain::strategy::zookeeper`], and the commands that it sends.

mod commands;
mod machine;
pub use commands::ZnodeAction;
pub use machine::ZooKeeper;
