//! Parses the `[[schedule]]` tables of a scenario file. The `schedule` and `time` actions reuse its parsers for single
//! values, such as names and times.

use std::collections::BTreeMap;

use locks::catalog::{self, Change, Edit, MAX_NAME, MAX_SCHEDULES, Misfire, Schedule};

use super::node::{Node, Table, Value};
use super::problems::Problems;
use super::values::{text, word};
use crate::cron::timetable::{self, InvalidSchedule, Timetable};
use crate::{Problem, Scenario};

/// Parses the schedules from a scenario file, or from a file that has only `[[schedule]]` tables.
pub fn parse(text: &str) -> Result<Vec<Schedule>, Vec<Problem>> {
    let mut problems = Problems::default();
    let root = Node::of_toml(text, &mut problems);
    let mut catalog = Vec::new();
    if problems.is_empty()
        && let Some(mut table) = Table::of(&root, "a catalog", &mut problems)
    {
        if table.has("title") {
            return Scenario::parse(text).map(|scenario| scenario.setup.catalog());
        }
        catalog = table.get("schedule").map_or(catalog, |node| schedules(node, &mut problems));
        table.done(&mut problems);
    }
    if problems.is_empty() { Ok(catalog) } else { Err(problems.in_text(text)) }
}

pub(super) fn schedules(node: &Node, problems: &mut Problems) -> Vec<Schedule> {
    let items = if let Value::List(items) = &node.value { items } else { std::slice::from_ref(node) };
    let mut schedules = Vec::new();
    for item in items.iter().take(MAX_SCHEDULES + 1) {
        let Some(mut table) = Table::of(item, "`schedule`", problems) else { continue };
        let name = table.need("name", problems).and_then(|node| schedule_name(node, "name", problems));
        let settings = schedule_settings(&mut table, problems);
        table.done(problems);
        let Some(name) = name else { continue };
        match catalog::apply(schedules.clone(), &[Change::Add(name, settings)]) {
            Ok(extended) => schedules = extended,
            Err(error) => problems.add(&item.span, error.to_string(), ""),
        }
    }
    schedules
}

/// Reads a schedule's name. Few characters are allowed, because the name becomes part of keys, paths and session names
/// in the stores.
pub(crate) fn schedule_name(node: &Node, key: &str, problems: &mut Problems) -> Option<String> {
    let name = text(node, key, problems)?.to_ascii_lowercase();
    let is_valid =
        (1..=MAX_NAME).contains(&name.len()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
    if !is_valid {
        let allowed = format!("1 to {MAX_NAME} letters, digits, `-` and `_`, such as `nightly-backup`");
        problems.add(&node.span, format!("{name:?} is not a valid name for a schedule"), allowed);
    }
    is_valid.then_some(name)
}

pub(crate) fn schedule_settings(table: &mut Table<'_>, problems: &mut Problems) -> Edit {
    let rules = Misfire::RULES.map(|rule| (rule.name(), rule));
    let cron = table.get("cron").and_then(|node| cron(node, problems));
    let time_zone = table.get("time_zone").and_then(|node| zone(node, problems));
    let resets_work = matches!(table.get("work_ms"), Some(Node { value: Value::Text(text), .. }) if text == "default");
    Edit {
        cron,
        time_zone,
        work_ms: if resets_work { None } else { table.ms("work_ms", 0, problems) },
        resets_work,
        misfire: table.get("misfire").and_then(|node| word(node, "misfire", &rules, problems)),
        paused: table.flag("paused", problems),
    }
}

/// Reads a cron expression. An invalid expression is reported but still returned, so that the caller does not also
/// report it as missing.
fn cron(node: &Node, problems: &mut Problems) -> Option<String> {
    let cron = text(node, "cron", problems)?.split_whitespace().collect::<Vec<_>>().join(" ");
    reported(Timetable::new(&cron, "UTC"), node, problems);
    Some(cron)
}

fn zone(node: &Node, problems: &mut Problems) -> Option<String> {
    let name = text(node, "time_zone", problems)?;
    reported(timetable::zone(&name), node, problems).map(|zone| zone.name().to_owned())
}

pub(super) fn zone_rules(node: &Node, problems: &mut Problems) -> BTreeMap<String, String> {
    let Value::Table(entries) = &node.value else {
        problems.add(&node.span, "`zone_rules` must be a table", "`{ \"America/Mexico_City\" = \"America/Chicago\" }`");
        return BTreeMap::new();
    };
    let rules = entries.iter().filter_map(|entry| {
        if !problems.has_room_at(&entry.span) {
            return None;
        }
        let name = reported(timetable::zone(&entry.key), node, problems)?.name().to_owned();
        Some((name, zone(&entry.node, problems)?))
    });
    rules.collect()
}

/// Reads a time, with or without quotes.
pub(crate) fn time(node: &Node, key: &str, problems: &mut Problems) -> Option<String> {
    let time = if let Value::Time(time) = &node.value { time.clone() } else { text(node, key, problems)? };
    reported(timetable::parse_time(&time), node, problems).map(|_| time)
}

fn reported<T>(result: Result<T, InvalidSchedule>, node: &Node, problems: &mut Problems) -> Option<T> {
    result.map_err(|error| problems.add(&node.span, error.to_string(), "")).ok()
}
