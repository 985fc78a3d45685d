//! The state machine of [`domain::strategy::k8s_lease`], and the commands that it sends.

mod commands;
mod machine;
pub use commands::{LeaseObject, LeaseObjectAction, LeaseSpec, StoredLease};
pub use machine::K8sLease;
