//! The mistakes that the judge of `fence` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::reason::{Explain, Reason};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    StaleAccepted,
    Rejected,
    TakeoverSlipped,
    NotWritten,
    WrongReply,
    TouchedWhenRejecting,
    AcceptedBeforeNewerWrote,
    AcceptedUngrantedToken,
    AcceptedUnknownLock,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, _: &str) -> Reason {
        match (condition, self) {
            (_, Rule::TouchedWhenRejecting) => (
                "wrote although it rejected",
                "Your statement rejected the write, but changed the lock's row. A former holder must change nothing.",
            ),
            (Condition::Ordinary, Rule::AcceptedBeforeNewerWrote) => (
                "stale accepted before the newer wrote",
                "Your statement accepted A's write after B had taken over the lock. B had not written yet, so the ledger \
                 alone cannot show that A's fencing token is outdated.",
            ),
            (Condition::SameReplica, Rule::AcceptedBeforeNewerWrote) => (
                "accepted the same replica's older grant",
                "A acquired the lock twice, and your statement accepted a write with the fencing token of the first grant. \
                 Compare fencing tokens, not holder names.",
            ),
            (Condition::LookAlikeNames, Rule::NotWritten) => (
                "not written",
                "The ledger entry differs from the write. Store the lock's name and the tick exactly as they are given.",
            ),
            (Condition::OtherLocks | Condition::LookAlikeNames, _) => (
                "mixed up two locks",
                "Each lock has its own fencing tokens. Check that of the lock that this write belongs to.",
            ),
            (_, Rule::AcceptedUngrantedToken) => (
                "accepted an epoch that was never granted",
                "The write's fencing token is larger than the lock's newest, so it was never granted to any replica.",
            ),
            (_, Rule::AcceptedUnknownLock) => (
                "accepted for a lock nobody took",
                "The lock has no row, so it was never granted, and nothing may be written.",
            ),
            (Condition::Repeated, Rule::Rejected) => (
                "own second write rejected",
                "A holder may write more than once while it has the lock. Accept a write that has the same fencing token \
                 as the previous one.",
            ),
            (Condition::RivalUncommitted, Rule::Rejected) => (
                "rejected for an undone takeover",
                "B's takeover was rolled back, so A was still the newest holder. Wait until B's transaction ends before \
                 you accept or reject A's write.",
            ),
            (Condition::RivalUncommitted, Rule::AcceptedBeforeNewerWrote) => (
                "compared before it waited",
                "B's takeover was committed while your statement waited for the lock's row. A fencing token read before \
                 that wait, or in another sub-select, is outdated. Compare it in the same SELECT that locks the row.",
            ),
            (_, Rule::StaleAccepted | Rule::AcceptedBeforeNewerWrote) => (
                "stale accepted",
                "The write carries a fencing token that is not the lock's newest. Another holder has acquired the lock in \
                 the meantime.",
            ),
            (Condition::RivalAfterRead | Condition::BothBeforeWrite, Rule::Rejected) => (
                "current write rejected",
                "The holder sent two writes at the same time, and your statement rejected one of them. Both carry the \
                 newest fencing token, so wait for the lock's row instead of skipping it.",
            ),
            (_, Rule::Rejected) => (
                "current write rejected",
                "The write carries the lock's newest fencing token, so it must be accepted. Even after its lease has \
                 expired, a replica stays the newest holder until another one takes the lock.",
            ),
            (_, Rule::TakeoverSlipped) => (
                "takeover slipped between check and commit",
                "The fencing token passed your check, but another replica took over the lock before A committed its write. \
                 Keep the row that you check locked until the transaction ends.",
            ),
            (_, Rule::NotWritten) => {
                ("not written", "The statement's result does not match what it wrote to the ledger.")
            }
            (_, Rule::WrongReply) => (
                "answer",
                "Your statement must return one row with the ledger entry's id in the first column if it accepts the \
                 write, and no row if it rejects the write.",
            ),
        }
    }
}
