//! The state machine of [`domain::strategy::etcd_lease`], and the commands that it sends.

mod commands;
mod machine;
pub use commands::EtcdAction;
pub use machine::EtcdLease;
