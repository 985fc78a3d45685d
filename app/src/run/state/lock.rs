//! The state of a lock according to the latest reading of its store.

use borsh::{BorshDeserialize, BorshSerialize};
use domain::log_model::LockReading;
use domain::machine::LockState;

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct LockStatus {
    pub state: LockState,
    read_us: u64,
}

impl LockStatus {
    /// Changes nothing if a newer reading was already applied.
    pub(super) fn update(&mut self, reading: &LockReading) {
        if reading.at.at_us >= self.read_us {
            *self = LockStatus { state: reading.state, read_us: reading.at.at_us };
        }
    }
}
