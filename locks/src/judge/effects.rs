//! The number of accepted effects of each slot. Duplicates are judged separately from overlaps, because a
//! lock does not prevent duplicates.
//!
//! If any effect of a slot counts, all of them do: a second effect is a duplicate even if the first one was sent by an
//! attempt that does not count.

use std::collections::{BTreeMap, BTreeSet};

use super::View;
use crate::ids::Slot;

pub(super) fn count(view: &View) -> BTreeMap<Slot, u32> {
    let accepted = &view.facts.accepted;
    let counted = accepted.iter().filter(|effect| view.counts(&effect.attempt) && effect.at.until_us >= view.done_us);
    let slots: BTreeSet<&Slot> = counted.map(|effect| &effect.slot).collect();
    let mut effects = BTreeMap::new();
    for effect in accepted.iter().filter(|effect| slots.contains(&effect.slot)) {
        *effects.entry(effect.slot.clone()).or_default() += 1;
    }
    effects
}
