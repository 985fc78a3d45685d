//! Numbers the items of each tick in the order of their arrival, so that a strike can aim at one in the middle.

use std::collections::BTreeMap;

use domain::application::Profile;
use domain::ids::Slot;
use domain::item;

use super::CallError;

/// Where a call stands among those of its tick.
#[derive(Clone, Copy)]
pub(super) struct Position {
    /// Equal for the items of one tick.
    pub batch: i64,
    /// How many other items came before it. It is 0 for a call that names none.
    pub index: usize,
}

#[derive(Default)]
pub(super) struct ItemOrder {
    indices_by_batch: BTreeMap<i64, BTreeMap<String, usize>>,
    /// Without alignment: the newest batch, and when it last had a call.
    newest: Option<(i64, i64)>,
}

impl ItemOrder {
    pub(super) fn position(&mut self, profile: &Profile, slot: &Slot, now_ms: i64) -> Result<Position, CallError> {
        let Some(name) = item::of_slot(slot) else { return Ok(Position { batch: slot.fire_ms, index: 0 }) };

        let batch = if profile.is_aligned { slot.fire_ms } else { self.unaligned_batch(profile, now_ms) };
        let indices = self.indices_by_batch.entry(batch).or_default();
        let next_index = indices.len();
        let index = *indices.entry(name.to_owned()).or_insert(next_index);

        if index >= item::MAX_PER_TICK {
            return Err(CallError::TooManyItems);
        }
        Ok(Position { batch, index })
    }

    /// Each item has ticks of its own here, so a pause of half a period begins the next batch.
    fn unaligned_batch(&mut self, profile: &Profile, now_ms: i64) -> i64 {
        let batch = match self.newest {
            Some((batch, last_ms)) if now_ms - last_ms < profile.period_ms() / 2 => batch,
            _ => now_ms,
        };
        self.newest = Some((batch, now_ms));
        batch
    }
}
