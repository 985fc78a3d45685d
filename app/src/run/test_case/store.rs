//! Follows the rows or keys of a test case, and picks those that the store's lane shows after each step.

use std::collections::BTreeMap;

use course::homework::sql::plain_text;
use course::homework::test_case::ExerciseSettings;
use course::homework::trace::relative_time;
use domain::ids::Endpoint;
use serde_json::Value;

use super::words::quoted;
use super::{StepKind, StepLine, StoreLane, StoreRecord};

/// The maximum number of rows or keys beside one step. A step can insert thousands.
const MAX_RECORDS: usize = 3;

pub(super) struct StoreTracker {
    settings: &'static ExerciseSettings,
    /// Each row or key that has existed, by the number of its latest change.
    records: BTreeMap<usize, StoreRecord>,
    /// That number for each name.
    latest: BTreeMap<String, usize>,
    changes: usize,
    /// The number of changes before the present step.
    earlier_changes: usize,
    /// The replica that first stored each token in Redis.
    owners: BTreeMap<String, String>,
}

impl StoreTracker {
    pub fn new(settings: &'static ExerciseSettings) -> StoreTracker {
        StoreTracker {
            settings,
            records: BTreeMap::new(),
            latest: BTreeMap::new(),
            changes: 0,
            earlier_changes: 0,
            owners: BTreeMap::new(),
        }
    }

    pub fn set_row(&mut self, table: &str, key: &str, row: Option<&BTreeMap<String, Value>>) {
        let columns = row
            .into_iter()
            .flatten()
            .filter(|(name, value)| !value.is_null() && !matches!(name.as_str(), "id" | "name"));
        let fields: Vec<_> = columns.map(|(name, value)| (name.clone(), quoted(&plain_text(value)))).collect();
        let owner = fields
            .iter()
            .map(|(_, value)| value)
            .find(|value| self.settings.replicas.contains(&value.as_str()))
            .cloned();
        let name =
            if key.parse::<i64>().is_ok() { format!("{table} with id {key}") } else { format!("{table} “{key}”") };
        self.set(name, fields, owner);
    }

    pub fn set_key(&mut self, key: &str, value: Option<&str>, pttl_ms: i64, by: Option<&str>) {
        let Some(token) = value.map(quoted) else { return self.set(quoted(key), Vec::new(), None) };
        if let Some(by) = by {
            self.owners.entry(token.clone()).or_insert_with(|| by.to_owned());
        }
        let owner = self.owners.get(&token).cloned();
        let label = owner.as_ref().map_or_else(|| "value".to_owned(), |name| format!("{name}’s token"));
        let expires =
            u64::try_from(pttl_ms).map_or_else(|_| "never".to_owned(), |ms| format!("in {}", film::exact_span(ms)));
        self.set(quoted(key), vec![(label, token), ("expires".to_owned(), expires)], owner);
    }

    fn set(&mut self, name: String, fields: Vec<(String, String)>, owner: Option<String>) {
        if let Some(before) = self.latest.insert(name.clone(), self.changes) {
            self.records.remove(&before);
        }
        self.records.insert(self.changes, StoreRecord { name, fields, owner, is_changed: false });
        self.changes += 1;
    }

    /// Fills in the step's lane with what was changed last.
    pub fn end_step(&mut self, step: &mut StepLine, now_ms: i64) {
        let is_redis = self.settings.endpoint != Endpoint::Postgres;
        let shown = |(number, record): (&usize, &StoreRecord)| {
            let fields = record
                .fields
                .iter()
                .map(|(name, value)| (name.clone(), relative_time(value, now_ms).unwrap_or_else(|| value.clone())));
            StoreRecord { fields: fields.collect(), is_changed: *number >= self.earlier_changes, ..record.clone() }
        };
        let mut records: Vec<StoreRecord> = self.records.iter().rev().take(MAX_RECORDS).map(shown).collect();
        records.sort_by(|a, b| a.name.cmp(&b.name));
        let changed = || records.iter().filter(|record| record.is_changed);
        if step.kind == StepKind::Time && changed().any(|record| record.fields.is_empty()) {
            step.action.push_str(", and the key expires");
        }
        step.changes = changed().map(line).collect();
        for (_, value) in &mut step.arguments {
            if let Some(owner) = self.owners.get(value) {
                *value = format!("{value} ({owner}’s)");
            }
        }
        let notes = match self.records.len() {
            0 => vec![if is_redis { "no key" } else { "no row" }.to_owned()],
            1..=MAX_RECORDS => Vec::new(),
            count => vec![format!("and {} more", count - MAX_RECORDS)],
        };
        step.store = StoreLane { name: if is_redis { "Redis" } else { "Postgres" }.to_owned(), records, notes };
        self.earlier_changes = self.changes;
    }
}

fn line(record: &StoreRecord) -> String {
    if record.fields.is_empty() {
        return format!("{} does not exist", record.name);
    }
    let fields: Vec<_> = record.fields.iter().map(|(name, value)| format!("{name} {value}")).collect();
    format!("{}: {}", record.name, fields.join(", "))
}
