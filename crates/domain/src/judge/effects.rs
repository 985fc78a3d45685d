//! Counts the accepted effects of each slot. Duplicates are judged separately from overlaps, because a lock does not
//! stop two replicas from running one slot in turn.
//!
//! If one effect of a slot is in the judged period, all effects of that slot are counted. A second effect is a
//! duplicate even if the first one predates the period.

use std::collections::{BTreeMap, BTreeSet};

use super::FactsView;
use crate::ids::Slot;

pub(super) fn count(view: &FactsView) -> BTreeMap<Slot, u32> {
    let accepted = &view.facts.accepted;
    let in_period = accepted
        .iter()
        .filter(|effect| view.is_in_period(&effect.attempt) && effect.at.until_us >= view.findings_since_us);
    let judged_slots: BTreeSet<&Slot> = in_period.map(|effect| &effect.slot).collect();
    let mut effects_per_slot = BTreeMap::new();
    for effect in accepted.iter().filter(|effect| judged_slots.contains(&effect.slot)) {
        *effects_per_slot.entry(effect.slot.clone()).or_default() += 1;
    }
    effects_per_slot
}
