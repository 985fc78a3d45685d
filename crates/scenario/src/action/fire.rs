//! `fire = { schedule, to, again }`: trigger a scheduled job on the replicas now.

use super::prelude::*;

use crate::toml_text::{TomlTable, list, quoted};

pub(super) fn write(fire: &Fire) -> String {
    let mut table = TomlTable::default();
    table.add("schedule", quoted(&fire.schedule));
    table.add_some("to", fire.to.as_deref().map(list));
    table.add_some("again", fire.again.then(|| "true".to_owned()));
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`fire`", problems)?;
    let schedule = table.require("schedule", problems).and_then(|node| schedule_name(node, "schedule", problems));
    let to = table.get("to").map(|node| replicas(node, "to", problems));
    let again = table.flag("again", problems).unwrap_or(false);
    table.done(problems);
    let to = valid_or_absent(to)?;
    Some(Action::Fire(Fire { schedule: schedule?, to, again }))
}
