//! The outcomes of a job's work and of the side effect that the job sends to its sink.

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
    /// The sink rejected the effect because this guard could not read the lock's current epoch from the store.
    GuardUnreachable(Guard),
    /// Timeout or lost connection. The sink may or may not have accepted the effect.
    Unknown,
}

impl EffectAnswer {
    /// Whether the sink already had the slot's effect. For the job, that is a success.
    pub fn is_ignored_repeat(&self) -> bool {
        *self == EffectAnswer::Rejected(Guard::UniqueSlot)
    }
}
