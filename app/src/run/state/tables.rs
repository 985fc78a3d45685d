//! Rows and keys as the stores report them. Nothing here comes from replicas. `seq` is the number of the event that
//! reported a row or key.

use borsh::{BorshDeserialize, BorshSerialize};
use std::collections::BTreeMap;

use domain::event::{Event, Kind};
use domain::ids::{AttemptId, Endpoint, Slot};
use domain::machine::Outcome;
use serde_json::Value;

/// How many rows of each table are kept. The audit table keeps as many for each job.
pub(super) const MAX_ROWS: usize = 24;

#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct StoreRow {
    pub seq: u64,
    pub key: String,
    /// Values by column.
    #[borsh(serialize_with = "domain::packed::fields::write", deserialize_with = "domain::packed::fields::read")]
    pub cells: BTreeMap<String, Value>,
}

/// A key of a Redis node.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RedisKey {
    pub seq: u64,
    pub value: String,
    /// The time to live in milliseconds, as returned by `PTTL`. -1 means no expiry.
    pub pttl_ms: i64,
    /// When the key was read, in microseconds.
    pub at_us: u64,
}

/// A row of the audit table, which records the outcome of an attempt.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct AuditRecord {
    pub seq: u64,
    pub attempt: AttemptId,
    pub slot: Slot,
    pub epoch: Option<u64>,
    pub outcome: Outcome,
}

/// The stores' contents: the most recently changed rows of each Postgres table, and all Redis keys.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct StoreTables {
    /// Rows by table, in order of their last change.
    pub rows: BTreeMap<String, Vec<StoreRow>>,
    /// Keys by Redis node.
    pub keys: BTreeMap<Endpoint, BTreeMap<String, RedisKey>>,
    /// Audit rows, in order of their commit.
    pub audit: Vec<AuditRecord>,
}

impl StoreTables {
    pub(super) fn push(&mut self, event: &Event, store: Endpoint) {
        match &event.kind {
            Kind::Row { table, key, row } => {
                let rows = self.rows.entry(table.clone()).or_default();
                rows.retain(|old| old.key != *key);
                if let Some(cells) = row {
                    rows.push(StoreRow { seq: event.seq, key: key.clone(), cells: cells.clone() });
                    if rows.len() > MAX_ROWS {
                        rows.remove(0);
                    }
                }
            }
            Kind::Key { key, value, pttl_ms } => {
                let keys = self.keys.entry(store).or_default();
                match value {
                    None => _ = keys.remove(key),
                    Some(value) => {
                        let read =
                            RedisKey { seq: event.seq, value: value.clone(), pttl_ms: *pttl_ms, at_us: event.at_us };
                        keys.insert(key.clone(), read);
                    }
                }
            }
            Kind::Audited { attempt, slot, outcome, epoch } => {
                self.audit.push(AuditRecord {
                    seq: event.seq,
                    attempt: attempt.clone(),
                    slot: slot.clone(),
                    epoch: *epoch,
                    outcome: *outcome,
                });

                let is_of_job = |row: &AuditRecord| row.slot.schedule == slot.schedule;
                if self.audit.iter().filter(|row| is_of_job(row)).count() > MAX_ROWS
                    && let Some(oldest) = self.audit.iter().position(is_of_job)
                {
                    self.audit.remove(oldest);
                }
            }
            _ => {}
        }
    }
}
