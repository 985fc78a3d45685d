//! What the HTTP API says about a run that is stepped by hand: each replica's next step, and the learner's moves.

use serde::{Deserialize, Serialize};

use super::state::RunState;
use super::state::replica::Process;

/// The learner's moves in step-by-step mode, for undo and replay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveHistory {
    /// The number of moves since the run began or was reset. Undone moves do not count.
    pub moves: usize,
    /// The URL that replays the moves.
    pub address: String,
    /// Whether the lab accepts that URL. It refuses too many moves, for example.
    pub can_replay: bool,
    /// The most recently undone move. A new move clears it.
    pub taken_back: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NextStep {
    pub replica: String,
    /// Where the replica's attempt stands, as shown in the panel, such as `at gate enter` or `stopped`.
    pub position: String,
    /// The command that the step sends, or the reason why the replica cannot take a step.
    pub detail: String,
    pub is_possible: bool,
}

/// What each replica will do next for `schedule` when the learner advances it.
pub fn next_steps(run: &RunState, schedule: &str) -> Vec<NextStep> {
    let steps = run.replicas.iter().map(|(name, replica)| {
        let attempt = replica.attempts.get(schedule);
        let gate = attempt.and_then(|attempt| attempt.gate.as_ref());
        let (position, detail) = match (replica.process, attempt, gate) {
            (Process::Stopped, ..) => ("stopped".to_owned(), "Resume the replica first."),
            (Process::Dead, ..) => ("dead".to_owned(), "Start the replica first."),
            (_, Some(attempt), Some(gate)) => (format!("at gate {gate}"), attempt.next_command.as_str()),
            (_, Some(attempt), None) if attempt.finished.is_none() => {
                (attempt.machine.clone(), "The replica is running. Wait until it pauses at its next gate.")
            }
            _ => ("no tick".to_owned(), "Fire the next tick."),
        };
        let is_possible = replica.process == Process::Running && gate.is_some();
        NextStep { replica: name.clone(), position, detail: detail.to_owned(), is_possible }
    });
    steps.collect()
}

/// The HTML of `/api/runs/{id}/steps`. `history` is `None` if the run has ended.
#[cfg(feature = "ssr")]
pub fn html(run: &RunState, schedule: &str, history: Option<MoveHistory>) -> String {
    use leptos::prelude::*;
    let step = |NextStep { replica, position, detail, is_possible }| {
        view! {
            <p data-step=replica.clone() aria-disabled=(!is_possible).to_string()>
                <b data-m=format!("g:{replica}")>{position}</b><code data-m=format!("n:{replica}")>{detail}</code>
            </p>
        }
    };
    let moves = |MoveHistory { moves, address, can_replay, taken_back }| {
        let count = match moves {
            0 => "No moves yet.".to_owned(),
            1 => "1 move. ".to_owned(),
            _ => format!("{moves} moves. "),
        };
        let undone = (!taken_back.is_empty()).then(|| view! { "Taken back: "<code>{taken_back}</code>". " });
        let link = (moves > 0 && can_replay).then(|| view! { <a href=address>"Link to these moves"</a> });
        view! { <p>{undone}{count}{link}</p> }
    };
    crate::ui::static_html(|| {
        (next_steps(run, schedule).into_iter().map(step).collect_view(), history.map(moves)).into_any()
    })
}
