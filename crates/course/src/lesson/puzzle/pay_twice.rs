//! The puzzle of step 5: a correct lease and a careful job still pay twice, in three ways.

use domain::action::Action;
use domain::action::NextMove::{Check, Pay, Release, Retry, Run};
use domain::tool::PuzzleTool;

use super::moves::{ACQUIRE, fault, fire, steps};
use super::played_tick::DoublePaymentCause;
use super::{A, Approach, B, Move, PlayedTick, Puzzle, PuzzleStatus, nightly_setup, with_check_move};

pub(super) const PUZZLE: Puzzle = Puzzle {
    id: "pay-twice",
    goal: "Make this lease pay twice",
    situation: "You decide who moves next, who stops, and when the lease runs out.",
    setup: || with_check_move(nightly_setup()),
    opening: || vec![fire()],
    tools: &[PuzzleTool::Pause, PuzzleTool::Crash, PuzzleTool::Lease],
    approaches: &[PAUSE_APPROACH, CRASH_APPROACH, LATE_TIMER_APPROACH],
    second_goal: Some("Now pay twice with B taking over before A has paid"),
    remedy: None,
    judge,
};

const PAUSE_APPROACH: Approach = Approach {
    id: "long-pause",
    title: "Long pause",
    hints: &[
        "The check only helps if the lease runs out before it. What if it ran out right after?",
        "Step A until its next move is “pay”, and pause it there.",
        "With A paused before “pay”, let the lease run out. Let B pay, then resume A and step it.",
    ],
    solution: Some(|| {
        let pause = vec![fault(A, Action::Pause), Move::of(Action::PassLease)];
        let wake = vec![fault(A, Action::Resume), Move::step(A, Pay)];
        [steps(A, &[ACQUIRE, Run, Check]), steps(B, &[ACQUIRE]), pause, steps(B, &[Retry, Run, Check, Pay]), wake]
            .concat()
    }),
};

const CRASH_APPROACH: Approach = Approach {
    id: "crash-after-paying",
    title: "Stopped after paying",
    hints: &[
        "B retries unless A finishes. What if A stops just before that?",
        "For a moment, A has paid and nobody but the bank knows.",
        "Step A until it has paid, and crash it. Let the lease run out, and step B.",
    ],
    solution: Some(|| {
        let crash = vec![fault(A, Action::Kill), Move::of(Action::PassLease)];
        [
            steps(A, &[ACQUIRE]),
            steps(B, &[ACQUIRE]),
            steps(A, &[Run, Check, Pay]),
            crash,
            steps(B, &[Retry, Run, Check, Pay]),
        ]
        .concat()
    }),
};

const LATE_TIMER_APPROACH: Approach = Approach {
    id: "late-timer",
    title: "Late timer",
    hints: &[
        "One way needs no pause and no crash.",
        "What does the lock remember once A has released it?",
        "Step A until it has finished, before B makes its first move. Then step B.",
    ],
    solution: Some(|| [steps(A, &[ACQUIRE, Run, Check, Pay, Release]), steps(B, &[ACQUIRE, Run, Check, Pay])].concat()),
};

fn judge(played: &PlayedTick) -> PuzzleStatus {
    let Some(double_payment) = played.double_payment() else { return played.unsolved_status() };
    let approach = match double_payment.cause {
        DoublePaymentCause::FormerHolder => PAUSE_APPROACH,
        DoublePaymentCause::Unfinished => CRASH_APPROACH,
        DoublePaymentCause::LateTimer => LATE_TIMER_APPROACH,
    };
    let done_mark_note =
        if double_payment.cause == DoublePaymentCause::LateTimer { " Only a retry reads the done mark." } else { "" };
    approach.solved(double_payment.explanation() + done_mark_note)
}
