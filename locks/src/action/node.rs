//! `node = { kill = "redis-3" }`, `node = { clock_shift = "redis-3", ms = 1500 }`: disturb one Redis node, etcd or
//! ZooKeeper.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, MarkKind, Timeouts};
use crate::ids::Endpoint;
use crate::scenario::toml_text::{TomlTable, quoted};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeAction {
    /// Kill the node. A Redis node loses all keys. etcd and ZooKeeper keep their data on disk.
    Kill(Endpoint),
    Start(Endpoint),
    /// Stop the node's process (SIGSTOP).
    Pause(Endpoint),
    /// Continue the node's process (SIGCONT).
    Resume(Endpoint),
    /// Remove the node's cached scripts.
    ScriptFlush(Endpoint),
    /// Simulate a jump of the node's clock: lock keys expire `ms` earlier.
    ClockShift {
        clock_shift: Endpoint,
        ms: i64,
    },
    /// Kill the node, delete its data, and start it again.
    Wipe(Endpoint),
}

pub(super) fn describe(action: &NodeAction) -> Description<'static> {
    let (kind, text) = match action {
        NodeAction::Kill(node) => (MarkKind::Kill, format!("kill {node}")),
        NodeAction::Wipe(node) => (MarkKind::Kill, format!("restart {node} empty")),
        NodeAction::Start(node) => (MarkKind::Go, format!("start {node}")),
        NodeAction::Pause(node) => (MarkKind::Pause, format!("pause {node}")),
        NodeAction::Resume(node) => (MarkKind::Go, format!("continue {node}")),
        NodeAction::ScriptFlush(node) => (MarkKind::Other, format!("{node} forgets scripts")),
        NodeAction::ClockShift { clock_shift, ms } => (MarkKind::Other, format!("clock of {clock_shift} {ms:+} ms")),
    };
    Description::new("node").mark(kind, text).timeouts(Timeouts::Everywhere)
}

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

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    type OnNode = fn(Endpoint) -> NodeAction;
    const ON_NODE: [(&str, OnNode); 5] = [
        ("kill", NodeAction::Kill),
        ("start", NodeAction::Start),
        ("pause", NodeAction::Pause),
        ("resume", NodeAction::Resume),
        ("wipe", NodeAction::Wipe),
    ];
    let mut table = Table::of(node, "`node`", problems)?;
    let mut found = Vec::new();
    for (key, action) in ON_NODE {
        if let Some(node) = table.get(key) {
            found.push(node_or(&Endpoint::COORDINATORS, node, key, problems).map(action));
        }
    }
    if let Some(node) = table.get("script_flush") {
        found.push(node_name(node, "script_flush", problems).map(NodeAction::ScriptFlush));
    }
    if let Some(node) = table.get("clock_shift") {
        let clock_shift = node_name(node, "clock_shift", problems);
        let ms = table.need("ms", problems).and_then(|node| number(node, "ms", SHIFTS_MS, problems));
        found.push(clock_shift.zip(ms).map(|(clock_shift, ms)| NodeAction::ClockShift { clock_shift, ms }));
    }
    table.done(problems);
    if found.len() != 1 {
        let allowed = "one of `kill`, `start`, `pause`, `resume`, `wipe`, `script_flush`, `clock_shift` with `ms`";
        problems.add(&node.span, "`node` must contain exactly one operation", allowed);
        return None;
    }
    found.pop().flatten().map(Action::Node)
}
