//! The idempotency keys that the bank has seen in one run.

use std::collections::BTreeMap;

use domain::ids::Slot;

#[derive(Default)]
pub(super) struct IdempotencyKeys {
    numbers: BTreeMap<String, usize>,
    paid_for: BTreeMap<usize, Slot>,
}

/// What a key has paid for before.
pub(super) enum EarlierUse {
    SamePayment,
    OtherTick,
    OtherItem,
}

impl IdempotencyKeys {
    /// Equal keys get equal numbers. The log has these, because a key can be long.
    pub(super) fn number(&mut self, key: &str) -> usize {
        let next = self.numbers.len();
        *self.numbers.entry(key.to_owned()).or_insert(next)
    }

    /// Uses up the key for this payment, unless it has been used before.
    pub(super) fn pay(&mut self, key: &str, slot: &Slot) -> Result<(), EarlierUse> {
        let number = self.number(key);
        match self.paid_for.get(&number) {
            Some(earlier) if earlier == slot => Err(EarlierUse::SamePayment),
            Some(earlier) if earlier.schedule == slot.schedule => Err(EarlierUse::OtherTick),
            Some(_) => Err(EarlierUse::OtherItem),
            None => {
                self.paid_for.insert(number, slot.clone());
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
                 item and the planned time of the tick.",
            ),
        }
    }
}
