//! `drain = "A"` or `drain = { replica, grace_ms }`: let replicas finish their attempts, then remove them.

use super::prelude::*;

use crate::toml_text::{TomlTable, one_or_more};

pub(super) fn write(drain: &Drain) -> String {
    if drain.grace_ms == Drain::DEFAULT_GRACE_MS {
        return one_or_more(&drain.replica);
    }
    let mut table = TomlTable::default();
    table.add("replica", one_or_more(&drain.replica));
    table.add("grace_ms", drain.grace_ms.to_string());
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    if !matches!(node.value, NodeValue::Table(_)) {
        return replicas(node, "drain", problems).map(Drain::of).map(Action::Drain);
    }
    let mut table = Table::of(node, "`drain`", problems)?;
    let replica = table.require("replica", problems).and_then(|node| replicas(node, "replica", problems));
    let grace_ms = table.ms("grace_ms", 1, problems).unwrap_or(Drain::DEFAULT_GRACE_MS);
    table.done(problems);
    Some(Action::Drain(Drain { replica: replica?, grace_ms }))
}
