//! `step = "A"` or `step = { replica, until }`: let a replica make its next move, or all moves up to a milestone.

use super::prelude::*;
use crate::toml_text::{TomlTable, quoted};

pub(super) fn write(replica: &str, until: Option<Milestone>) -> String {
    let Some(until) = until else { return quoted(replica) };
    let mut table = TomlTable::default();
    table.add("replica", quoted(replica));
    table.add("until", quoted(until.name()));
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    if !matches!(node.value, NodeValue::Table(_)) {
        return Some(Action::Step { replica: replica(node, "step", problems)?, until: None });
    }
    let milestones = Milestone::ALL.map(|milestone| (milestone.name(), milestone));
    let mut table = Table::of(node, "`step`", problems)?;
    let replica = table.need("replica", problems).and_then(|node| replica(node, "replica", problems));
    let until = table.get("until").and_then(|node| word(node, "until", &milestones, problems));
    table.done(problems);
    Some(Action::Step { replica: replica?, until })
}
