//! The state machine of a lock, as the store sees it.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Default, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum LockState {
    /// No replica holds the lock, and the last holder released it.
    #[default]
    Free,
    /// The store holds a replica's owner token. For Redlock, at least three of the five nodes do.
    Held,
    /// The last lease expired, and no replica has taken the lock since.
    Expired,
}

impl LockState {
    /// The state's name in the web UI.
    pub fn name(self) -> &'static str {
        self.into()
    }
}
