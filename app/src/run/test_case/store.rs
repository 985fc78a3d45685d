//! Follows the rows or keys of a test case, and picks those that the store's lane shows after each step.

use std::collections::BTreeMap;

use course::homework::sql::plain_text;
use course::homework::trace::relative_time;
use domain::ids::Endpoint;
use serde_json::Value;

use super::words::quoted;
use super::{StepKind, StepLine, StoreLane, StoreRecord};

/// The maximum number of rows or keys beside one step. A step can insert thousands.
const MAX_RECORDS: usize = 3;

#[derive(Default)]
pub(super) struct StoreTracker {
    /// Each row or key that has existed, by the number of its latest change.
    records: BTreeMap<usize, StoreRecord>,
    /// The key in `records` for the name of each row or key.
    latest_change_by_name: BTreeMap<String, usize>,
    change_count: usize,
    changes_before_step: usize,
    /// The replica that first stored each token in Redis.
    token_owners: BTreeMap<String, String>,
}

impl StoreTracker {
    pub fn set_row(&mut self, table: &str, key: &str, row: Option<&BTreeMap<String, Value>>, replicas: &[&str]) {
        let columns = row
            .into_iter()
            .flatten()
            .filter(|(name, value)| !value.is_null() && !matches!(name.as_str(), "id" | "name"));
        let fields: Vec<_> = columns.map(|(name, value)| (name.clone(), quoted(&plain_text(value)))).collect();
        let owner = fields.iter().map(|(_, value)| value).find(|value| replicas.contains(&value.as_str())).cloned();
        let name =
            if key.parse::<i64>().is_ok() { format!("{table} with id {key}") } else { format!("{table} “{key}”") };
        self.record_change(name, fields, owner);
    }

    pub fn set_key(&mut self, key: &str, value: Option<&str>, pttl_ms: i64, replica: Option<&str>) {
        let Some(token) = value.map(quoted) else { return self.record_change(quoted(key), Vec::new(), None) };
        if let Some(replica) = replica {
            self.token_owners.entry(token.clone()).or_insert_with(|| replica.to_owned());
        }
        let owner = self.token_owners.get(&token).cloned();
        let label = owner.as_ref().map_or_else(|| "value".to_owned(), |name| format!("{name}’s token"));
        let expires =
            u64::try_from(pttl_ms).map_or_else(|_| "never".to_owned(), |ms| format!("in {}", film::rounded_span(ms)));
        self.record_change(quoted(key), vec![(label, token), ("expires".to_owned(), expires)], owner);
    }

    fn record_change(&mut self, name: String, fields: Vec<(String, String)>, owner: Option<String>) {
        if let Some(previous_change) = self.latest_change_by_name.insert(name.clone(), self.change_count) {
            self.records.remove(&previous_change);
        }
        self.records.insert(self.change_count, StoreRecord { name, fields, owner, is_changed: false });
        self.change_count += 1;
    }

    /// Fills in the step's lane with what was changed last.
    pub fn end_step(&mut self, step: &mut StepLine, now_ms: i64, store: Endpoint) {
        let is_redis = store != Endpoint::Postgres;
        let to_shown_record = |(number, record): (&usize, &StoreRecord)| {
            let fields = record
                .fields
                .iter()
                .map(|(name, value)| (name.clone(), relative_time(value, now_ms).unwrap_or_else(|| value.clone())));
            StoreRecord { fields: fields.collect(), is_changed: *number >= self.changes_before_step, ..record.clone() }
        };
        let mut records: Vec<StoreRecord> = self.records.iter().rev().take(MAX_RECORDS).map(to_shown_record).collect();
        records.sort_by(|a, b| a.name.cmp(&b.name));
        let changed = || records.iter().filter(|record| record.is_changed);
        if step.kind == StepKind::Time && changed().any(|record| record.fields.is_empty()) {
            step.action.push_str(", and the key expires");
        }
        step.changes = changed().map(line).collect();
        for (_, value) in &mut step.arguments {
            if let Some(owner) = self.token_owners.get(value) {
                *value = format!("{value} ({owner}’s)");
            }
        }
        let notes = match self.records.len() {
            0 => vec![if is_redis { "no key" } else { "no row" }.to_owned()],
            1..=MAX_RECORDS => Vec::new(),
            count => vec![format!("and {} more", count - MAX_RECORDS)],
        };
        step.store = StoreLane { name: if is_redis { "Redis" } else { "Postgres" }.to_owned(), records, notes };
        self.changes_before_step = self.change_count;
    }
}

fn line(record: &StoreRecord) -> String {
    if record.fields.is_empty() {
        return format!("{} does not exist", record.name);
    }
    let fields: Vec<_> = record.fields.iter().map(|(name, value)| format!("{name} {value}")).collect();
    format!("{}: {}", record.name, fields.join(", "))
}
