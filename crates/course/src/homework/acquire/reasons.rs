//! The mistakes that the judge of `acquire` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::reason::{Explain, ROUNDED_TIME, Reason};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    NotTaken,
    WrongToken,
    NoExpiry,
    WrongLease,
    Overwritten,
    ChangedLease,
    AddedExpiry,
    OtherKey,
    FalseSuccess,
    FalseRefusal,
    WrongReply,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, _: &str) -> Reason {
        match (condition, self) {
            (_, Rule::NotTaken) => (
                "free lock not taken",
                "The lock was free, but your script did not create its key. If you look first, remember that GET \
                 gives you `false` for a missing key, not `nil`, and that 0 counts as true.",
            ),
            (_, Rule::WrongToken) => (
                "token not stored",
                "The key must hold exactly your token. That is how you will later tell your own lock from somebody \
                 else's.",
            ),
            (_, Rule::NoExpiry) => (
                "lock never expires",
                "Your key has no expiry. If its holder crashes, nobody ever gets the lock again.",
            ),
            (Condition::UnevenTimes, Rule::WrongLease) => ROUNDED_TIME,
            (_, Rule::WrongLease) => (
                "lease length",
                "The key must last as long as the lease in ARGV[2]. That is in milliseconds, as are PX and PEXPIRE, \
                 while EX and EXPIRE count seconds.",
            ),
            (_, Rule::Overwritten) => (
                "took a busy lock",
                "The lock was busy, and your script replaced or removed the holder's key. Now two replicas can run \
                 the job at once.",
            ),
            (_, Rule::ChangedLease) => (
                "changed another's lease",
                "The lock was busy, but your script changed its expiry. If every loser does that, the lock of a \
                 crashed holder never runs out.",
            ),
            (_, Rule::AddedExpiry) => (
                "changed another's lease",
                "The lock was busy, and your script gave the holder's key an expiry. A loser must change nothing: that \
                 holder may still be working, and would lose its lock without knowing.",
            ),
            (_, Rule::OtherKey) => (
                "changed another lock",
                "Your script changed a key that it was not asked for. Use KEYS[1] exactly as it is given.",
            ),
            (_, Rule::FalseSuccess) => (
                "answer",
                "The lock was busy, but your script returned 1, so both replicas run the job. In Lua, 0 counts as \
                 true, and `false` is not equal to `nil`.",
            ),
            (_, Rule::FalseRefusal) => (
                "answer",
                "Your script took the lock, but returned 0, so nobody runs the job. A successful SET replies with a \
                 table, which counts as true, but equals neither 'OK' nor 1.",
            ),
            (_, Rule::WrongReply) => (
                "answer",
                "Return the integer 1 if you got the lock, and the integer 0 if it is busy. Redis turns `false` or a \
                 missing `return` into nil, and the reply of SET into the text OK.",
            ),
        }
    }
}
