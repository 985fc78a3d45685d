//! Parses `[expect]`, `[[expect.event]]`, and the event patterns in `wait` steps.

use domain::action::EventPattern;
use domain::machine::Outcome;
use domain::promise::Promise;

use super::hints::{hint, list};
use super::kinds::{KINDS, fields_of};
use super::node::{Node, Table, Value};
use super::places;
use super::problems::Problems;
use super::values::{DAY_MS, add_unquote_hint, number, one_or_list, replica, text, valid_or_absent, word};
use crate::{AtOnce, Bound, Expect, ExpectEvent};

pub(super) fn expect(node: &Node, problems: &mut Problems) -> Expect {
    let mut expect = Expect::default();
    let Some(mut table) = Table::of(node, "`expect`", problems) else { return expect };
    let mut bound_of = |key| table.get(key).and_then(|node| read_bound(node, key, problems));
    expect.overlaps = bound_of("overlaps");
    expect.effects_per_slot = bound_of("effects_per_slot");
    expect.stale_effects = bound_of("stale_effects");
    expect.foreign_releases = bound_of("foreign_releases");
    expect.missed_slots = bound_of("missed_slots");
    expect.takeover_ms = bound_of("takeover_ms");
    if let Some(node) = table.get("outcomes")
        && Table::of(node, "`outcomes`", problems).is_some()
        && let Value::Table(entries) = &node.value
    {
        for entry in entries {
            let outcomes = read_outcomes(&entry.node, &entry.key, problems);
            expect.outcomes.insert(entry.key.clone(), outcomes);
        }
    }
    if let Some(node) = table.get("event") {
        match &node.value {
            Value::List(items) => {
                let parsed_items = items
                    .iter()
                    .map_while(|item| problems.has_room_at(&item.span).then(|| read_expected_event(item, problems)));
                expect.event = parsed_items.flatten().collect();
            }
            Value::Table(_) => expect.event = read_expected_event(node, problems).into_iter().collect(),
            _ => problems.add(&node.span, "`expect.event` must be a list of tables", "`[[expect.event]]`"),
        }
    }
    if let Some(node) = table.get("promises") {
        let words = Promise::ALL.map(|promise| (promise.name(), promise));
        let read_promise = |node: &Node, problems: &mut Problems| Some(vec![word(node, "promises", &words, problems)?]);
        expect.promises = one_or_list(node, "promises", problems, read_promise).unwrap_or_default();
    }
    places::report_unknown_keys(table, problems);
    expect
}

/// Parses a bound, written as an exact number or as `{ min, max }`.
fn read_bound(node: &Node, name: &str, problems: &mut Problems) -> Option<Bound> {
    const MAX: u64 = 1_000_000_000;
    let Value::Table(_) = node.value else {
        if !matches!(node.value, Value::Int(_)) {
            let what = format!("`{name}` must be a number or a table, not {}", node.kind());
            problems.add(&node.span, what, add_unquote_hint(node, "a number, `{ min, max }`"));
            return None;
        }
        return number(node, name, 0..=MAX, problems).map(Bound::exactly);
    };
    let mut table = Table::of(node, format!("`{name}`"), problems)?;
    if !table.has("min") && !table.has("max") {
        problems.add(&node.span, format!("`{name}` needs `min` or `max`"), "");
    }
    let min = table.get("min").map(|node| number(node, "min", 0..=MAX, problems));
    let max = table.get("max").map(|node| number(node, "max", 0..=MAX, problems));
    table.done(problems);
    let bound = Bound { min: min.unwrap_or(Some(0))?, max: valid_or_absent(max)? };
    check_order(bound, node, name, problems)
}

/// Reports an error if `min` is greater than `max`.
fn check_order(bound: Bound, node: &Node, name: &str, problems: &mut Problems) -> Option<Bound> {
    if let Some(max) = bound.max.filter(|max| *max < bound.min) {
        problems.add(&node.span, format!("`{name}`: `min` {} is above `max` {max}", bound.min), "");
        return None;
    }
    Some(bound)
}

fn read_outcomes(node: &Node, replica: &str, problems: &mut Problems) -> Vec<Outcome> {
    let words = Outcome::ALL.map(|outcome| (outcome.name(), outcome));
    match &node.value {
        Value::List(items) => {
            let name = format!("outcomes.{replica}");
            let parsed_items = items
                .iter()
                .map_while(|item| problems.has_room_at(&item.span).then(|| word(item, &name, &words, problems)));
            parsed_items.flatten().collect()
        }
        _ => {
            let what = format!("`outcomes.{replica}` must be a list, not {}", node.kind());
            problems.add(
                &node.span,
                what,
                "a list with one outcome per attempt, such as `[\"executed\", \"skipped\"]`",
            );
            Vec::new()
        }
    }
}

/// Parses one `[[expect.event]]` table. Without `min` and `max`, the table expects at least one matching event.
fn read_expected_event(node: &Node, problems: &mut Problems) -> Option<ExpectEvent> {
    let mut table = Table::of(node, "`expect.event`", problems)?;
    let number = |node: &Node, name, problems: &mut Problems| number(node, name, 0..=1_000_000, problems);
    let max = table.get("max").and_then(|node| number(node, "max", problems));
    let min = table.get("min").and_then(|node| number(node, "min", problems));
    let min = min.unwrap_or(if max.is_some() { 0 } else { 1 });
    let within_ms = table.ms("within_ms", 1, problems);
    let at_once_node = table.get("at_once");
    let event = pattern(&mut table, problems);
    let kind = event.as_ref().map(|event| event.kind.as_str());
    let at_once = at_once_node.map(|node| read_at_once(node, kind, problems));
    let count = check_order(Bound { min, max }, node, "expect.event", problems);
    let at_once = valid_or_absent(at_once);
    Some(ExpectEvent { event: event?, count: count?, within_ms, at_once: at_once? })
}

/// Parses `at_once = { ms, by, count }`, which limits how many events of `kind` fall into one time window.
fn read_at_once(node: &Node, kind: Option<&str>, problems: &mut Problems) -> Option<AtOnce> {
    let mut table = Table::of(node, "`at_once`", problems)?;
    let ms = table.require("ms", problems).and_then(|node| number(node, "ms", 1..=DAY_MS, problems));
    let by = table.get("by").map(|node| read_field_name(node, kind, problems));
    let count = table.require("count", problems).and_then(|node| read_bound(node, "count", problems));
    table.done(problems);
    Some(AtOnce { ms: ms?, by: valid_or_absent(by)?, count: count? })
}

/// Reads the name of an event field. Accepts any name if the event kind is invalid, to avoid a second error for the
/// same mistake.
fn read_field_name(node: &Node, kind: Option<&str>, problems: &mut Problems) -> Option<String> {
    let name = text(node, "by", problems)?;
    if let Some(known) = kind.and_then(fields_of).filter(|known| !known.contains(&name.as_str())) {
        let kind = kind.unwrap_or_default();
        let suggestion = hint(&name, known.iter().copied());
        problems.add(
            &node.span,
            format!("events of kind `{kind}` have no field `{name}`{suggestion}"),
            list(known.iter().copied()),
        );
        return None;
    }
    Some(name)
}

/// Reads an event pattern: `kind`, `replica`, and fields of events of that kind.
pub(crate) fn pattern(table: &mut Table<'_>, problems: &mut Problems) -> Option<EventPattern> {
    let kind_node = table.require("kind", problems);
    let replica_name = table.get("replica").map(|node| replica(node, "replica", problems));
    let kind_node = kind_node?;
    let kind = text(kind_node, "kind", problems)?.to_ascii_lowercase();
    let Some(known_fields) = fields_of(&kind) else {
        let kinds = || KINDS.iter().map(|(kind, _)| *kind);
        let what = format!("unknown event kind {kind:?}{}", hint(&kind, kinds()));
        problems.add(&kind_node.span, what, list(kinds()));
        return None;
    };
    let mut fields = std::collections::BTreeMap::new();
    for entry in table.rest() {
        if !problems.has_room_at(&entry.span) {
            break;
        }
        let Some(field) = known_fields.iter().find(|field| field.eq_ignore_ascii_case(&entry.key)) else {
            let suggestion = hint(&entry.key, known_fields.iter().copied());
            let what = format!("events of kind `{kind}` have no field `{}`{suggestion}", entry.key);
            let allowed = list(["replica"].iter().chain(known_fields).copied());
            problems.add(&entry.span, what, allowed);
            continue;
        };
        match entry.node.to_json() {
            Some(value) => {
                fields.insert((*field).to_owned(), value);
            }
            None => problems.add(&entry.node.span, format!("an event field cannot be {}", entry.node.kind()), ""),
        }
    }
    Some(EventPattern { kind, replica: valid_or_absent(replica_name)?, fields })
}
