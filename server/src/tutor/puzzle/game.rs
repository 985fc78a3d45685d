//! What is stored of a learner's puzzle, and the rules for changing it. The moves outlast their session, so a session
//! can be closed whenever it is idle.
//!
//! An *approach* is one way to reach a puzzle's goal. A *remedy* replays the winning moves with a check at the bank
//! that prevents the harm. A *round* says which of these is being played: the learner's own try, a second goal, a shown
//! solution or the remedy.

use std::collections::BTreeSet;

use app::run::puzzle::{self, PuzzleMove, PuzzleRound, PuzzleState, sends_message};
use app::run::state::RunProjection;
use app::run::state::controls::{self, as_named};
use course::lesson::puzzle::{Approach, Move, Puzzle, PuzzleStatus, Remedy};
use domain::action::Action;
use domain::ids::Endpoint;
use domain::tool::PuzzleTool;
use scenario::{Expect, Scenario, Step};
use serde::{Deserialize, Serialize};

use crate::tutor::service::{TutorError, bad_request};

const MAX_MOVES: usize = 60;
/// Losing a request takes three actions, and time may pass before each.
const MAX_ACTIONS_PER_MOVE: usize = 6;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct SavedGame {
    /// The run in which the moves were last played. Empty if they are new.
    pub run: String,
    pub moves: Vec<Move>,
    /// The time that has passed between moves, each with its place among all actions of the run.
    pub times: Vec<(usize, Action)>,
    pub round: PuzzleRound,
    /// The ids of the approaches that the learner has found, and of those that "Show me" has played.
    #[serde(rename = "found")]
    found_approaches: BTreeSet<String>,
    #[serde(rename = "shown")]
    shown_approaches: BTreeSet<String>,
    /// The moves that last reached the goal.
    #[serde(rename = "winning")]
    winning_moves: Vec<Move>,
    winning_times: Vec<(usize, Action)>,
    has_seen_remedy: bool,
}

enum FollowUp {
    SecondGoal,
    Remedy(&'static Remedy),
}

impl SavedGame {
    pub fn begin(&mut self, round: PuzzleRound, moves: Vec<Move>) {
        self.run.clear();
        self.times = if round == PuzzleRound::Remedy { self.winning_times.clone() } else { Vec::new() };
        self.round = round;
        self.moves = moves;
    }

    /// A second goal stays until it is reached.
    pub fn begin_again(&mut self, puzzle: &Puzzle) {
        let is_second_goal_open = self.round == PuzzleRound::Second && !self.has_seen(&puzzle.approaches[0]);
        self.begin(if is_second_goal_open { PuzzleRound::Second } else { PuzzleRound::Own }, Vec::new());
    }

    pub fn begin_solution(&mut self, puzzle: &Puzzle) -> Result<(), TutorError> {
        let solution = self
            .next_approach(puzzle)
            .solution
            .ok_or_else(|| bad_request("Homework exercises don’t show a solution. Try the hints."))?;
        self.begin(PuzzleRound::Shown, solution());
        Ok(())
    }

    pub fn begin_follow_up(&mut self, puzzle: &'static Puzzle) -> Result<(), TutorError> {
        match self
            .follow_up(puzzle)
            .ok_or_else(|| bad_request("There is nothing more to show right now. Reload the page."))?
        {
            FollowUp::SecondGoal => self.begin(PuzzleRound::Second, Vec::new()),
            FollowUp::Remedy(_) => self.begin(PuzzleRound::Remedy, self.winning_moves.clone()),
        }
        Ok(())
    }

    /// The move that a click stands for, if the puzzle and the run allow it.
    pub fn move_of(&self, puzzle: &Puzzle, run: &RunProjection, click: PuzzleMove) -> Result<Move, TutorError> {
        if self.moves.len() >= MAX_MOVES {
            return Err(bad_request(&format!("A puzzle takes at most {MAX_MOVES} moves. Undo some, or start again.")));
        }
        let next_move = |name: &str| {
            let replica = run.replicas.get(name).filter(|replica| replica.can_step());
            replica
                .and_then(|replica| replica.next_move())
                .ok_or_else(|| bad_request("This replica cannot move now. Try another move."))
        };
        let refused = || bad_request("This puzzle has no such move. Use the buttons on its stage.");
        match click {
            PuzzleMove::Act(action) => {
                match scenario::action::read_json(&action).map_err(|problem| bad_request(&problem.to_string()))? {
                    Action::Step { replica, until: None } => {
                        Ok(Move::step(&replica, as_named(run, next_move(&replica)?)))
                    }
                    Action::StepEach { .. } => Err(refused()),
                    action if puzzle.allows(&action) => Ok(Move::of(action)),
                    _ => Err(refused()),
                }
            }
            PuzzleMove::Lose { replica, what } if puzzle.tools.contains(&PuzzleTool::LoseMessage) => {
                match next_move(&replica)? {
                    next if sends_message(next) => Ok(Move::lose(&replica, next, what, run.lock_stores())),
                    _ => Err(bad_request("This replica’s next move sends no message. Step it first.")),
                }
            }
            PuzzleMove::RestartNode(node @ 1..=Endpoint::REDIS_NODES)
                if puzzle.tools.contains(&PuzzleTool::RestartNode) =>
            {
                Ok(Move::restart(node))
            }
            PuzzleMove::Lose { .. } | PuzzleMove::RestartNode(_) => Err(refused()),
        }
    }

    /// The game as a progress file has it. Anyone can edit such a file, so it keeps only moves that a board can make.
    pub fn portable(mut self, puzzle: &Puzzle) -> SavedGame {
        let is_possible = |action: &Action| {
            let is_of_board = match action {
                Action::Step { .. } | Action::Cut(_) | Action::Heal { .. } | Action::LoseReply(_) => true,
                Action::Node(_) | Action::Elapse { .. } | Action::PassTime { .. } => true,
                _ => puzzle.allows(action),
            };
            is_of_board && scenario::action::read_json(&controls::request(action)).is_ok()
        };
        let can_be_played = |moves: &[Move], times: &[(usize, Action)]| {
            let actions =
                moves.iter().flat_map(|game_move| &game_move.actions).chain(times.iter().map(|(_, time)| time));
            actions.clone().count() <= MAX_MOVES * MAX_ACTIONS_PER_MOVE && actions.into_iter().all(is_possible)
        };

        self.run.clear();
        if !can_be_played(&self.moves, &self.times) {
            self.begin(PuzzleRound::Own, Vec::new());
        }
        if !can_be_played(&self.winning_moves, &self.winning_times) {
            (self.winning_moves, self.winning_times) = (Vec::new(), Vec::new());
        }
        self
    }

    /// Adds what was found in an imported game. Its moves count only if this one has only been looked at.
    pub fn merge(mut self, imported: SavedGame) -> SavedGame {
        if self.moves.is_empty() && !self.is_done() && (imported.is_done() || !imported.moves.is_empty()) {
            return imported;
        }

        if self.winning_moves.is_empty() {
            (self.winning_moves, self.winning_times) = (imported.winning_moves, imported.winning_times);
        }
        self.found_approaches.extend(imported.found_approaches);
        self.shown_approaches.extend(imported.shown_approaches);
        self.has_seen_remedy |= imported.has_seen_remedy;
        self
    }

    /// Remembers what the moves have achieved.
    pub fn record_status(&mut self, status: &PuzzleStatus) {
        match status {
            PuzzleStatus::Solved { approach, .. } => {
                let approaches = if matches!(self.round, PuzzleRound::Own | PuzzleRound::Second) {
                    &mut self.found_approaches
                } else {
                    &mut self.shown_approaches
                };
                approaches.insert((*approach).to_owned());
                self.winning_moves.clone_from(&self.moves);
                self.winning_times.clone_from(&self.times);
            }
            PuzzleStatus::Prevented(_) => self.has_seen_remedy = true,
            PuzzleStatus::Open | PuzzleStatus::Halfway(_) | PuzzleStatus::OtherHarm(_) | PuzzleStatus::DeadEnd(_) => {}
        }
    }

    /// The status with respect to the current goal. Only the first approach reaches a second goal.
    pub fn status_for_current_goal(&self, puzzle: &Puzzle, status: PuzzleStatus) -> PuzzleStatus {
        match status {
            PuzzleStatus::Solved { approach, text }
                if self.round == PuzzleRound::Second && approach != puzzle.approaches[0].id =>
            {
                PuzzleStatus::OtherHarm(text)
            }
            status => status,
        }
    }

    pub fn is_done(&self) -> bool {
        !self.found_approaches.is_empty() || !self.shown_approaches.is_empty()
    }

    pub fn actions(&self) -> impl Iterator<Item = &Action> {
        self.moves.iter().flat_map(|game_move| &game_move.actions)
    }

    /// Sets the scene, and makes the moves.
    pub fn scenario(&self, puzzle: &'static Puzzle) -> Scenario {
        let mut setup = (puzzle.setup)();
        if let Some(remedy) = self.remedy(puzzle) {
            setup.guard = vec![remedy.guard];
        }
        let mut actions: Vec<Action> = puzzle.opening().into_iter().chain(self.actions().cloned()).collect();
        for (index, time) in &self.times {
            // After an Undo that failed, the last ones may belong to a move that is gone.
            if *index <= actions.len() {
                actions.insert(*index, time.clone());
            }
        }
        Scenario {
            name: puzzle.id.to_owned(),
            title: self.title(puzzle).to_owned(),
            timed: false,
            setup,
            steps: actions.into_iter().map(|action| Step { span: 0..0, action }).collect(),
            expect: Expect::default(),
            homework: None,
        }
    }

    /// The part of the board that needs no session.
    pub fn overview(&self, puzzle: &'static Puzzle) -> PuzzleState {
        let approach = |approach: &Approach| match (
            self.found_approaches.contains(approach.id),
            self.shown_approaches.contains(approach.id),
        ) {
            (true, _) => puzzle::WayStatus::Found(approach.title.to_owned()),
            (_, true) => puzzle::WayStatus::Shown(approach.title.to_owned()),
            _ => puzzle::WayStatus::Unknown,
        };
        PuzzleState {
            goal: self.title(puzzle).to_owned(),
            tools: puzzle.tools.to_vec(),
            shows_machine: puzzle.introduces_lock(),
            ways: puzzle.approaches.iter().map(approach).collect(),
            hints: self.next_approach(puzzle).hints.iter().map(|hint| (*hint).to_owned()).collect(),
            has_solution: self.next_approach(puzzle).solution.is_some(),
            is_done: self.is_done(),
            follow_up: self.follow_up(puzzle).map(|follow_up| match follow_up {
                FollowUp::SecondGoal => "Next goal".to_owned(),
                FollowUp::Remedy(remedy) => remedy.button.to_owned(),
            }),
            ..PuzzleState::default()
        }
    }

    fn title(&self, puzzle: &'static Puzzle) -> &'static str {
        let goal = puzzle.second_goal.filter(|_| self.round == PuzzleRound::Second).unwrap_or(puzzle.goal);
        self.remedy(puzzle).map_or(goal, |remedy| remedy.title)
    }

    fn remedy(&self, puzzle: &'static Puzzle) -> Option<&'static Remedy> {
        puzzle.remedy.as_ref().filter(|_| self.round == PuzzleRound::Remedy)
    }

    fn has_seen(&self, approach: &Approach) -> bool {
        self.found_approaches.contains(approach.id) || self.shown_approaches.contains(approach.id)
    }

    fn next_approach(&self, puzzle: &Puzzle) -> &'static Approach {
        puzzle.approaches.iter().find(|approach| !self.has_seen(approach)).unwrap_or(&puzzle.approaches[0])
    }

    fn follow_up(&self, puzzle: &'static Puzzle) -> Option<FollowUp> {
        if !self.is_done() {
            return None;
        }
        if self.round != PuzzleRound::Second && !self.has_seen(&puzzle.approaches[0]) {
            return Some(FollowUp::SecondGoal);
        }
        if self.has_seen_remedy || self.winning_moves.is_empty() {
            return None;
        }
        puzzle.remedy.as_ref().map(FollowUp::Remedy)
    }
}
