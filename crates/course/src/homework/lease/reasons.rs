//! The mistakes that the judge of `lease` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::reason::{self, Explain, Reason, dropped_zone};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    WrongReply,
    NotWritten,
    OtherRowChanged,
    EpochNotIncreased,
    TakenWhileValid,
    WrongLength,
    LengthSlightlyOff,
    NotInserted,
    ExpiredNotTaken,
    TakenAgain,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, answer: &str) -> Reason {
        let uses = |names: &[&str]| reason::uses(answer, names);
        if let Some(why) = dropped_zone(condition, answer) {
            let is_hours = condition == Condition::TimeZones;
            return (if is_hours { "zone-less time (hours)" } else { "zone-less time (one hour)" }, why);
        }
        match (condition, self) {
            (_, Rule::WrongReply) => (
                "answer",
                "If your statement takes the lease, it must return one row with `token` and `epoch`. If the lease is \
                 already held, the statement must return no row and change nothing. The caller has no other way to know \
                 whether it holds the lease.",
            ),
            (_, Rule::NotWritten) => {
                ("not written", "The statement's result does not match what it wrote to the lease's row.")
            }
            (_, Rule::OtherRowChanged) => (
                "another lock touched",
                "The statement changed another lock's row, or changed a row although it did not acquire the lease.",
            ),
            (Condition::RivalUncommitted, Rule::EpochNotIncreased) if uses(&["select"]) => (
                "same epoch twice after waiting",
                "B got the same fencing token as A. After B had waited for A's transaction, Postgres read the locked row \
                 again. It did not rerun your sub-select, so B computed its fencing token from the old value.",
            ),
            (_, Rule::EpochNotIncreased) => (
                "epoch not increased",
                "Whoever takes the lease needs a larger fencing token than every earlier holder of this lock. \
                 Otherwise the writes of an old holder cannot be recognised.",
            ),
            (Condition::WrongClock | Condition::Random, _) if uses(&["$5"]) => (
                "application clock",
                "Your statement relies on `$5`, the caller's own clock, and that clock was wrong. A replica's clock can be \
                 ahead or behind by any amount, so the replicas disagree on when a lease ends.",
            ),
            (Condition::OldTransaction, _) if uses(&["now"]) => (
                "now() stands still in an old transaction",
                "A's transaction had been open for a while, and now() still returned the time at which it began.",
            ),
            (Condition::OldTransaction, _)
                if uses(&["current_timestamp", "transaction_timestamp", "localtimestamp"]) =>
            {
                (
                    "the transaction's time stands still",
                    "A's transaction had been open for a while, and your statement still used the time at which it began.",
                )
            }
            (Condition::RivalUncommitted | Condition::BothBeforeWrite, Rule::TakenWhileValid) => (
                "both hold",
                "B's check did not see that A had taken the lease, because A had not committed yet. After waiting for A, \
                 B took the lease anyway.",
            ),
            (Condition::RivalAfterRead, Rule::TakenWhileValid) => (
                "both hold",
                "B saw an expired lease, but A took it over before B locked the row, so both hold the lease. Check the \
                 expiry in the part of your statement that locks the row.",
            ),
            (Condition::LookAlikeNames, Rule::NotInserted) => (
                "mixed up two locks",
                "The requested lock was free, but your statement mistook it for a held lock with a similar name. Two \
                 names are the same lock only if they are exactly equal, so use the name as it is given.",
            ),
            (Condition::UnevenTimes, Rule::NotInserted)
            | (Condition::OtherLocks, Rule::NotInserted | Rule::ExpiredNotTaken) => (
                "another lock decided",
                "The requested lock was free, but your statement did not take it, because it looked at another lock's row. \
                 Check only the row of the requested lock.",
            ),
            (_, Rule::TakenWhileValid) => {
                ("taken while live", "The lease had not expired, and the statement gave it to another replica.")
            }
            (_, Rule::TakenAgain) => (
                "taken while live",
                "The lease was still valid, and your statement gave it again to a caller with the holder's name. That \
                 caller may be the next tick, or another replica with the same name, so two jobs would run at once.",
            ),
            (Condition::UnevenTimes, Rule::LengthSlightlyOff) => ("lease length", reason::ROUNDED_TIME.1),
            (_, Rule::WrongLength | Rule::LengthSlightlyOff) => (
                "lease length",
                "The lease must begin when your statement runs, and last as long as `$4` says, however long that is.",
            ),
            (_, Rule::NotInserted) => (
                "no row yet",
                "The lock was never taken before, so there is no row to update. The statement must insert it.",
            ),
            (_, Rule::ExpiredNotTaken) => {
                ("expired never taken", "The lease had expired, but your statement did not give it to the caller.")
            }
        }
    }
}
