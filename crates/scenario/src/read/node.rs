//! A syntax tree for both TOML and JSON, so that scenario files and the HTTP API share their parsers. Every value keeps
//! its source position. The tree knows nothing about scenarios.

use std::ops::Range;

use serde_json::Value as Json;
use toml::de::{DeTable, DeValue};

use super::hints::{hint, list};
use super::problems::Problems;
use super::typos;

/// A value with its position in the text, in bytes.
#[derive(Debug)]
pub struct Node {
    pub span: Range<usize>,
    pub value: Value,
}

#[derive(Debug)]
pub enum Value {
    Null,
    Bool(bool),
    Int(i128),
    Float(f64),
    Text(String),
    /// A TOML date or time.
    Time(String),
    List(Vec<Node>),
    Table(Vec<Entry>),
}

/// A key-value pair of a table. `span` is the position of the key.
#[derive(Debug)]
pub struct Entry {
    pub key: String,
    pub span: Range<usize>,
    pub node: Node,
}

impl Node {
    /// Parses a TOML document. The first syntax error is added to the problems.
    pub fn of_toml(text: &str, problems: &mut Problems) -> Node {
        let text = typos::normalize(text);
        let (table, errors) = DeTable::parse_recoverable(&text);

        // Later errors mostly follow from the first. The parser's message quotes nothing, so no secret is printed.
        let errors = errors.iter().map(|error| (error.span().unwrap_or_default(), error.message()));
        if let Some((span, message)) = errors.min_by_key(|(span, _)| span.start) {
            problems.add(&span, format!("not TOML: {message}"), "");
        }

        Node { span: table.span(), value: convert_toml_table(table.get_ref()) }
    }

    /// Converts a JSON value. Every span is empty, because parsed JSON has no source positions.
    pub fn of_json(json: &Json) -> Node {
        let value = match json {
            Json::Null => Value::Null,
            Json::Bool(flag) => Value::Bool(*flag),
            Json::Number(number) => match number.as_i128() {
                Some(int) => Value::Int(int),
                None => Value::Float(number.as_f64().unwrap_or(f64::NAN)),
            },
            Json::String(text) => Value::Text(text.clone()),
            Json::Array(items) => Value::List(items.iter().map(Node::of_json).collect()),
            Json::Object(entries) => Value::Table(
                entries
                    .iter()
                    .map(|(key, value)| Entry { key: key.clone(), span: 0..0, node: Node::of_json(value) })
                    .collect(),
            ),
        };
        Node { span: 0..0, value }
    }

    /// Converts the value to JSON. Returns `None` for null, dates, and numbers that JSON cannot represent.
    pub fn to_json(&self) -> Option<Json> {
        Some(match &self.value {
            Value::Null | Value::Time(_) => return None,
            Value::Bool(flag) => Json::Bool(*flag),
            Value::Int(int) => Json::Number(serde_json::Number::from_i128(*int)?),
            Value::Float(float) => Json::Number(serde_json::Number::from_f64(*float)?),
            Value::Text(text) => Json::String(text.clone()),
            Value::List(items) => Json::Array(items.iter().map(Node::to_json).collect::<Option<_>>()?),
            Value::Table(entries) => Json::Object(
                entries.iter().map(|entry| Some((entry.key.clone(), entry.node.to_json()?))).collect::<Option<_>>()?,
            ),
        })
    }

    /// Describes the value's type for error messages, such as "a list".
    pub fn kind(&self) -> &'static str {
        match &self.value {
            Value::Null => "null",
            Value::Bool(_) => "a boolean",
            Value::Int(_) => "a number",
            Value::Float(_) => "a fraction",
            Value::Text(_) => "text",
            Value::Time(_) => "a date or time",
            Value::List(_) => "a list",
            Value::Table(_) => "a table",
        }
    }

    /// Returns the byte range that covers the value and all values nested in it.
    pub fn extent(&self) -> Range<usize> {
        let parts: Vec<Range<usize>> = match &self.value {
            Value::List(items) => items.iter().map(Node::extent).collect(),
            Value::Table(entries) => {
                entries.iter().flat_map(|entry| [entry.span.clone(), entry.node.extent()]).collect()
            }
            _ => Vec::new(),
        };
        parts.iter().fold(self.span.clone(), |all, part| all.start.min(part.start)..all.end.max(part.end))
    }

    /// Finds the position of a nested string or key that equals `text`. Keys are compared case-insensitively.
    pub fn find(&self, text: &str) -> Option<Range<usize>> {
        match &self.value {
            Value::Text(own) if own == text => Some(self.span.clone()),
            Value::List(items) => items.iter().find_map(|item| item.find(text)),
            Value::Table(entries) => entries.iter().find_map(|entry| match entry.key.eq_ignore_ascii_case(text) {
                true => Some(entry.span.clone()),
                false => entry.node.find(text),
            }),
            _ => None,
        }
    }

    /// Calls `visit` with every nested string and key, and its position.
    pub(super) fn visit_words(&self, visit: &mut impl FnMut(&str, &Range<usize>)) {
        match &self.value {
            Value::Text(text) => visit(text, &self.span),
            Value::List(items) => items.iter().for_each(|item| item.visit_words(visit)),
            Value::Table(entries) => {
                for entry in entries {
                    visit(&entry.key, &entry.span);
                    entry.node.visit_words(visit);
                }
            }
            _ => {}
        }
    }
}

fn convert_toml_table(table: &DeTable<'_>) -> Value {
    let mut entries: Vec<Entry> = table
        .iter()
        .map(|(key, value)| Entry {
            key: key.get_ref().to_string(),
            span: key.span(),
            node: Node { span: value.span(), value: convert_toml_value(value.get_ref()) },
        })
        .collect();
    entries.sort_by_key(|entry| entry.span.start);
    Value::Table(entries)
}

fn convert_toml_value(value: &DeValue<'_>) -> Value {
    match value {
        DeValue::String(text) => Value::Text(text.to_string()),
        // Saturate an integer that needs more than 128 bits: the later range check rejects it anyway.
        DeValue::Integer(int) => Value::Int(i128::from_str_radix(int.as_str(), int.radix()).unwrap_or(i128::MAX)),
        DeValue::Float(float) => Value::Float(float.as_str().parse().unwrap_or(f64::NAN)),
        DeValue::Boolean(flag) => Value::Bool(*flag),
        DeValue::Datetime(time) => Value::Time(time.to_string()),
        DeValue::Array(items) => Value::List(
            items.iter().map(|item| Node { span: item.span(), value: convert_toml_value(item.get_ref()) }).collect(),
        ),
        DeValue::Table(table) => convert_toml_table(table),
    }
}

/// A table that is being parsed. It tracks which keys were looked up, so that the rest can be reported as unknown. Keys
/// are case-insensitive.
pub struct Table<'n> {
    pub span: Range<usize>,
    name: String,
    entries: &'n [Entry],
    known_keys: Vec<&'static str>,
}

impl<'n> Table<'n> {
    /// Starts parsing `node` as a table, or reports a type error. Error messages call the table `name`.
    pub fn of(node: &'n Node, name: impl Into<String>, problems: &mut Problems) -> Option<Table<'n>> {
        let name = name.into();
        match &node.value {
            Value::Table(entries) => Some(Table { span: node.span.clone(), name, entries, known_keys: Vec::new() }),
            _ => {
                let is_list = matches!(node.value, Value::List(_));
                let allowed = if is_list { "one table: `[...]` in single brackets, or `{ ... }`" } else { "" };
                problems.add(&node.span, format!("{name} must be a table, not {}", node.kind()), allowed);
                None
            }
        }
    }

    /// Looks up an optional key and marks the key as known.
    pub fn entry(&mut self, key: &'static str) -> Option<&'n Entry> {
        if !self.known_keys.contains(&key) {
            self.known_keys.push(key);
        }
        self.find(key)
    }

    /// Looks up a key case-insensitively, preferring an exact match.
    fn find(&self, key: &str) -> Option<&'n Entry> {
        let ignoring_case = || self.entries.iter().find(|entry| entry.key.eq_ignore_ascii_case(key));
        self.entries.iter().find(|entry| entry.key == key).or_else(ignoring_case)
    }

    /// The value of an optional key.
    pub fn get(&mut self, key: &'static str) -> Option<&'n Node> {
        self.entry(key).map(|entry| &entry.node)
    }

    /// Looks up a required key. Reports an error if the key is missing.
    pub fn require(&mut self, key: &'static str, problems: &mut Problems) -> Option<&'n Node> {
        let found = self.get(key);
        if found.is_none() {
            problems.add(&self.span, format!("{} needs `{key}`", self.name), "");
        }
        found
    }

    /// Whether the table has this key. Does not mark the key as read.
    pub fn has(&self, key: &str) -> bool {
        self.find(key).is_some()
    }

    /// Returns the entries that were never looked up.
    pub fn rest(&self) -> impl Iterator<Item = &'n Entry> {
        let read: Vec<&Entry> = self.known_keys.iter().filter_map(|key| self.find(key)).collect();
        self.entries.iter().filter(move |entry| !read.iter().any(|found| std::ptr::eq(*found, *entry)))
    }

    /// Reports an error for every unknown key. Call this after looking up all known keys.
    pub fn done(self, problems: &mut Problems) {
        self.done_with(problems, |_, _| None);
    }

    /// Like `done`, but with custom errors. `explain` receives the table's name and an unknown key. It may return an
    /// error message and a description of what is allowed.
    pub fn done_with(self, problems: &mut Problems, explain: impl Fn(&str, &str) -> Option<(String, String)>) {
        for entry in self.rest() {
            if !problems.has_room_at(&entry.span) {
                break;
            }
            let unknown = || {
                let suggestion = hint(&entry.key, self.known_keys.iter().copied());
                (format!("{} has no key `{}`{suggestion}", self.name, entry.key), list(self.known_keys.iter().copied()))
            };
            let duplicate_of = self.known_keys.iter().find(|key| key.eq_ignore_ascii_case(&entry.key));
            let (what, allowed) = match duplicate_of {
                Some(key) => (format!("{} has `{key}` twice", self.name), String::new()),
                None => explain(&self.name, &entry.key).unwrap_or_else(unknown),
            };
            problems.add(&entry.span, what, allowed);
        }
    }
}
