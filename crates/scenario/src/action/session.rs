//! `session`: one step of a homework test case, performed on a database connection.
//!
//! `do` selects the operation. `begin`, `commit` and `rollback` control transactions. `submit` runs the learner's code,
//! and `send` does so without waiting. `pass` resumes the code from a gate, and `answer` waits for its reply.
//!
//! `with` lists the code's parameters, and `until` names the gate. A step with `set = { TimeZone = "..." }`
//! instead of `do` changes a connection setting.

use std::collections::BTreeMap;

use super::prelude::*;
use serde_json::Value;

use crate::toml_text::{TomlTable, json};

pub(super) fn write(session: &BTreeMap<String, Value>) -> String {
    let mut table = TomlTable::default();
    session.iter().for_each(|(name, value)| table.add(name, json(value)));
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    /// The optional keys of a `session` step that runs a statement, each with the type of its value.
    const STATEMENT_KEYS: [(&str, &str); 4] =
        [("with", "a list"), ("until", "text"), ("sql", "text"), ("own", "a boolean")];

    let mut table = Table::of(node, "`session`", problems)?;
    let mut session = BTreeMap::new();
    let name = table.require("replica", problems).and_then(|node| replica(node, "replica", problems));
    session.insert("replica".to_owned(), name?.into());
    if table.has("do") == table.has("set") {
        problems.add(&node.span, "`session` must contain exactly one operation", "one of `do`, `set`");
    }
    if let Some(node) = table.get("do") {
        let words = ["begin", "commit", "rollback", "submit", "send", "pass", "answer"].map(|word| (word, word));
        session.insert("do".to_owned(), word(node, "do", &words, problems)?.into());
    }
    if let Some(node) = table.get("set") {
        Table::of(node, "`set`", problems)?;
        if let NodeValue::Table(entries) = &node.value {
            for entry in entries.iter().filter(|entry| !matches!(entry.node.value, NodeValue::Text(_))) {
                let what = format!("`{}` must be text, not {}", entry.key, entry.node.kind());
                problems.add(&entry.node.span, what, "text, such as `{ TimeZone = \"Asia/Tokyo\" }`");
            }
        }
        session.insert("set".to_owned(), node.to_json()?);
    }
    for (key, kind) in STATEMENT_KEYS {
        if let Some(node) = table.get(key) {
            if node.kind() != kind {
                problems.add(&node.span, format!("`{key}` must be {kind}, not {}", node.kind()), "");
            }
            session.insert(key.to_owned(), node.to_json()?);
        }
    }
    table.done(problems);
    Some(Action::Session(session))
}
