//! The mistakes that the judge of `claim` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::reason::{Explain, Reason, dropped_zone};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    ClaimedSeveral,
    Waited,
    ClaimedTwice,
    NotDue,
    NotClaimed,
    NotEarliest,
    NotWritten,
    WrongReply,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, answer: &str) -> Reason {
        if let (Rule::NotDue | Rule::NotClaimed, Some(why)) = (self, dropped_zone(condition, answer)) {
            return ("zone-less time", why);
        }
        match (condition, self) {
            (Condition::OtherPlans | Condition::ManyRows, Rule::ClaimedSeveral) => (
                "claimed several",
                "One statement claimed more than one tick: under this query plan the sub-select runs once per row. Pick \
                 the tick in a part of the statement that runs only once under every plan.",
            ),
            (Condition::EqualTimes, Rule::ClaimedSeveral) => (
                "claimed several",
                "Two ticks have the same `fire_at`, and your statement claimed both. Select the tick by its id, which is \
                 unique.",
            ),
            (_, Rule::ClaimedSeveral) => ("claimed several", "One statement claimed more than one tick."),
            (_, Rule::Waited) => (
                "waited",
                "A's claim is not committed yet, and B waits for that commit instead of taking the next tick. As a result, \
                 all replicas queue behind the slowest one.",
            ),
            (Condition::RivalAfterRead, Rule::ClaimedTwice) => (
                "claimed twice",
                "B saw that the tick was due, but A claimed it before B locked the row, so both got it. Check the tick's \
                 state in the part of your statement that locks the row.",
            ),
            (_, Rule::ClaimedTwice) => ("claimed twice", "Two replicas were given the same tick."),
            (Condition::ManyRows, Rule::NotClaimed) => (
                "free slot not claimed",
                "Another replica has locked most ticks, but the last ones are free. A statement that looks only at the \
                 first few rows misses the free ticks. Skip every locked row, however many there are.",
            ),
            (Condition::RowRewritten, Rule::NotClaimed) => (
                "free slot not claimed",
                "The tick was free again, but its row had been rewritten since your statement began. Every update gives a \
                 row a new `ctid` and a new `xmin`, so find the row that you picked by its id.",
            ),
            (_, Rule::NotDue) => ("not due", "The statement claimed a tick that is not due yet."),
            (_, Rule::NotEarliest) => (
                "not the earliest",
                "Your statement must claim the earliest tick that is due and free. It skipped an earlier tick, or took one \
                 that was not free.",
            ),
            (_, Rule::NotClaimed) => {
                ("free slot not claimed", "A tick was due and free, and the statement did not take it.")
            }
            (_, Rule::NotWritten) => (
                "claim not written",
                "Your statement did not record the claim correctly. It must set `state`, `claimed_by` and `token` in the \
                 claimed tick's row, and change no other row.",
            ),
            (_, Rule::WrongReply) => (
                "answer",
                "Your statement must return one row with the claimed tick's id in the first column, or no row if no tick \
                 is free.",
            ),
        }
    }
}
