//! Formats the reported database rows, Redis keys and side effects as tables for the drawer.

use domain::event::EffectAnswer;
use domain::ids::Slot;
use domain::machine::Outcome;
use serde_json::Value;

use crate::run::state::RunProjection;
use crate::run::state::tables::{MAX_ROWS, StoreRow};
use crate::ui::words;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct DataCell {
    pub text: String,
    /// The replica whose coloured badge is shown in this table cell, if any.
    pub replica: Option<String>,
    /// Numbers are aligned to the right.
    pub is_number: bool,
    /// Whether the cell is highlighted as a safety violation.
    pub is_violation: bool,
}

fn text_cell(text: impl Into<String>) -> DataCell {
    DataCell { text: text.into(), ..DataCell::default() }
}

fn number_cell(text: impl Into<String>) -> DataCell {
    DataCell { text: text.into(), is_number: true, ..DataCell::default() }
}

fn replica_cell(name: &str) -> DataCell {
    DataCell { replica: Some(name.to_owned()), ..DataCell::default() }
}

/// A table of a store, or the keys of a Redis node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DataTable {
    pub store: String,
    /// The table's name.
    pub table: String,
    /// Column names, each with whether its values are numbers.
    pub heads: Vec<(String, bool)>,
    /// The rows, newest first. The `bool` is `true` if the event at the current playback position wrote the row.
    pub rows: Vec<(bool, Vec<DataCell>)>,
}

/// List all reported tables and Redis keys. `schedule`, if set, filters the audit rows and the sink's effects.
pub fn data_tables(run: &RunProjection, schedule: Option<&str>) -> Vec<DataTable> {
    let mut tables = Vec::new();
    for (node, keys) in run.tables.keys.iter().filter(|(_, keys)| !keys.is_empty()) {
        let rows = keys.iter().map(|(key, redis_key)| {
            let pttl =
                if redis_key.pttl_ms < 0 { "none".to_owned() } else { words::ms(redis_key.pttl_ms as u64 * 1000) };
            (
                redis_key.seq == run.seq,
                vec![text_cell(key), text_cell(words::token(&redis_key.value)), number_cell(pttl)],
            )
        });
        tables.push(DataTable {
            store: node.to_string(),
            table: "keys".to_owned(),
            heads: vec![("key".into(), false), ("value".into(), false), ("pttl".into(), true)],
            rows: rows.collect(),
        });
    }
    // Skip tables that are shown elsewhere: `audit` (below), `schedules` (in its own tab) and `waiting` (on the
    // stage).
    let is_shown = |table: &&String| !matches!(table.as_str(), "audit" | "schedules" | domain::event::WAITING);
    for (table, rows) in run.tables.rows.iter().filter(|(table, _)| is_shown(table)) {
        tables.push(postgres_table(run, table, rows));
    }
    if run.setup.retry || run.setup.has_done_mark() || !run.recent.done_marks.is_empty() {
        tables.push(done_marks(run, schedule));
    }
    tables.push(audit(run, schedule));
    tables.push(settlements(run, schedule));
    tables
}

/// The columns are all that occur in any of the rows, with `name` first.
fn postgres_table(run: &RunProjection, table: &str, rows: &[StoreRow]) -> DataTable {
    let mut heads: Vec<(String, bool)> = Vec::new();
    for row in rows {
        for (name, value) in &row.cells {
            if !heads.iter().any(|(head, _)| head == name) {
                let column_index = if name == "name" { 0 } else { heads.len() };
                heads.insert(column_index, (name.clone(), value.is_number()));
            }
        }
    }
    let line = |row: &StoreRow| {
        let cells = heads.iter().map(|(head, is_number)| DataCell {
            text: row.cells.get(head).map(value_words).unwrap_or_default(),
            is_number: *is_number,
            ..DataCell::default()
        });
        (row.seq == run.seq, cells.collect())
    };
    let lines = rows.iter().rev().map(line).collect();
    DataTable { store: "postgres".to_owned(), table: table.to_owned(), heads, rows: lines }
}

/// A value in readable form: tokens are shortened, timestamps reduced to the time of day. The store's clock
/// knows nothing of skipped time, so its times say whose they are.
fn value_words(value: &Value) -> String {
    let Value::String(text) = value else {
        return if value.is_null() { "null".to_owned() } else { value.to_string() };
    };
    let bytes = text.as_bytes();
    if bytes.len() >= 16 && bytes.iter().all(u8::is_ascii_hexdigit) {
        return words::token(text);
    }
    let is_timestamp = bytes.len() > 19 && bytes[4] == b'-' && bytes[7] == b'-' && bytes[13] == b':';
    match text.get(11..23) {
        Some(time) if is_timestamp => format!("{time} (store’s clock)"),
        _ => text.clone(),
    }
}

fn is_wanted(schedule: Option<&str>, slot: &Slot) -> bool {
    schedule.is_none_or(|schedule| slot.schedule == schedule)
}

fn tick_cells(run: &RunProjection, slot: &Slot, replica: &str) -> Vec<DataCell> {
    vec![text_cell(words::tick(run.clock(), slot)), text_cell(&slot.schedule), replica_cell(replica)]
}

fn result_cells(epoch: Option<u64>, text: String, is_violation: bool) -> [DataCell; 2] {
    let token = number_cell(epoch.map_or("–".to_owned(), |epoch| epoch.to_string()));
    [token, DataCell { text, is_violation, ..DataCell::default() }]
}

/// The heads above [`tick_cells`] and [`result_cells`].
fn result_heads(last: &str) -> Vec<(String, bool)> {
    let heads = [("tick", false), ("job", false), ("replica", false), ("fencing token", true), (last, false)];
    heads.map(|(head, is_number)| (head.to_owned(), is_number)).to_vec()
}

fn done_marks(run: &RunProjection, schedule: Option<&str>) -> DataTable {
    let marks = run.recent.done_marks.iter().rev().filter(|mark| is_wanted(schedule, &mark.slot));
    let rows = marks.take(MAX_ROWS).map(|mark| (mark.seq == run.seq, tick_cells(run, &mark.slot, &mark.replica)));
    DataTable {
        store: "job".to_owned(),
        table: "done marks, newest first".to_owned(),
        heads: ["tick", "job", "set by"].map(|head| (head.to_owned(), false)).to_vec(),
        rows: rows.collect(),
    }
}

fn audit(run: &RunProjection, schedule: Option<&str>) -> DataTable {
    let audit = &run.tables.audit;
    let rows = audit.iter().rev().filter(|row| is_wanted(schedule, &row.slot)).take(MAX_ROWS).map(|row| {
        let is_duplicate = row.outcome == Outcome::Executed
            && audit.iter().filter(|other| other.slot == row.slot && other.outcome == Outcome::Executed).count() > 1;
        let mut cells = tick_cells(run, &row.slot, &row.attempt.replica);
        cells.extend(result_cells(row.epoch, row.outcome.name().to_ascii_uppercase(), is_duplicate));
        (row.seq == run.seq, cells)
    });
    DataTable {
        store: "postgres".to_owned(),
        table: "audit, newest first".to_owned(),
        heads: result_heads("outcome"),
        rows: rows.collect(),
    }
}

fn settlements(run: &RunProjection, schedule: Option<&str>) -> DataTable {
    let effects = run.recent.effects.iter().rev().filter(|effect| is_wanted(schedule, &effect.slot));
    let rows = effects.take(MAX_ROWS).map(|effect| {
        let is_duplicate = effect.nth > 1 && effect.answer == EffectAnswer::Accepted;
        let result = words::answer(&effect.answer);
        let result = if is_duplicate { format!("{result}, {}×", effect.nth) } else { result };
        let mut cells = tick_cells(run, &effect.slot, &effect.attempt.replica);
        cells.extend(result_cells(effect.epoch, result, is_duplicate));
        (effect.seq == run.seq, cells)
    });
    DataTable {
        store: run.setup.sink.to_string(),
        table: "payments, newest first".to_owned(),
        heads: result_heads("result"),
        rows: rows.collect(),
    }
}
