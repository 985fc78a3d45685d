//! Formats values as TOML. Stored runs hold hashes of this text, so a library's formatting cannot replace it.

use domain::action::Action;
use serde_json::Value;

use super::LIMIT_MS;

/// Keys and values of a table, to be written line by line or inline.
#[derive(Default)]
pub(crate) struct TomlTable(Vec<(String, String)>);

impl TomlTable {
    /// Adds a key. `value` must be valid TOML.
    pub(crate) fn add(&mut self, name: &str, value: String) {
        self.0.push((key(name), value));
    }

    pub(crate) fn add_some(&mut self, name: &str, value: Option<String>) {
        if let Some(value) = value {
            self.add(name, value);
        }
    }

    /// Adds the key `limit_ms`, an action's timeout, unless it has the default value.
    pub(crate) fn add_limit(&mut self, limit_ms: u64) {
        self.add_some("limit_ms", (limit_ms != LIMIT_MS).then(|| limit_ms.to_string()));
    }

    pub(crate) fn inline(&self) -> String {
        if self.0.is_empty() {
            return "{}".to_owned();
        }
        let entries: Vec<String> = self.0.iter().map(|(key, value)| format!("{key} = {value}")).collect();
        format!("{{ {} }}", entries.join(", "))
    }

    /// Writes one line for each key.
    pub(crate) fn lines(&self) -> String {
        self.0.iter().map(|(key, value)| format!("{key} = {value}\n")).collect()
    }
}

/// Formats an action's arguments as TOML, with the same structure as in JSON. A one-element list is written as its
/// element.
pub(crate) fn action_arguments(action: &Action) -> String {
    let action = serde_json::to_value(action).unwrap_or_default();
    let value = action.as_object().and_then(|fields| fields.values().next());
    value.map_or_else(String::new, json_unwrapping_single_items)
}

fn json_unwrapping_single_items(value: &Value) -> String {
    match value {
        Value::Array(items) if items.len() == 1 => json(&items[0]),
        Value::Object(fields) => {
            let mut table = TomlTable::default();
            fields.iter().for_each(|(name, value)| table.add(name, json_unwrapping_single_items(value)));
            table.inline()
        }
        value => json(value),
    }
}

/// Formats `strings` as a TOML array, or as a plain TOML string if there is exactly one.
pub(crate) fn one_or_more<S: AsRef<str>>(strings: &[S]) -> String {
    match strings {
        [one] => quoted(one.as_ref()),
        strings => list(strings),
    }
}

pub(crate) fn list<S: AsRef<str>>(strings: &[S]) -> String {
    format!("[{}]", strings.iter().map(|text| quoted(text.as_ref())).collect::<Vec<_>>().join(", "))
}

/// Formats a JSON value as TOML. TOML has no null, but parsed scenarios never contain one.
pub(crate) fn json(value: &Value) -> String {
    match value {
        Value::Null => quoted("null"),
        Value::Bool(flag) => flag.to_string(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => quoted(text),
        Value::Array(items) => format!("[{}]", items.iter().map(json).collect::<Vec<_>>().join(", ")),
        Value::Object(fields) => {
            let mut table = TomlTable::default();
            fields.iter().for_each(|(name, value)| table.add(name, json(value)));
            table.inline()
        }
    }
}

/// Formats a TOML key, quoting it if necessary.
pub(crate) fn key(name: &str) -> String {
    let is_bare = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
    if is_bare { name.to_owned() } else { quoted(name) }
}

/// Formats multi-line text as a `'''` literal for readability. Falls back to an escaped string if necessary.
pub(crate) fn block(text: &str) -> String {
    let fits = text.contains('\n') && !text.contains("'''") && !text.ends_with('\'');
    match fits && !text.chars().any(|c| c.is_control() && c != '\n' && c != '\t') {
        true => format!("'''\n{text}'''"),
        false => quoted(text),
    }
}

/// Formats text as a double-quoted TOML string.
pub(crate) fn quoted(text: &str) -> String {
    let mut quoted = String::from("\"");
    for c in text.chars() {
        match c {
            '"' => quoted.push_str("\\\""),
            '\\' => quoted.push_str("\\\\"),
            '\n' => quoted.push_str("\\n"),
            '\t' => quoted.push_str("\\t"),
            c if c.is_control() => quoted.push_str(&format!("\\u{:04X}", u32::from(c))),
            c => quoted.push(c),
        }
    }
    quoted.push('"');
    quoted
}
