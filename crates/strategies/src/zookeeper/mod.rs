//! The state machine of [`locks::strategy::zookeeper`], and the commands that it sends.

mod commands;
mod machine;
pub use commands::ZnodeAction;
pub use machine::ZooKeeper;
