//! What a puzzle's board and the server say to each other. One answer has both the new events and how the puzzle
//! stands after them, so the picture and the goal always describe the same moment.
//!
//! In a *puzzle*, the learner makes moves on real replicas to reach a goal, such as a double payment. The *board* is
//! the puzzle's part of the page, and a *way* is one of the known solutions.

use domain::action::{Direction, NextMove};
use domain::tool::PuzzleTool;
use film::Animation;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::stage::run_status::RunStatus;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PuzzleCommand {
    /// Starts nothing, but keeps a session open.
    Look,
    /// Starts a session at the learner's last move, unless there is one.
    Open,
    StartAgain,
    ShowMe,
    /// Sets the second goal, or plays the winning moves against the remedy.
    FollowUp,
    Undo,
    Move(PuzzleMove),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PuzzleMove {
    /// An action, written as in a scenario file.
    Act(Value),
    Lose {
        replica: String,
        what: Direction,
    },
    RestartNode(u8),
}

/// The server's answer to every [`PuzzleCommand`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PuzzleState {
    pub goal: String,
    pub tools: Vec<PuzzleTool>,
    pub shows_machine: bool,
    pub ways: Vec<WayStatus>,
    /// They lead to the first way that the learner does not know yet.
    pub hints: Vec<String>,
    pub has_solution: bool,
    /// Whether any run has reached the goal.
    pub is_done: bool,
    /// The label of the button for [`PuzzleCommand::FollowUp`], until the learner has seen it.
    pub follow_up: Option<String>,
    /// Why the session is not ready. A move or an undo has then not been made.
    pub wait: Option<RunStatus>,
    /// The idle stage, while there is no session.
    pub idle: Option<Animation>,
    /// The session's run. The fields below are empty without one.
    pub run: Option<String>,
    /// The event at which the scene was first set.
    pub opening_seq: u64,
    pub round: PuzzleRound,
    pub goal_status: GoalStatus,
    /// What came of the last move, in one sentence.
    pub last_move: Option<String>,
    /// The situation before the first move, or the reason for a win or a setback.
    pub text: Option<String>,
    /// The replica and the label of each move.
    pub moves: Vec<(Option<String>, String)>,
    /// The first event of each of those moves.
    pub move_seqs: Vec<u64>,
    /// The actions of those moves, each as a line of a scenario file.
    pub actions: Vec<String>,
    /// How many actions each move has.
    pub action_counts: Vec<usize>,
    /// The events that the board does not have yet, packed.
    pub events: String,
}

/// What the learner knows of one way to reach the goal. A known way has its title.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WayStatus {
    Unknown,
    Shown(String),
    Found(String),
}

/// How the run stands against the puzzle's goal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum GoalStatus {
    #[default]
    Open,
    Solved,
    OtherHarm,
    DeadEnd,
    Prevented,
}

/// Where a run's moves come from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum PuzzleRound {
    #[default]
    Own,
    /// The learner's own moves, towards the puzzle's second goal.
    Second,
    Shown,
    /// The winning moves are played against another check at the bank.
    Remedy,
}

impl PuzzleState {
    pub fn is_won(&self) -> bool {
        matches!(self.goal_status, GoalStatus::Solved | GoalStatus::Prevented)
    }
}

/// Whether this move sends a message that could get lost.
pub fn sends_message(next: NextMove) -> bool {
    matches!(next, NextMove::Send(_) | NextMove::Pay | NextMove::Release | NextMove::CleanUp)
}
