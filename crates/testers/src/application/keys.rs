//! The idempotency keys that the bank has seen in one run.

use std::collections::BTreeMap;

use domain::ids::Slot;

#[derive(Default)]
pub(super) struct IdempotencyKeys {
    id_by_key: BTreeMap<String, usize>,
    payment_by_id: BTreeMap<usize, Slot>,
}

/// What a key has paid for before.
pub(super) enum EarlierUse {
    SamePayment,
    OtherTick,
    OtherItem,
}

impl IdempotencyKeys {
    /// A small id, which is equal for equal keys. The log has these ids, because a key can be long.
    pub(super) fn id_of(&mut self, key: &str) -> usize {
        let next_id = self.id_by_key.len();
        *self.id_by_key.entry(key.to_owned()).or_insert(next_id)
    }

    /// Uses up the key for this payment, unless it has been used before.
    pub(super) fn pay(&mut self, key: &str, slot: &Slot) -> Result<(), EarlierUse> {
        let id = self.id_of(key);
        match self.payment_by_id.get(&id) {
            Some(earlier) if earlier == slot => Err(EarlierUse::SamePayment),
            Some(earlier) if earlier.schedule == slot.schedule => Err(EarlierUse::OtherTick),
            Some(_) => Err(EarlierUse::OtherItem),
            None => {
                self.payment_by_id.insert(id, slot.clone());
                Ok(())
            }
        }
    }
}

impl EarlierUse {
    /// `None` for a repeat, which is what keys are for.
    pub(super) fn warning(&self) -> Option<&'static str> {
        match self {
            EarlierUse::SamePayment => None,
            EarlierUse::OtherTick => Some(
                "Two ticks had the same idempotency key, so the bank refused the later one. Make the key from the \
                 planned time of the tick, and send that time as `slot`.",
            ),
            EarlierUse::OtherItem => Some(
                "Two items had the same idempotency key, so the bank refused the later one. Make the key from the \
                 item, and from the planned time of the tick if there is one.",
            ),
        }
    }
}
