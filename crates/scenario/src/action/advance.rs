//! `advance = { replica, until, limit_ms }`: resume replicas that are paused at a gate. They run to the
//! next gate, or to the gate `until`.

use super::prelude::*;

use crate::toml_text::{TomlTable, one_or_more, quoted};

pub(super) fn write(advance: &Advance) -> String {
    let mut table = TomlTable::default();
    table.add("replica", one_or_more(&advance.replica));
    table.add_some("until", advance.until.as_ref().map(|gate| quoted(&gate.to_string())));
    table.add_limit(advance.limit_ms);
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`advance`", problems)?;
    let replica = table.require("replica", problems).and_then(|node| replicas(node, "replica", problems));
    let until = table.get("until").map(|node| gate(node, "until", problems));
    let limit_ms = table.limit_ms(problems);
    table.done(problems);
    let until = valid_or_absent(until)?;
    Some(Action::Advance(Advance { replica: replica?, until, limit_ms }))
}
