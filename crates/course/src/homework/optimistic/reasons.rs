//! The mistakes that the judge of `optimistic` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::reason::{Explain, Reason, uses, without_comments_and_quotes};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    ClaimedChanged,
    NotClaimed,
    /// The statement has changed a row, and returned none.
    NoReply,
    WrongReply,
    NotWritten,
    OtherRowChanged,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, sql: &str) -> Reason {
        match (condition, self) {
            (
                Condition::RivalUncommitted | Condition::RivalAfterRead | Condition::BothBeforeWrite,
                Rule::ClaimedChanged,
            ) => (
                "claimed twice",
                "Both replicas got the tick. B compared the version before A's claim was committed, and never again. \
                 Compare it in the update's own `where`, which Postgres checks again after it has waited.",
            ),
            (Condition::RowRewritten, Rule::ClaimedChanged) if has_sub_select(sql) && uses(sql, &["$2"]) => (
                "claimed a changed tick",
                "The tick was claimed and given back after A had read it, and your statement claimed it anyway. A \
                 sub-select sees the row as it was when the statement began. Compare the version in the update's own \
                 `where`, which Postgres checks again on the latest row.",
            ),
            (Condition::RowRewritten, Rule::ClaimedChanged) => (
                "claimed a changed tick",
                "The tick was claimed and given back after A had read it, and your statement claimed it anyway. \
                 The state is 'due' again, so only the version shows that it has changed.",
            ),
            (_, Rule::ClaimedChanged) => (
                "claimed a changed tick",
                "No row has this id and exactly this version, but your statement reported a claim. The replica would \
                 pay a tick that is not its own.",
            ),
            (Condition::RivalUncommitted, Rule::NotClaimed) => (
                "free slot not claimed",
                "A's claim was rolled back, but B had already given up, so nobody pays the tick. Wait for a locked \
                 row instead of skipping it.",
            ),
            (_, Rule::NotClaimed) if uses(sql, &["returning"]) => (
                "free slot not claimed",
                "The tick still had the version that the replica had read, but your `where` matched no row. Check each \
                 of its conditions against the row. The state of a free tick is 'due'.",
            ),
            (_, Rule::NotClaimed) => (
                "free slot not claimed",
                "The tick still had the version that the replica had read, but your statement neither claimed it nor \
                 returned a row.",
            ),
            (_, Rule::NoReply) => (
                "answer",
                "Your statement changed the tick but returned no row, so the replica believes that it did not get it. \
                 An update returns a row only with `returning`.",
            ),
            (_, Rule::WrongReply) => (
                "answer",
                "Raise the version by exactly one, and return the new one in the first column. If it stays the same, \
                 the next replica gets the tick too.",
            ),
            (_, Rule::NotWritten) => (
                "claim not written",
                "A claim sets `state` to 'claimed' and `claimed_by` to the replica's name, and raises `version` by \
                 one.",
            ),
            (_, Rule::OtherRowChanged) => (
                "changed another tick",
                "Your statement changed a row that it was not allowed to claim. Only the row with this id and this \
                 version may change.",
            ),
        }
    }
}

fn has_sub_select(sql: &str) -> bool {
    without_comments_and_quotes(sql).to_lowercase().split_whitespace().collect::<String>().contains("(select")
}
