//! A puzzle of step 6: of two updates that expect the same version, only one matches the row.

use domain::event::CommandName;
use domain::machine::Outcome;

use super::moves::{ACQUIRE, LOOK, fire, neck_and_neck};
use super::{Play, Puzzle, Standing, Way, with_look};

pub(super) const PUZZLE: Puzzle = Puzzle {
    id: "same-version",
    goal: "Get both replicas to send their claim",
    situation: "Both replicas are about to read the tick’s row.",
    setup: || with_look("pg-claim"),
    opening: || vec![fire()],
    tools: &[],
    ways: &[RACE],
    second_goal: None,
    remedy: None,
    judge,
};

const RACE: Way = Way {
    id: "race",
    title: "Both read first",
    hints: &[
        "A replica only tries to claim a tick that it has read as “due”.",
        "Both have to read before either one writes.",
        "Step A and B in turn, twice each.",
    ],
    solution: Some(|| neck_and_neck(&[LOOK, ACQUIRE])),
};

fn judge(play: &Play) -> Standing {
    if play.answers(CommandName::Acquire) == 2 {
        let text = "Only one matched, because the check is part of the `UPDATE`. The row also records how far the tick got. Its owner writes “sending” just before it pays, and “done” afterwards.";
        return RACE.solved(text.to_owned());
    }
    match play.ended_as(Outcome::Skipped) {
        Some(name) => Standing::DeadEnd(format!("The tick was taken when {name} read the row, so it won’t even try.")),
        None => play.otherwise(),
    }
}
