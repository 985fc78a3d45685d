//! The `assert` action compares a store's current state with an expected value. Its forms are
//! `assert = { lock = "free" }`, `{ lock = { holder } }`, `{ sql, is }` and `{ redis, node, is }`.

use super::prelude::*;
use serde_json::Value;

use crate::toml_text::{TomlTable, json, quoted};

pub(super) fn write(assert: &Assert) -> String {
    let mut table = TomlTable::default();
    match assert {
        Assert::Lock(lock) => table.add("lock", quoted(&lock.name().to_lowercase())),
        Assert::Holder(name) => table.add("lock", format!("{{ holder = {} }}", quoted(name))),
        Assert::Sql { sql, is } => {
            table.add("sql", quoted(sql));
            table.add("is", json(is));
        }
        Assert::Redis { redis, node, is } => {
            table.add("redis", quoted(redis));
            table.add("node", quoted(&node.to_string()));
            table.add("is", json(is));
        }
    }
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`assert`", problems)?;
    let check_keys: Vec<&str> = ["lock", "sql", "redis"].into_iter().filter(|key| table.has(key)).collect();
    let assert = match check_keys.as_slice() {
        ["lock"] => table.get("lock").and_then(|node| read_lock(node, problems)),
        ["sql"] => {
            let sql = table.get("sql").and_then(|node| text(node, "sql", problems));
            let is = read_expected_value(&mut table, problems);
            sql.zip(is).map(|(sql, is)| Assert::Sql { sql, is })
        }
        ["redis"] => {
            let redis = table.get("redis").and_then(|node| text(node, "redis", problems));
            let node = table.require("node", problems).and_then(|node| redis_node(node, "node", problems));
            let is = read_expected_value(&mut table, problems);
            redis.zip(node).zip(is).map(|((redis, node), is)| Assert::Redis { redis, node, is })
        }
        _ => {
            let allowed = "exactly one of: `lock`; `sql` with `is`; `redis` with `node` and `is`";
            problems.add(&node.span, "`assert` must contain exactly one check", allowed);
            return None;
        }
    };
    table.done(problems);
    Some(Action::Assert(assert?))
}

fn read_lock(node: &Node, problems: &mut Problems) -> Option<Assert> {
    if !matches!(node.value, NodeValue::Table(_)) {
        return word(node, "lock", super::wait::LOCK_STATES, problems).map(Assert::Lock);
    }
    let mut table = Table::of(node, "`lock`", problems)?;
    let holder = table.require("holder", problems).and_then(|node| replica(node, "holder", problems));
    table.done(problems);
    holder.map(Assert::Holder)
}

fn read_expected_value(table: &mut Table<'_>, problems: &mut Problems) -> Option<Value> {
    let node = table.require("is", problems)?;
    let value = node.to_json();
    if value.is_none() {
        problems.add(&node.span, format!("`is` cannot be {}", node.kind()), "text, a number, a boolean, a list");
    }
    value
}
