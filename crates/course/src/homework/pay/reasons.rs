//! The mistakes that the judge of `pay` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::reason::{Explain, Reason};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    NewKey,
    SharedKey,
    NotOpen,
    NotPaid,
    NotWritten,
    WrongReply,
    ClockInKey,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, _: &str) -> Reason {
        match (condition, self) {
            (_, Rule::ClockInKey) => (
                "key depends on the clock",
                "Your key is computed from the clock. If the crash comes just before that part of the time changes, \
                 even if that happens only on New Year's Eve, the retry gets a different key, and the bank pays \
                 twice.",
            ),
            (Condition::LookAlikeNames, Rule::SharedKey) => (
                "two invoices, one key",
                "Your key shortens or changes the customer or the number, so two different invoices got the same key. The \
                 bank treated the second one as a retry, and never paid it.",
            ),
            (Condition::SearchedKeys, Rule::SharedKey) => (
                "key too short",
                "Your key has too few possible values. The grader tried many invoices, and these two got the same \
                 key, so the bank never paid the second one. With 32 bits, that takes only about 80,000 invoices. Use \
                 the full customer name and invoice number, or all of a long hash.",
            ),
            (Condition::RowRewritten, Rule::NewKey) => (
                "key changes with the row",
                "The invoice was imported again after the crash, with a new id and amount. Your key changed with the \
                 row, so the bank paid the same invoice twice.",
            ),
            (_, Rule::NewKey) => (
                "paid twice",
                "The bank had paid before the crash, and the rollback did not undo that. The next attempt used a \
                 different key, so the bank paid again.",
            ),
            (_, Rule::SharedKey) => (
                "two invoices, one key",
                "Two different invoices got the same key. The bank treated the second invoice as a retry, and never paid \
                 it.",
            ),
            (Condition::RivalUncommitted | Condition::BothBeforeWrite, Rule::NotOpen) => (
                "checked before it waited",
                "A paid the invoice while B's statement waited for the row, and then B paid it again. Check `paid` in the \
                 update itself, or in a select that locks the row.",
            ),
            (_, Rule::NotOpen) => (
                "paid without an open invoice",
                "Your statement returned an invoice that is already paid or does not exist. Check `paid`: the bank forgets \
                 idempotency keys after a day, so the key alone does not prevent a second payment.",
            ),
            (_, Rule::NotPaid) => (
                "not paid",
                "The invoice is open and no other replica is paying it, but your statement returned no row.",
            ),
            (_, Rule::NotWritten) => {
                ("not written", "Your statement must mark the invoice that it returns as paid, and no other invoice.")
            }
            (_, Rule::WrongReply) => (
                "answer",
                "Return one row with two columns: a key that is not empty, and the invoice's amount in cents.",
            ),
        }
    }
}
