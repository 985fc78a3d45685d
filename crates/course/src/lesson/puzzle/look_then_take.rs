//! The puzzles of step 3: a lock that looks and takes in two commands lets both replicas in, and one command does not.

use domain::action::NextMove::{Pay, Release, Run};
use domain::machine::Outcome;

use super::moves::{ACQUIRE, LOOK, alternating, fire, steps};
use super::{A, Approach, PlayedTick, Puzzle, PuzzleStatus, with_separate_read, without_lease_check, without_retry};

const TWO_COMMAND_STRATEGY: &str = "redis-set-nx/look-then-take";

pub(super) const BOTH_INSIDE: Puzzle = Puzzle {
    id: "both-inside",
    goal: "Get both replicas into the critical section",
    situation: "Both replicas are about to look at the lock’s Redis key.",
    setup: || without_lease_check(with_separate_read(TWO_COMMAND_STRATEGY)),
    opening: || vec![fire()],
    tools: &[],
    approaches: &[GAP_APPROACH],
    second_goal: None,
    remedy: None,
    judge: judge_both_inside,
};

const GAP_APPROACH: Approach = Approach {
    id: "gap",
    title: "Both look first",
    hints: &[
        "What does each replica have to hear before it goes on?",
        "Let both of them look before either one writes.",
        "Step A and B in turn, twice each.",
    ],
    solution: Some(|| alternating(&[LOOK, ACQUIRE])),
};

fn judge_both_inside(played: &PlayedTick) -> PuzzleStatus {
    let last_entry_us = played.attempts.iter().try_fold(0, |last, attempt| Some(attempt.held_us()?.max(last)));
    let first_exit_us = played.attempts.iter().filter_map(|attempt| attempt.left_us()).min();
    let entered_before_any_exit = last_entry_us.is_some_and(|entry_us| entry_us < first_exit_us.unwrap_or(u64::MAX));
    if played.attempts.len() == 2 && entered_before_any_exit {
        let text = "Both got in through the gap between `GET` and `SET`, so this lock keeps nobody out. The gap is tiny, but both timers fire at 02:00, so they can easily hit it.";
        return GAP_APPROACH.solved(text.to_owned());
    }
    if let Some(name) = played.replica_ended_as(Outcome::Skipped) {
        return PuzzleStatus::DeadEnd(format!(
            "{name} looked when the other’s owner token was already there, so it skips the tick."
        ));
    }
    released_too_soon(played)
}

pub(super) const ONE_COMMAND: Puzzle = Puzzle {
    id: "one-command",
    goal: "Let both ask, and take the winner through run and release",
    situation: "Both replicas are about to ask for the lock.",
    setup: || without_lease_check(without_retry("redis-set-nx")),
    opening: || vec![fire()],
    tools: &[],
    approaches: &[REFUSAL_APPROACH],
    second_goal: None,
    remedy: None,
    judge: judge_one_command,
};

const REFUSAL_APPROACH: Approach = Approach {
    id: "refusal",
    title: "The second is refused",
    hints: &[
        "A lock only matters if somebody asks while it’s held.",
        "Let both of them ask before either one releases.",
        "Step A once, and then B. Then step A until it has released the lock.",
    ],
    solution: Some(|| [alternating(&[ACQUIRE]), steps(A, &[Run, Pay, Release])].concat()),
};

fn judge_one_command(played: &PlayedTick) -> PuzzleStatus {
    let (Some(loser), Some(winner)) = (played.replica_ended_as(Outcome::Skipped), played.holder()) else {
        return released_too_soon(played);
    };
    let name = &winner.replica;
    PuzzleStatus::Halfway(match winner.outcome() {
        Some(Outcome::Executed) => {
            let text = "That was a whole tick: acquire, run and release. One command leaves no gap, because Redis runs one at a time, and the second gets nil. Every lock needs a single step like this at its heart.";
            return REFUSAL_APPROACH.solved(text.to_owned());
        }
        Some(_) => return played.unsolved_status(),
        None if winner.effect_sent_us.is_some() => {
            format!("{name} has paid. Now it has to release the lock, or the key stays until its lease runs out.")
        }
        None if winner.is_inside() => format!("{name} is alone in the critical section, and about to pay."),
        None => format!("Redis said OK to {name} and nil to {loser}, which skips the tick. Now let {name} run."),
    })
}

fn released_too_soon(played: &PlayedTick) -> PuzzleStatus {
    match played.replica_ended_as(Outcome::Executed) {
        Some(name) if played.double_payment().is_none() => {
            PuzzleStatus::DeadEnd(format!("{name} has released the lock and is done, so the two can’t meet any more."))
        }
        _ => played.unsolved_status(),
    }
}
