//! The `schedule` action changes the catalog of cron schedules, as in `schedule = { add = "mail", cron = "@daily" }`.
//! The other verbs are `edit`, `pause`, `resume` and `delete`. A list of such tables is applied as one change.

use super::prelude::*;
use domain::catalog::{Change, Dialect};

use crate::toml_text::{TomlTable, list, quoted};
use crate::write::add_schedule_settings;

pub(super) fn write(update: &CatalogUpdate) -> String {
    let write_change = |change: &Change| {
        let (verb, name) = change.verb_and_name();
        let mut table = TomlTable::default();
        table.add(verb, quoted(name));
        if let Change::Add(_, edit) | Change::Edit(_, edit) = change {
            add_schedule_settings(&mut table, edit);
        }
        table.add_some("to", update.to.as_deref().map(list));
        table.inline()
    };
    match &update.changes[..] {
        [change] => write_change(change),
        changes => format!("[{}]", changes.iter().map(write_change).collect::<Vec<_>>().join(", ")),
    }
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    // The maximum number of changes in one action: enough to replace every schedule of a full catalog.
    const MAX_CHANGES: usize = 2 * domain::catalog::MAX_SCHEDULES;
    let items = if let NodeValue::List(items) = &node.value { items } else { std::slice::from_ref(node) };
    if !(1..=MAX_CHANGES).contains(&items.len()) {
        problems.add(&node.span, format!("`schedule` has {} changes", items.len()), format!("1 to {MAX_CHANGES}"));
        return None;
    }
    let mut update = CatalogUpdate { changes: Vec::new(), to: None };
    for item in items {
        let mut table = Table::of(item, "`schedule`", problems)?;
        update.changes.push(read_change(&mut table, problems)?);
        if items.len() == 1 {
            update.to = table.get("to").and_then(|node| replicas(node, "to", problems));
        }
        table.done(problems);
    }
    Some(Action::Schedule(update))
}

fn read_change(table: &mut Table<'_>, problems: &mut Problems) -> Option<Change> {
    let Some(verb) = ["add", "edit", "pause", "resume", "delete"].into_iter().find(|verb| table.has(verb)) else {
        let allowed =
            "`add`, `edit`, `pause`, `resume` or `delete` with a schedule name, such as `{ pause = \"mail\" }`";
        problems.add(
            &table.span,
            "the `schedule` action needs a key that names the change, such as `add` or `pause`",
            allowed,
        );
        return None;
    };
    let name = schedule_name(table.get(verb)?, verb, problems)?;
    Some(match verb {
        "add" => Change::Add(name, schedule_settings(table, Some(Dialect::Default), problems)),
        "edit" => Change::Edit(name, schedule_settings(table, None, problems)),
        "pause" => Change::Pause(name),
        "resume" => Change::Resume(name),
        _ => Change::Delete(name),
    })
}
