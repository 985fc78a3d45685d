//! `step = "A"` or `step = { replica, until }`: let a replica make its next move, or all moves up to a milestone. Both
//! forms also take a list of replicas.

use super::prelude::*;
use crate::toml_text::{TomlTable, one_or_more, quoted};

pub(super) fn write(replicas: &[String], until: Option<Milestone>) -> String {
    let Some(until) = until else { return one_or_more(replicas) };
    let mut table = TomlTable::default();
    table.add("replica", one_or_more(replicas));
    table.add("until", quoted(until.name()));
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    if !matches!(node.value, NodeValue::Table(_)) {
        return Some(Action::step(&replicas(node, "step", problems)?, None));
    }
    let milestones = Milestone::ALL.map(|milestone| (milestone.name(), milestone));
    let mut table = Table::of(node, "`step`", problems)?;
    let names = table.require("replica", problems).and_then(|node| replicas(node, "replica", problems));
    let until = table.get("until").and_then(|node| word(node, "until", &milestones, problems));
    table.done(problems);
    Some(Action::step(&names?, until))
}
