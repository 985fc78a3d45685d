//! The puzzle of step 4: a replica without an answer cannot know whether its request took effect.

use domain::action::Direction;
use domain::action::NextMove::{CleanUp, Pay, Release, Run};
use domain::event::Fault;
use domain::ids::Endpoint;
use domain::tool::PuzzleTool;

use super::moves::{ACQUIRE, fire};
use super::{A, Approach, B, Move, PlayedTick, Puzzle, PuzzleStatus, without_lease_check, without_retry};

const REDIS: &[Endpoint] = &[Endpoint::Redis(1)];

pub(super) const PUZZLE: Puzzle = Puzzle {
    id: "lost-message",
    goal: "Lose one message, so that nobody pays",
    situation: "Step lets a message through, and the other two buttons lose it on its way there or back.",
    setup: || without_lease_check(without_retry("redis-set-nx")),
    opening: || vec![fire()],
    tools: &[PuzzleTool::LoseMessage],
    approaches: &[LOST_REPLY_APPROACH, LOST_PAYMENT_APPROACH],
    second_goal: Some("Now do it on the wire to Redis"),
    remedy: None,
    judge,
};

const LOST_REPLY_APPROACH: Approach = Approach {
    id: "lost-reply",
    title: "Lost reply",
    hints: &[
        "B skips the tick if the key is there. Can it be there without A knowing?",
        "Redis sets the key before it replies. And B has to ask before A cleans up.",
        "From the start: lose A’s reply, step B, and then step A.",
    ],
    solution: Some(|| {
        vec![Move::lose(A, ACQUIRE, Direction::Reply, REDIS), Move::step(B, ACQUIRE), Move::step(A, CleanUp)]
    }),
};

const LOST_PAYMENT_APPROACH: Approach = Approach {
    id: "lost-payment",
    title: "Lost payment",
    hints: &[
        "The wire to Redis isn’t the only one.",
        "Once B has skipped the tick, everything depends on A’s call to the bank.",
        "From the start: step A, B and A. Lose A’s request to the bank, and let A release.",
    ],
    solution: Some(|| {
        let lose = Move::lose(A, Pay, Direction::Request, REDIS);
        vec![Move::step(A, ACQUIRE), Move::step(B, ACQUIRE), Move::step(A, Run), lose, Move::step(A, Release)]
    }),
};

fn judge(played: &PlayedTick) -> PuzzleStatus {
    let faults = played.faults();
    if played.is_never_paid() {
        return match faults[..] {
            [Fault::LoseReply { replica, .. }] => LOST_REPLY_APPROACH.solved(format!(
                "Redis said yes, but {replica} never heard it, so its key kept everybody out. No answer doesn’t mean no, so the lab’s `setNx` cleans up after a timeout. Other locks, ShedLock included, wait out the lease."
            )),
            [Fault::Cut { replica, .. }] => LOST_PAYMENT_APPROACH.solved(format!(
                "The lock worked, but the payment never arrived. {replica} can’t simply send it again, because a lost reply would look just the same."
            )),
            _ => PuzzleStatus::OtherHarm(format!("Nobody paid, but it took you {} lost messages. A single one can do the same.", faults.len())),
        };
    }
    let [payment] = &played.tick.payments[..] else { return played.unsolved_status() };
    let payer = &payment.attempt.replica;
    PuzzleStatus::DeadEnd(match faults[..] {
        [Fault::LoseReply { endpoint: Endpoint::Bank, .. }] => {
            format!(
                "The bank has the money, although {payer} never heard back. If {payer} tried again, it would pay \
                 twice."
            )
        }
        [Fault::Cut { replica, endpoint: Endpoint::Redis(_) }] if replica != payer => {
            format!(
                "{replica}’s request never arrived, so it changed nothing, and {payer} paid. What if only the reply gets lost?"
            )
        }
        [Fault::LoseReply { replica, .. }] if replica != payer => {
            format!(
                "{replica} got no answer, but it had no key in Redis at the moment when {payer} asked. So {payer} paid."
            )
        }
        _ => format!("{payer} paid, and no lost message can take that back."),
    })
}
