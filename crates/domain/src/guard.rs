//! Guards are checks, such as fencing, that the sink of a job's side effect runs before it accepts the effect. They
//! are pure functions: the sink passes in its state, and stores accepted effects itself.

use borsh::{BorshDeserialize, BorshSerialize};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::ids::{InvalidName, as_text};

/// A check that decides whether a sink accepts a job's side effect. Guards can be combined, because each catches
/// different mistakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, strum::Display)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(try_from = "String", into = "String")]
#[strum(serialize_all = "kebab-case")]
pub enum Guard {
    /// Rejects a write whose epoch (fencing token) is lower than the highest one accepted so far for the lock.
    MaxSeen,
    /// Rejects a write whose epoch differs from the lock's current epoch. Rejects all writes while the current epoch
    /// cannot be read.
    CurrentEpoch,
    /// Accepts only one write per slot (scheduled job run), even from the current lock holder.
    UniqueSlot,
}

impl Guard {
    /// All guards, in the order in which the lesson introduces them.
    pub const ALL: [Guard; 3] = [Guard::MaxSeen, Guard::CurrentEpoch, Guard::UniqueSlot];

    pub fn needs_epoch(self) -> bool {
        matches!(self, Guard::MaxSeen | Guard::CurrentEpoch)
    }
}

impl FromStr for Guard {
    type Err = InvalidName;
    fn from_str(text: &str) -> Result<Self, InvalidName> {
        Guard::ALL.into_iter().find(|guard| guard.to_string() == text).ok_or_else(|| InvalidName {
            text: text.to_owned(),
            wanted: "a guard: none, max-seen, current-epoch or unique-slot",
        })
    }
}
as_text!(Guard);

/// The sink's state that the guards check an incoming write against.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SinkState {
    /// The highest epoch among the writes accepted so far for this lock.
    pub highest_epoch: Option<u64>,
    /// The epoch in the lock's row, or `None` if the row is missing or could not be read.
    pub current_epoch: Option<u64>,
    /// How many writes were already accepted for the same slot.
    pub effects_of_slot: u32,
}

/// Returns the first guard that rejects a write with this epoch. A write without an epoch passes `MaxSeen` only if no
/// epoch was accepted yet, and never passes `CurrentEpoch`.
pub fn first_rejecting(guards: &[Guard], epoch: Option<u64>, sink: &SinkState) -> Option<Guard> {
    guards.iter().copied().find(|guard| match guard {
        Guard::MaxSeen => epoch < sink.highest_epoch,
        Guard::CurrentEpoch => epoch.is_none() || epoch != sink.current_epoch,
        Guard::UniqueSlot => sink.effects_of_slot > 0,
    })
}

/// The name of a guard, or `none`.
pub fn guard_name(guard: Option<Guard>) -> String {
    guard.map_or_else(|| "none".to_owned(), |guard| guard.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEW_HOLDER_HAS_SENT: SinkState =
        SinkState { highest_epoch: Some(8), current_epoch: Some(8), effects_of_slot: 1 };
    const NEW_HOLDER_HAS_NOT_SENT: SinkState =
        SinkState { highest_epoch: Some(6), current_epoch: Some(8), effects_of_slot: 0 };

    #[test]
    fn each_guard_catches_what_the_others_miss() {
        assert_eq!(first_rejecting(&[], Some(7), &NEW_HOLDER_HAS_SENT), None);
        assert_eq!(first_rejecting(&[Guard::MaxSeen], Some(7), &NEW_HOLDER_HAS_SENT), Some(Guard::MaxSeen));
        assert_eq!(
            first_rejecting(&[Guard::MaxSeen], Some(7), &NEW_HOLDER_HAS_NOT_SENT),
            None,
            "the stale effect arrived first"
        );
        assert_eq!(
            first_rejecting(&[Guard::CurrentEpoch], Some(7), &NEW_HOLDER_HAS_NOT_SENT),
            Some(Guard::CurrentEpoch)
        );
        assert_eq!(first_rejecting(&[Guard::UniqueSlot], Some(8), &NEW_HOLDER_HAS_SENT), Some(Guard::UniqueSlot));
    }

    #[test]
    fn current_holder_may_send_a_second_effect() {
        assert_eq!(first_rejecting(&[Guard::MaxSeen, Guard::CurrentEpoch], Some(8), &NEW_HOLDER_HAS_SENT), None);
    }

    #[test]
    fn current_epoch_rejects_everything_without_a_known_epoch() {
        let unknown = SinkState { current_epoch: None, ..NEW_HOLDER_HAS_NOT_SENT };
        assert_eq!(first_rejecting(&[Guard::CurrentEpoch], Some(7), &unknown), Some(Guard::CurrentEpoch));
        assert_eq!(first_rejecting(&[Guard::CurrentEpoch], None, &unknown), Some(Guard::CurrentEpoch));
    }
}
