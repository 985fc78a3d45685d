//! What the log says about the state of a lock, and about the writes that a sink accepted or rejected.

use borsh::{BorshDeserialize, BorshSerialize};

use super::Moment;
use crate::event::{EffectAnswer, Event, Kind, Source};
use crate::ids::{AttemptId, LockName, SinkName, Slot};
use crate::machine::LockState;

/// What a store reported about a lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockReading {
    pub lock: LockName,
    pub state: LockState,
    /// The attempt that owns the token, if known.
    pub owner: Option<AttemptId>,
    pub at: Moment,
}

impl LockReading {
    /// Converts a `StoreSays` event. Returns `None` for other events.
    pub fn of(event: &Event) -> Option<LockReading> {
        let (Source::Store(_), Kind::StoreSays { lock, state, owner, .. }) = (&event.source, &event.kind) else {
            return None;
        };
        Some(LockReading { lock: lock.clone(), state: *state, owner: owner.clone(), at: Moment::of(event) })
    }
}

/// A job's write (effect) that its sink accepted or rejected.
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct SettledEffect {
    pub sink: SinkName,
    /// The attempt that sent the effect.
    pub attempt: AttemptId,
    /// The lock under which the effect was sent.
    pub lock: LockName,
    pub slot: Slot,
    pub epoch: Option<u64>,
    pub answer: EffectAnswer,
    pub at: Moment,
}

impl SettledEffect {
    /// Converts an `EffectSettled` event. Returns `None` for other events.
    pub fn of(event: &Event) -> Option<SettledEffect> {
        let (Source::Sink(sink), Kind::EffectSettled { attempt, lock, slot, epoch, answer, .. }) =
            (&event.source, &event.kind)
        else {
            return None;
        };
        Some(SettledEffect {
            sink: *sink,
            attempt: attempt.clone(),
            lock: lock.clone(),
            slot: slot.clone(),
            epoch: *epoch,
            answer: answer.clone(),
            at: Moment::of(event),
        })
    }
}
