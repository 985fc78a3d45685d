//! The operating-system processes of a run: replicas and stores.

use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::ids::Endpoint;

/// The name of a process. `Display` writes only the name of the replica or the store.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProcessName {
    Replica(String),
    Store(Endpoint),
}

impl fmt::Display for ProcessName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProcessName::Replica(name) => f.write_str(name),
            ProcessName::Store(endpoint) => endpoint.fmt(f),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProcessState {
    Started,
    /// Every thread is stopped (SIGSTOP).
    Stopped,
    /// The process runs again after a stop (SIGCONT).
    Continued,
    /// The process has ended.
    Gone,
}
