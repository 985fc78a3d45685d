//! `node = { kill = "redis-3" }`, `node = { clock_shift = "redis-3", ms = 1500 }`: disturb one Redis node, etcd or
//! ZooKeeper.

use super::prelude::*;
use domain::ids::Endpoint;

use crate::toml_text::{TomlTable, quoted};

pub(super) fn write(action: &NodeAction) -> String {
    let mut table = TomlTable::default();
    let mut add_node = |key: &str, node: &Endpoint| table.add(key, quoted(&node.to_string()));
    match action {
        NodeAction::Kill(node) => add_node("kill", node),
        NodeAction::Wipe(node) => add_node("wipe", node),
        NodeAction::Start(node) => add_node("start", node),
        NodeAction::Pause(node) => add_node("pause", node),
        NodeAction::Resume(node) => add_node("resume", node),
        NodeAction::ScriptFlush(node) => add_node("script_flush", node),
        NodeAction::ClockShift { clock_shift, ms } => {
            add_node("clock_shift", clock_shift);
            table.add("ms", ms.to_string());
        }
    }
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    type Constructor = fn(Endpoint) -> NodeAction;
    const SIMPLE_OPERATIONS: [(&str, Constructor); 5] = [
        ("kill", NodeAction::Kill),
        ("start", NodeAction::Start),
        ("pause", NodeAction::Pause),
        ("resume", NodeAction::Resume),
        ("wipe", NodeAction::Wipe),
    ];
    let mut table = Table::of(node, "`node`", problems)?;
    let mut operations = Vec::new();
    for (key, action) in SIMPLE_OPERATIONS {
        if let Some(node) = table.get(key) {
            operations.push(redis_node_or(&Endpoint::COORDINATORS, node, key, problems).map(action));
        }
    }
    if let Some(node) = table.get("script_flush") {
        operations.push(redis_node(node, "script_flush", problems).map(NodeAction::ScriptFlush));
    }
    if let Some(node) = table.get("clock_shift") {
        let clock_shift = redis_node(node, "clock_shift", problems);
        let ms = table.require("ms", problems).and_then(|node| number(node, "ms", CLOCK_SHIFT_RANGE_MS, problems));
        operations.push(clock_shift.zip(ms).map(|(clock_shift, ms)| NodeAction::ClockShift { clock_shift, ms }));
    }
    table.done(problems);
    if operations.len() != 1 {
        let allowed = "one of `kill`, `start`, `pause`, `resume`, `wipe`, `script_flush`, `clock_shift` with `ms`";
        problems.add(&node.span, "`node` must contain exactly one operation", allowed);
        return None;
    }
    operations.pop().flatten().map(Action::Node)
}
