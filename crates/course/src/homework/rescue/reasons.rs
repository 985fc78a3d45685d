//! The mistakes that the judge of `rescue` can find, and what the learner reads about each.

use crate::homework::conditions::Condition;
use crate::homework::reason::{Explain, ROUNDED_TIME, Reason, dropped_zone};

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    RescuedLive,
    RescuedUnclaimed,
    DeadClaimLeft,
    Waited,
    NotWritten,
    WrongReply,
}

impl Explain for Rule {
    fn reason(&self, condition: Condition, answer: &str) -> Reason {
        if let Some(why) = dropped_zone(condition, answer) {
            return ("zone-less time", why);
        }
        match (condition, self) {
            (Condition::UnevenTimes, Rule::RescuedLive | Rule::DeadClaimLeft) => ROUNDED_TIME,
            (Condition::LongTime, Rule::RescuedLive | Rule::DeadClaimLeft) => (
                "long limit misjudged",
                "Your statement misjudges a heartbeat when the limit is a month. Compare the heartbeat's full age \
                 with the full limit, without a cap and without dropping the days.",
            ),
            (Condition::ManyRows, Rule::DeadClaimLeft) => (
                "dead claim left",
                "Your statement rescued only some of the dead claims. The task asks for every one, so your statement \
                 must not have a `limit`.",
            ),
            (Condition::WrongClock, Rule::RescuedLive | Rule::DeadClaimLeft) => (
                "application clock",
                "The clock of the replica that runs your statement is wrong. Heartbeats carry the database's time, so \
                 compare them with the database's clock.",
            ),
            (Condition::RivalAfterRead, Rule::RescuedLive | Rule::RescuedUnclaimed) => (
                "checked before it locked",
                "The worker changed its row after your statement had read it. When a row has changed, Postgres rechecks \
                 only the conditions of the SELECT that locks the row. Put all conditions in that SELECT.",
            ),
            (Condition::RowRewritten, Rule::DeadClaimLeft) => (
                "dead claim left",
                "The claim was still dead, but its row had been rewritten since your statement began. Every update gives a \
                 row a new `ctid` and a new `xmin`, so find the rows that you picked by their ids.",
            ),
            (_, Rule::RescuedLive) => (
                "rescued live work",
                "Your statement requeued the tick of a live worker, whose last heartbeat is recent. The tick would now run \
                 twice.",
            ),
            (_, Rule::RescuedUnclaimed) => (
                "rescued a slot without a claim",
                "Your statement may requeue only claimed ticks. A finished tick also has an old heartbeat, but it must not \
                 run again.",
            ),
            (_, Rule::DeadClaimLeft) => (
                "dead claim left",
                "Your statement did not requeue a dead worker's tick, or did not return the tick's id. That tick would \
                 never run.",
            ),
            (_, Rule::Waited) => (
                "waited",
                "Your statement waited for a locked row. One worker that hangs inside a transaction would stop all \
                 rescues.",
            ),
            (_, Rule::NotWritten) => (
                "not written",
                "For each tick that you return, set `state` to 'due' and clear `claimed_by` and `token`. Change no other \
                 tick. If the token stays, the old worker could come back and still finish the tick.",
            ),
            (_, Rule::WrongReply) => (
                "answer",
                "Return one row for each tick that this statement rescued, with the tick's id in the first column.",
            ),
        }
    }
}
