//! The mistakes that the judge of `release` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::reason::{Explain, Reason};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    FreedOther,
    Extended,
    ChangedOtherLease,
    CreatedKey,
    NotFreed,
    WrongReply,
    FalseSuccess,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, _: &str) -> Reason {
        match (condition, self) {
            (Condition::RivalAfterRead, Rule::FreedOther) => (
                "freed another's, acquired between two steps",
                "Between your two scripts, A's lease expired and B acquired the lock. The second script relied on an \
                 outdated check and deleted B's key.",
            ),
            (_, Rule::Extended) => (
                "made its own lease longer",
                "Your first script extends A's lease. If A crashes before the second script, all other replicas wait \
                 longer. The extension is not safe either: A can pause for longer than any lease, and then release another \
                 replica's lock.",
            ),
            (Condition::LookAlikeTokens, Rule::FreedOther) => (
                "freed another's (look-alike token)",
                "B's token is similar to A's, but not equal. Compare all bytes of the tokens as they are, without \
                 trimming, converting or matching them as patterns.",
            ),
            (Condition::SameReplica, Rule::FreedOther) => (
                "freed the newer grant of the same replica",
                "The replica acquired the lock a second time, with a new token. A release with its old token must not \
                 free the lock.",
            ),
            (Condition::OtherLocks | Condition::LookAlikeNames, Rule::FreedOther) => {
                ("freed another lock", "The script freed a lock that it was not asked to free.")
            }
            (
                Condition::Random | Condition::NoExpiry | Condition::UnevenTimes | Condition::LastMoment,
                Rule::FreedOther,
            ) => ("freed another's", "Your script deleted a lock whose token was not the caller's."),
            (_, Rule::FreedOther) => {
                ("freed another's", "A's lease had expired and B held the lock. A's release freed B's lock.")
            }
            (_, Rule::ChangedOtherLease) => {
                ("changed another's lease", "Your script changed the expiry of a lock that is not the caller's.")
            }
            (_, Rule::FalseSuccess) => (
                "answer",
                "Your script returned 1 although it freed nothing: the key was gone, or belonged to somebody else. Return \
                 0 then, so that the replica learns that it no longer had the lock.",
            ),
            (_, Rule::CreatedKey) => ("made a key", "A release must not create keys."),
            (_, Rule::NotFreed) => {
                ("own lock not freed", "The replica held the lock, but its release did not free it.")
            }
            (_, Rule::WrongReply) => (
                "answer",
                "Return the integer 1 if the script freed the lock, and the integer 0 otherwise. Do not return nil, a \
                 string or a boolean.",
            ),
        }
    }
}
