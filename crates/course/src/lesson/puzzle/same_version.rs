//! A puzzle of step 6: of two updates that expect the same version, only one matches the row.

use domain::action::NextMove::{Pay, Run, Send};
use domain::event::CommandName;
use domain::machine::Outcome;

use super::moves::{ACQUIRE, LOOK, alternating, fire, steps};
use super::{A, Approach, PlayedTick, Puzzle, PuzzleStatus, with_separate_read};
use crate::lesson::record::AttemptRecord;

pub(super) const PUZZLE: Puzzle = Puzzle {
    id: "same-version",
    goal: "Get both to send their claim, and take the tick to “done”",
    situation: "Both replicas are about to read the tick’s row.",
    setup: || with_separate_read("pg-claim"),
    opening: || vec![fire()],
    tools: &[],
    approaches: &[RACE_APPROACH],
    second_goal: None,
    remedy: None,
    judge,
};

const RACE_APPROACH: Approach = Approach {
    id: "race",
    title: "Both read first",
    hints: &[
        "A replica only tries to claim a tick that it has read as “due”.",
        "Both have to read before either one writes.",
        "Step A and B in turn, twice each. Then step A until it has finished.",
    ],
    solution: Some(|| {
        [alternating(&[LOOK, ACQUIRE]), steps(A, &[Run, Send(CommandName::Key), Pay, Send(CommandName::Complete)])]
            .concat()
    }),
};

fn judge(played: &PlayedTick) -> PuzzleStatus {
    if let Some(winner) = played.holder().filter(|_| played.count_replicas_answered(CommandName::Acquire) == 2) {
        return status_after_race(played, winner);
    }
    match played.replica_ended_as(Outcome::Skipped) {
        Some(name) => {
            PuzzleStatus::DeadEnd(format!("The tick was taken when {name} read the row, so it won’t even try."))
        }
        None => played.unsolved_status(),
    }
}

fn status_after_race(played: &PlayedTick, winner: &AttemptRecord) -> PuzzleStatus {
    let name = &winner.replica;
    let is_sending = winner.commands(CommandName::Key).any(|command| command.answered.is_some());
    PuzzleStatus::Halfway(match winner.outcome() {
        Some(Outcome::Executed) => {
            let text = "Only one claim matched, because the check is part of the `UPDATE`. The row then recorded how far the tick got: “sending” just before the payment, and “done” after it. It stays, so a late timer finds it too.";
            return RACE_APPROACH.solved(text.to_owned());
        }
        Some(_) => return played.unsolved_status(),
        None if winner.effect_sent_us.is_some() => format!("{name} has paid, but the row still says “sending”."),
        None if is_sending => format!("{name} has written “sending” into the row, before any money leaves."),
        None if winner.is_inside() => format!("{name} has done the work. Watch what it writes before it pays."),
        None => {
            format!("Only {name}’s update matched the version. Now keep stepping {name}, and watch the row’s state.")
        }
    })
}
