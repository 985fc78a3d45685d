//! `redis = { command = "...", node = "redis-1" }`: send a Redis command as a client that is not a replica.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    if let NodeValue::Text(_) = node.value {
        let allowed = "`redis = { command = \"...\", node = \"redis-1\" }`";
        problems.add(&node.span, "`redis` needs a node", allowed);
        return None;
    }
    let mut table = Table::of(node, "`redis`", problems)?;
    let command = table.require("command", problems).and_then(|node| text(node, "command", problems));
    let target = table.require("node", problems).and_then(|node| redis_node(node, "node", problems));
    table.done(problems);
    Some(Action::Redis { command: command?, node: target? })
}
