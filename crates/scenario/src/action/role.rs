//! The scenario step `role = { replica, is, schedule, limit_ms }`. It waits until some replica is in the state `is`,
//! such as holding the lock. Later steps refer to that replica by the alias in `replica`.

use super::prelude::*;

use crate::toml_text::{TomlTable, quoted};

pub(super) fn write(role: &RoleStep) -> String {
    let mut table = TomlTable::default();
    table.add("replica", quoted(&role.replica));
    table.add("is", quoted(role.is.name()));
    table.add_some("schedule", role.schedule.as_deref().map(quoted));
    table.add_limit(role.limit_ms);
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`role`", problems)?;
    let name = table.require("replica", problems).and_then(|node| replica(node, "replica", problems));
    let roles = Role::ALL.map(|role| (role.name(), role));
    let is = table.require("is", problems).and_then(|node| word(node, "is", &roles, problems));
    let schedule = table.get("schedule").map(|node| schedule_name(node, "schedule", problems));
    let limit_ms = table.limit_ms(problems);
    table.done(problems);
    let schedule = valid_or_absent(schedule)?;
    Some(Action::Role(RoleStep { replica: name?, is: is?, schedule, limit_ms }))
}
