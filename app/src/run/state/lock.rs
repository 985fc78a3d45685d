//! The state of a lock according to the latest reading of its store.

use borsh::{BorshDeserialize, BorshSerialize};
use domain::log_model::LockReading;
use domain::machine::LockState;

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Lock {
    pub state: LockState,
    read_us: u64,
}

impl Lock {
    /// Returns false and changes nothing if a newer reading was already applied.
    pub(super) fn update(&mut self, reading: &LockReading) -> bool {
        let is_newest = reading.at.at_us >= self.read_us;
        if is_newest {
            *self = Lock { state: reading.state, read_us: reading.at.at_us };
        }
        is_newest
    }
}
