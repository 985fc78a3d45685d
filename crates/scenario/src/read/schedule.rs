//! Parses the `[[schedule]]` tables of a scenario file. The `schedule` and `time` actions reuse its parsers for single
//! values, such as names and times.

use std::collections::BTreeMap;

use domain::catalog::{self, Change, Dialect, Edit, MAX_NAME_BYTES, MAX_SCHEDULES, Misfire, Schedule};

use super::node::{Node, Table, Value};
use super::problems::Problems;
use super::values::{number, text, word};
use crate::cron::InvalidSchedule;
use crate::cron::crontab::HASH_KEY;
use crate::cron::timetable::{self, Timetable};
use crate::cron::zone::Zone;
use crate::{FileProblem, Scenario};

/// A timer is always a little late, so a shorter grace time could skip every slot.
const MIN_GRACE_MS: u64 = 1000;
const MAX_GRACE_MS: u64 = 366 * 86_400_000;

/// Parses the schedules from a scenario file, or from a file that has only `[[schedule]]` tables.
pub fn parse(text: &str) -> Result<Vec<Schedule>, Vec<FileProblem>> {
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
        let name = table.require("name", problems).and_then(|node| schedule_name(node, "name", problems));
        let settings = schedule_settings(&mut table, Some(Dialect::Default), problems);
        // Only the import of a crontab uses this key.
        if let Some(node) = table.get(HASH_KEY) {
            text(node, HASH_KEY, problems);
        }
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
    let is_valid = (1..=MAX_NAME_BYTES).contains(&name.len())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
    if !is_valid {
        let allowed = format!("1 to {MAX_NAME_BYTES} letters, digits, `-` and `_`, such as `nightly-backup`");
        problems.add(&node.span, format!("{name:?} is not a valid name for a schedule"), allowed);
    }
    is_valid.then_some(name)
}

/// Reads the settings of a schedule. `default_dialect` applies if the table names none. It is `None` in an edit, which
/// keeps the old dialect.
pub(crate) fn schedule_settings(
    table: &mut Table<'_>,
    default_dialect: Option<Dialect>,
    problems: &mut Problems,
) -> Edit {
    let rules = Misfire::RULES.map(|rule| (rule.name(), rule));
    let dialects = Dialect::ALL.map(|dialect| (dialect.name(), dialect));
    let cron_node = table.get("cron");
    let dialect = table.get("dialect").map(|node| word(node, "dialect", &dialects, problems));
    let mut time_zone = table.get("time_zone").and_then(|node| read_zone(node, problems));
    let cron = cron_node.and_then(|node| read_cron(node, dialect.unwrap_or(default_dialect), &mut time_zone, problems));
    let resets_work = table.get("work_ms").is_some_and(is_default_keyword);
    let work_ms = if resets_work { None } else { table.ms("work_ms", 0, problems) };
    let misfire = table.get("misfire").and_then(|node| word(node, "misfire", &rules, problems));
    let grace = table.get("misfire_grace_ms");
    let grace_ms = |node| number(node, "misfire_grace_ms", MIN_GRACE_MS..=MAX_GRACE_MS, problems);
    Edit {
        cron,
        dialect: dialect.flatten(),
        time_zone: time_zone.map(|zone| zone.to_string()),
        work_ms,
        resets_work,
        misfire,
        misfire_grace_ms: grace.filter(|node| !is_default_keyword(node)).and_then(grace_ms),
        resets_grace: grace.is_some_and(is_default_keyword),
        paused: table.flag("paused", problems),
    }
}

fn is_default_keyword(node: &Node) -> bool {
    matches!(&node.value, Value::Text(text) if text == "default")
}

/// Reads a cron expression, and moves a zone that it names to `time_zone`. If the dialect is not known, any
/// will do. An invalid expression is reported but still returned, so that the caller does not also report it as missing.
fn read_cron(
    node: &Node,
    dialect: Option<Dialect>,
    time_zone: &mut Option<Zone>,
    problems: &mut Problems,
) -> Option<String> {
    let written = text(node, "cron", problems)?.split_whitespace().collect::<Vec<_>>().join(" ");
    let zone_name = time_zone.map_or("UTC".to_owned(), |zone| zone.to_string());
    let parse_in = |dialect: Dialect| Timetable::in_dialect(&written, &zone_name, dialect);
    let dialect = dialect.or_else(|| Dialect::ALL.into_iter().find(|dialect| parse_in(*dialect).is_ok()));
    ok_or_report(parse_in(dialect.unwrap_or_default()), node, problems);
    let (own_zone, cron) = timetable::split_zone(&written, dialect.unwrap_or_default()).unwrap_or((None, written));
    *time_zone = own_zone.or(*time_zone);
    Some(cron)
}

fn read_zone(node: &Node, problems: &mut Problems) -> Option<Zone> {
    let name = text(node, "time_zone", problems)?;
    ok_or_report(Zone::parse(&name), node, problems)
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
        let name = ok_or_report(Zone::parse(&entry.key), node, problems)?.to_string();
        Some((name, read_zone(&entry.node, problems)?.to_string()))
    });
    rules.collect()
}

/// Reads a time, with or without quotes.
pub(crate) fn time(node: &Node, key: &str, problems: &mut Problems) -> Option<String> {
    let time = if let Value::Time(time) = &node.value { time.clone() } else { text(node, key, problems)? };
    ok_or_report(timetable::parse_time(&time), node, problems).map(|_| time)
}

fn ok_or_report<T>(result: Result<T, InvalidSchedule>, node: &Node, problems: &mut Problems) -> Option<T> {
    result.map_err(|error| problems.add(&node.span, error.to_string(), "")).ok()
}
