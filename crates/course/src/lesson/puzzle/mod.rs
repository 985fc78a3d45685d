//! Puzzles: a tick that the learner plays by hand, with a goal and a few of the lab's controls. The status of a puzzle
//! is a pure function of the run's log, so any order of moves that reaches the goal counts.
//!
//! Each puzzle is listed in [`ALL`]. A lesson step shows it through a task with [`Check::Puzzle`].

mod break_it;
mod forgetful_node;
mod ignored_payment;
mod late_payment;
mod look_then_take;
mod lost_message;
mod moves;
mod pay_twice;
mod played_tick;
mod same_version;
mod taking_turns;
#[cfg(test)]
mod tests;

use domain::action::Action;
use domain::event::{CommandName, RunKind};
use domain::guard::Guard;
use domain::setup::{Gated, Handler, Setup};
use domain::tool::PuzzleTool;
pub use moves::Move;
use played_tick::PlayedTick;

use super::scripts::CRON;
use super::{Check, LessonStep, RunRecord, STEPS, Task};

pub const ALL: &[Puzzle] = &[
    ignored_payment::PUZZLE,
    taking_turns::PUZZLE,
    look_then_take::BOTH_INSIDE,
    look_then_take::ONE_COMMAND,
    lost_message::PUZZLE,
    pay_twice::PUZZLE,
    same_version::PUZZLE,
    forgetful_node::PUZZLE,
    late_payment::PUZZLE,
    break_it::SET_NX,
    break_it::REDLOCK,
];

/// The time at which a puzzle's tick fires. It lies in the past, because the judge never gives up on a lost payment
/// before its tick is due.
const TICK_TIME: &str = "2025-01-15T02:00:00Z";
const A: &str = "A";
const B: &str = "B";

#[derive(Debug)]
pub struct Puzzle {
    /// Part of the puzzle's address, and stored with the learner's progress.
    pub id: &'static str,
    pub goal: &'static str,
    /// The caption before the first move.
    pub situation: &'static str,
    pub setup: fn() -> Setup,
    opening: fn() -> Vec<Action>,
    pub tools: &'static [PuzzleTool],
    /// Each of them reaches the goal. The lesson builds on the first, so whoever finds another gets `second_goal`.
    pub approaches: &'static [Approach],
    /// A goal that only the first approach reaches, if there are several.
    pub second_goal: Option<&'static str>,
    pub remedy: Option<Remedy>,
    judge: fn(&PlayedTick) -> PuzzleStatus,
}

/// One way to reach the goal of a puzzle.
#[derive(Debug)]
pub struct Approach {
    /// Stored with the learner's progress.
    pub id: &'static str,
    pub title: &'static str,
    /// From a nudge to the exact moves.
    pub hints: &'static [&'static str],
    /// What "Show me" plays. The homework gives nothing away.
    pub solution: Option<fn() -> Vec<Move>>,
}

/// Another check at the bank, against which the winning moves are played again.
#[derive(Debug)]
pub struct Remedy {
    pub guard: Guard,
    pub button: &'static str,
    /// Takes the place of the goal meanwhile.
    pub title: &'static str,
}

/// How close a run is to the goal. The texts say what has happened, and why. They mark code with backticks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PuzzleStatus {
    Open,
    /// The hard part is done, and the text says how the tick goes on.
    Halfway(String),
    Solved {
        approach: &'static str,
        text: String,
    },
    /// The tick was paid twice or never, but not in the way that the goal asks for.
    OtherHarm(String),
    DeadEnd(String),
    /// The [`Remedy`] has prevented the harm.
    Prevented(String),
}

pub fn find(id: &str) -> Option<&'static Puzzle> {
    ALL.iter().find(|puzzle| puzzle.id == id)
}

/// Whether this is the tag of a puzzle's run.
pub fn is_tag(tag: Option<&str>) -> bool {
    tag.is_some_and(|tag| ALL.iter().any(|puzzle| puzzle.tag() == tag))
}

impl Puzzle {
    /// The actions that set the scene. One of them fires the tick.
    pub fn opening(&self) -> Vec<Action> {
        (self.opening)()
    }

    /// Whether the learner meets its lock here for the first time, and gets that lock's state machine with it.
    pub fn introduces_lock(&self) -> bool {
        [same_version::PUZZLE.id, forgetful_node::PUZZLE.id].contains(&self.id)
    }

    pub fn allows(&self, action: &Action) -> bool {
        PuzzleTool::any_allows(self.tools, action.name())
    }

    pub fn status(&self, record: &RunRecord) -> PuzzleStatus {
        PlayedTick::of(record).map_or(PuzzleStatus::Open, |played| (self.judge)(&played))
    }

    /// The task that the puzzle completes. `None` for the homework's puzzles.
    pub fn task(&self) -> Option<(&'static LessonStep, &'static Task)> {
        let uses_this_puzzle = |task: &&Task| matches!(task.check, Check::Puzzle(id) if id == self.id);
        STEPS.iter().find_map(|step| Some((step, step.tasks.iter().find(uses_this_puzzle)?)))
    }

    pub fn tag(&self) -> String {
        match self.task() {
            Some((step, _)) => RunKind::Lesson.tag(format!("{}/puzzle-{}", step.number, self.id)),
            None => RunKind::Homework.tag(format!("break/puzzle-{}", self.id)),
        }
    }
}

impl Approach {
    fn solved(&self, text: String) -> PuzzleStatus {
        PuzzleStatus::Solved { approach: self.id, text }
    }
}

/// The lab's set-up by hand, with the lesson's nightly job.
fn nightly_setup() -> Setup {
    let mut setup = Setup { start_time: Some(TICK_TIME.to_owned()), ..Setup::by_hand() };
    setup.schedules.iter_mut().for_each(|schedule| CRON.clone_into(&mut schedule.cron));
    setup
}

fn without_retry(strategy: &str) -> Setup {
    Setup { strategy: strategy.into(), retry: false, ..nightly_setup() }
}

/// Makes the job pay without checking its lease. The job has that check only from step 5's puzzle on.
fn without_lease_check(setup: Setup) -> Setup {
    Setup { handler: Handler::Stubborn, ..setup }
}

/// Makes the job's last check a move of its own.
fn with_check_move(setup: Setup) -> Setup {
    Setup { gated: Gated::Yes(vec![CommandName::Effect]), ..setup }
}

/// For a lock that reads before it writes. The read is a move of its own.
fn with_separate_read(strategy: &str) -> Setup {
    Setup { gated: Gated::Yes(vec![CommandName::Look]), ..without_retry(strategy) }
}
