//! The controls that a puzzle can offer beside Step. The page draws them, and the server allows only their actions.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PuzzleTool {
    Pause,
    Crash,
    /// Lets the lease run out.
    Lease,
    /// Lets a replica send its next message, and loses the request or the reply.
    LoseMessage,
    RestartNode,
    /// The menus of replicas, wires and stores, with their faults of the network and of Redis.
    Menus,
}

impl PuzzleTool {
    /// Whether a learner with these tools may take the action with this name.
    pub fn any_allows(tools: &[PuzzleTool], action: &str) -> bool {
        action == "step" || tools.iter().any(|tool| tool.actions().contains(&action))
    }

    /// The names of the actions that this tool allows.
    fn actions(self) -> &'static [&'static str] {
        match self {
            PuzzleTool::Pause => &["pause", "resume"],
            PuzzleTool::Crash => &["kill", "start"],
            PuzzleTool::Lease => &["pass_lease"],
            PuzzleTool::Menus => &["cut", "heal", "hold", "let_go", "lose_reply", "node"],
            // Their actions are allowed only as a whole move.
            PuzzleTool::LoseMessage | PuzzleTool::RestartNode => &[],
        }
    }
}
