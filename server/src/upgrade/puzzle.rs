//! Upgrades the saved moves of a puzzle.

use course::lesson::puzzle::Puzzle;
use domain::event::CommandName;
use domain::setup::{Gated, Handler};
use serde_json::{Value, json};

/// Forgets the moves that were made with another job than the puzzle has today, or that lack the stop at the job's
/// check. What the learner has found stays, and so do the runs of those moves.
pub(super) fn saved_game(game: &mut Value, puzzle: &Puzzle) {
    let Some(game) = game.as_object_mut() else { return };
    let setup = (puzzle.setup)();

    // Up to format version 6, every job checked its lease.
    let handler = game.get("handler").cloned().unwrap_or(json!(Handler::Cooperative));
    let stops_at_check = matches!(&setup.gated, Gated::Yes(commands) if commands.contains(&CommandName::Effect));
    let fits = |has_check_move: &str| {
        handler == json!(setup.handler) && (!stops_at_check || game.get(has_check_move) == Some(&json!(true)))
    };

    let mut outdated_fields = Vec::new();
    if !fits("has_check_move") {
        outdated_fields.extend(["run", "moves", "times", "round"]);
    }
    if !fits("winning_has_check_move") {
        outdated_fields.extend(["winning", "winning_times"]);
    }
    game.retain(|field, _| !outdated_fields.contains(&field.as_str()));
}
