//! `postgres = "restart"`: restart, kill, start, pause or resume Postgres.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    const ACTIONS: &[(&str, PostgresAction)] = &[
        ("restart", PostgresAction::Restart),
        ("kill", PostgresAction::Kill),
        ("start", PostgresAction::Start),
        ("pause", PostgresAction::Pause),
        ("resume", PostgresAction::Resume),
    ];
    word(node, "postgres", ACTIONS, problems).map(Action::Postgres)
}
