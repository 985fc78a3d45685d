//! The mistakes that the judge of `fence` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::reason::{Explain, Reason, without_comments_and_quotes};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    StaleAccepted,
    Rejected,
    TakeoverBeforeCommit,
    NotWritten,
    WrongReply,
    TouchedWhenRejecting,
    AcceptedBeforeNewerWrote,
    AcceptedUngrantedToken,
    AcceptedUnknownLock,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, sql: &str) -> Reason {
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
                "A acquired the lock twice, and your statement accepted a write with the first of its fencing tokens. \
                 Compare fencing tokens, not holder names.",
            ),
            (Condition::LookAlikeNames, Rule::NotWritten) => (
                "not written",
                "The ledger entry differs from the write. Store the lock's name and the tick exactly as they are given.",
            ),
            (Condition::OtherLocks | Condition::LookAlikeNames, _) => (
                "mixed up two locks",
                "Each lock has its own fencing tokens. Compare the write's fencing token only with that of its own \
                 lock.",
            ),
            (_, Rule::AcceptedUngrantedToken) => (
                "accepted an epoch that was never granted",
                "The write's fencing token is larger than the lock's newest, so no replica ever got it.",
            ),
            (_, Rule::AcceptedUnknownLock) => (
                "accepted for a lock nobody took",
                "The lock has no row, so nobody ever took it, and nothing may be written.",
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
            (_, Rule::TakeoverBeforeCommit) => {
                ("takeover slipped between check and commit", why_takeover_did_not_wait(sql))
            }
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

fn why_takeover_did_not_wait(sql: &str) -> &'static str {
    let code = without_comments_and_quotes(sql).to_lowercase().split_whitespace().collect::<Vec<_>>().join(" ");
    if ["for share", "for update", "for no key update"].iter().any(|clause| code.contains(clause)) {
        "B took over the lock before A had committed its write, so your locking clause did not reach the lock's row. \
         Postgres locks only the rows that it really reads, and never runs a `with` select or a sub-select whose result \
         nothing uses. Lock the row in the same select that compares the fencing token."
    } else if code.contains("for key share") {
        "B took over the lock before A had committed its write. `for key share` is too weak to prevent that: it only keeps \
         others from deleting the row or changing its key, and a takeover changes other columns."
    } else {
        "The fencing token passed your check, but B took over the lock before A had committed its write. So A's write \
         arrives as that of a former holder. Nothing in your statement made B wait."
    }
}
