//! The puzzle of step 8: a bank that remembers the highest fencing token stops a late payment only if it comes second.

use domain::action::NextMove::{Check, Pay, Run};
use domain::action::{Action, Fire, Milestone};
use domain::guard::Guard;
use domain::outcome::TickNote;
use domain::setup::Setup;
use domain::tool::PuzzleTool;

use super::moves::{fault, step, steps};
use super::{A, Approach, B, Move, PlayedTick, Puzzle, PuzzleStatus, Remedy, nightly_setup, with_check_move};
use crate::lesson::record::SCHEDULE;

pub(super) const PUZZLE: Puzzle = Puzzle {
    id: "late-payment",
    goal: "Get A’s late payment past the bank’s check, and pay twice",
    situation: "A was paused just before paying, with fencing token 1. Its lease ran out, and B’s retry has found no done mark, and taken over with fencing token 2.",
    setup: || Setup { guard: vec![Guard::MaxSeen], ..with_check_move(nightly_setup()) },
    opening,
    tools: &[PuzzleTool::Pause],
    approaches: &[LATE_PAYMENT_FIRST_APPROACH],
    second_goal: None,
    remedy: Some(Remedy {
        guard: Guard::UniqueSlot,
        button: "Now with an idempotency key",
        title: "The same moves, but the bank checks an idempotency key",
    }),
    judge,
};

const LATE_PAYMENT_FIRST_APPROACH: Approach = Approach {
    id: "late-first",
    title: "The late payment comes first",
    hints: &[
        "The bank refuses a fencing token that is lower than one it has seen. What has it seen so far?",
        "The bank only learns about fencing token 2 from B’s payment.",
        "Resume A and let it pay. Only then step B until it has paid.",
    ],
    solution: Some(|| [vec![fault(A, Action::Resume), Move::step(A, Pay)], steps(B, &[Run, Check, Pay])].concat()),
};

fn opening() -> Vec<Action> {
    let fire = |name: &str, again| {
        Action::Fire(Fire { schedule: SCHEDULE.to_owned(), to: Some(vec![name.to_owned()]), again })
    };
    let pause = Action::Pause(vec![A.to_owned()]);
    vec![fire(A, false), step(A, Some(Milestone::Effect)), pause, Action::PassLease, fire(B, true), step(B, None)]
}

fn judge(played: &PlayedTick) -> PuzzleStatus {
    if played.double_payment().is_some() {
        let text = "The bank saw fencing token 1 and then 2, so it had no reason to refuse either. A fencing token keeps payments in order, but it doesn’t count them.";
        LATE_PAYMENT_FIRST_APPROACH.solved(text.to_owned())
    } else if played.tick.notes.contains(&TickNote::RepeatIgnored) {
        let is_late = played.tick.notes.contains(&TickNote::ByFormerHolder);
        let who_paid = if is_late { "A paid after losing the lock" } else { "B paid first" };
        PuzzleStatus::Prevented(format!(
            "{who_paid}. But both payments had the same idempotency key, so the bank ignored the second. That works in either order, though not forever: receivers forget their keys, often within days."
        ))
    } else if played.record.rejected_payments(&played.tick.slot, Guard::MaxSeen).next().is_some() {
        PuzzleStatus::DeadEnd(
            "B’s payment had shown the bank fencing token 2, so it refused A’s 1. In this order, the check works."
                .to_owned(),
        )
    } else if will_refuse_late_payment(played) {
        PuzzleStatus::DeadEnd("B’s payment has shown the bank fencing token 2, so it will refuse A’s 1.".to_owned())
    } else {
        played.unsolved_status()
    }
}

/// Whether B has paid first, at a bank that checks fencing tokens.
fn will_refuse_late_payment(played: &PlayedTick) -> bool {
    played.record.guards.contains(&Guard::MaxSeen)
        && played.tick.payments.iter().any(|payment| payment.attempt.replica == B)
}
