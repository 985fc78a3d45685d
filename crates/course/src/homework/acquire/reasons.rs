//! The mistakes that the judge of `acquire` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::lua_error::uses_command;
use crate::homework::reason::{Explain, ROUNDED_TIME, Reason};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    NotTaken,
    WrongToken,
    NoExpiry,
    LeaseTooShort,
    LeaseTooLong,
    LeaseSlightlyOff,
    Overwritten,
    ChangedLease,
    AddedExpiry,
    OtherKey,
    FalseSuccess,
    FalseRefusal,
    WrongReply,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, script: &str) -> Reason {
        match (condition, self) {
            (_, Rule::NotTaken) => ("free lock not taken", why_not_taken(script)),
            (_, Rule::WrongToken) => (
                "token not stored",
                "The key must hold exactly your token. That is how you will later tell your own lock from somebody \
                 else's.",
            ),
            (_, Rule::NoExpiry) => (
                "lock never expires",
                "Your key has no expiry. If its holder crashes, nobody ever gets the lock again.",
            ),
            (Condition::UnevenTimes, Rule::LeaseSlightlyOff) => ROUNDED_TIME,
            (_, Rule::LeaseSlightlyOff) => (
                "lease length",
                "Your key's expiry is off from the lease in ARGV[2] by a fraction of a second. Use the lease as it \
                 is.",
            ),
            (_, Rule::LeaseTooShort) => (
                "lease length",
                "Your key expires before the lease in ARGV[2] is over. The holder counts on the whole lease, however \
                 long it is, so another replica can get the lock while the holder is still working.",
            ),
            (_, Rule::LeaseTooLong) => (
                "lease length",
                "Your key lasts longer than the lease in ARGV[2]. If its holder crashes, the other replicas wait too long.",
            ),
            (Condition::UnevenTimes | Condition::LastMoment, Rule::Overwritten) => (
                "took a busy lock",
                "A's lease was almost over, and your script treated the lock as free. But A may work until its lease \
                 ends, so now two replicas can run the job at once. A lock is busy for as long as its key exists.",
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
                "Your script changed a key other than the one it was given. Use KEYS[1] exactly as it is given.",
            ),
            (_, Rule::FalseSuccess) => {
                ("answer", "The lock was busy, but your script returned 1, so both replicas run the job.")
            }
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

fn why_not_taken(script: &str) -> &'static str {
    if uses_command(script, &["xx"]) {
        "The lock was free, but your script did not create its key. With XX, SET writes only a key that exists already. \
         NX is its opposite."
    } else if uses_command(script, &["pttl", "ttl"]) {
        "The lock was free, but your script did not create its key. PTTL and TTL reply with -2 for a missing key, and \
         with -1 for a key that never expires."
    } else {
        "The lock was free, but your script did not create its key."
    }
}
