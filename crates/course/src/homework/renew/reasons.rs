//! The mistakes that the judge of `renew` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::reason::{Explain, ROUNDED_TIME, Reason};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    ChangedOther,
    CreatedKey,
    LostOwn,
    Shortened,
    TooShort,
    SlightlyShort,
    TooLong,
    AddedUp,
    NoRefusal,
    WrongDeadline,
    TextReply,
    RefusedOwn,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, _: &str) -> Reason {
        match (condition, self) {
            (Condition::UnevenTimes, Rule::SlightlyShort | Rule::TooLong | Rule::Shortened | Rule::WrongDeadline) => {
                ROUNDED_TIME
            }
            (Condition::LastMoment, Rule::TooShort | Rule::RefusedOwn | Rule::LostOwn) => (
                "not renewed",
                "A's lease was almost over, but the key still held A's token. So nobody else has had the lock, and the \
                 renewal must succeed.",
            ),
            (_, Rule::RefusedOwn) => (
                "wrong deadline",
                "The key holds the caller's token, but your script returned 0, so the holder believes that it has lost \
                 the lock. A key that already lasts long enough counts as renewed.",
            ),
            (Condition::LookAlikeNames, Rule::ChangedOther) => (
                "changed another lock",
                "Your script changed a lock that it was not asked to renew. Use the key exactly as it is given.",
            ),
            (_, Rule::ChangedOther) => (
                "changed another's lock",
                "The key did not hold the caller's token, but your script changed the key or its expiry.",
            ),
            (_, Rule::CreatedKey) => (
                "created a key",
                "A renewal must not create a missing key. The lease has already ended, so another replica may have taken \
                 the lock, done the work and released the lock in the meantime.",
            ),
            (_, Rule::LostOwn) => ("lost its own lock", "After a renewal, the key must still hold the caller's token."),
            (_, Rule::Shortened) => (
                "shortened the lease",
                "Your script shortened the key's expiry. The replica relies on the longer lease that it already has, so a \
                 delayed renewal must not shorten it.",
            ),
            (_, Rule::TooShort | Rule::SlightlyShort) => (
                "not renewed",
                "After a renewal, the key must last for at least the requested lease, however long that is.",
            ),
            (_, Rule::AddedUp) => (
                "retries add up",
                "Your script added the lease to the time that was left, so the expiry moves further out with every \
                 renewal and retry. If A crashes now, all other replicas wait longer than one lease.",
            ),
            (_, Rule::TooLong) => (
                "lease too long",
                "Your script set the key's expiry later than requested. If the holder crashes, all other replicas wait too \
                 long.",
            ),
            (_, Rule::NoRefusal) => (
                "no refusal",
                "The caller does not hold the lock. Return the integer 0, so that the caller stops its work.",
            ),
            (_, Rule::TextReply) => (
                "not a number",
                "Your script returned a string, but the caller needs the deadline as a number. Lua's arithmetic gives \
                 one, so return it without tostring(…).",
            ),
            (_, Rule::WrongDeadline) => (
                "wrong deadline",
                "Return the lease's deadline on the replica's clock: the time at which the request was sent, plus the \
                 lease. If the reply arrives late, a duration or a plain “yes” may no longer be true.",
            ),
        }
    }
}
