//! How the work of an attempt ends, and how the sink answers its effect.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::guard::Guard;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum WorkEnd {
    Done,
    /// The handler stopped early because it was asked to.
    Stopped,
    Failed,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum EffectAnswer {
    Accepted,
    Rejected(Guard),
    /// The guard could not reach the store that it has to ask, and therefore rejected the effect.
    GuardUnreachable(Guard),
    /// Timeout or lost connection. The sink may or may not have accepted the effect.
    Unknown,
}
