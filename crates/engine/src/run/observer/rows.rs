//! Turns notifications from Postgres triggers into events. Each changed row becomes a `row` event. Rows of `audit` also
//! yield an `audited` event, and rows of `ledger` an `effect_settled` event. Those two use the row's own timestamp,
//! because the notification only arrives after the commit.

use std::collections::{BTreeMap, HashMap, HashSet};

use chrono::{DateTime, Utc};
use domain::event::{EffectAnswer, Kind, Source};
use domain::guard::Guard;
use domain::ids::{AttemptId, Endpoint, SinkName, Slot};
use domain::machine::Outcome;
use serde::Deserialize;
use serde_json::Value;

use crate::clock;

/// An event to record, as (timestamp, latest possible timestamp, source, kind). The second field is set only if the
/// exact time is unknown.
pub(super) type NewEvent = (u64, Option<u64>, Source, Kind);

/// Rebuilds the notification of every row of `audit` and `ledger`, for a listener that may have missed some.
pub(super) const AUDIT_AND_LEDGER_NOTIFICATIONS_SQL: &str = "
    select jsonb_build_object('table', name, 'key', id::text, 'row', content)::text
    from (select 'audit' as name, id, at, to_jsonb(audit) as content from audit
          union all select 'ledger', id, at, to_jsonb(ledger) from ledger) as evidence
    order by at, id";

#[derive(Deserialize)]
struct RowNotification {
    table: String,
    key: String,
    row: Option<BTreeMap<String, Value>>,
}

/// A row of `audit`, as the trigger reports it.
#[derive(Deserialize)]
struct AuditRow {
    attempt: AttemptId,
    schedule: String,
    fire_at: DateTime<Utc>,
    epoch: Option<u64>,
    outcome: Outcome,
    at: DateTime<Utc>,
}

/// A row of `ledger`, as the trigger reports it.
#[derive(Deserialize)]
struct LedgerRow {
    attempt: AttemptId,
    lock: String,
    schedule: String,
    fire_at: DateTime<Utc>,
    epoch: Option<u64>,
    accepted: bool,
    rejected_by: Option<Guard>,
    at: DateTime<Utc>,
}

#[derive(Default)]
pub(super) struct RowTracker {
    /// For each slot, how many of the job's writes the `ledger` table has accepted.
    accepted: HashMap<Slot, u32>,
    /// The table, id and attempt of each row of `audit` and `ledger` that is in the log. After a failover, an id can be
    /// used again.
    logged_rows: HashSet<(String, String, String)>,
}

impl RowTracker {
    /// Parses one Postgres notification into the events to record.
    pub(super) fn events_of(&mut self, payload: &str) -> Vec<NewEvent> {
        let now_us = clock::now_us();
        let notification: RowNotification = match serde_json::from_str(payload) {
            Ok(notification) => notification,
            Err(error) => {
                tracing::error!(%error, payload, "cannot parse a row change notification from Postgres");
                return Vec::new();
            }
        };
        let store = Source::Store(Endpoint::Postgres);
        let mut events = Vec::new();
        if let Some(row) = &notification.row {
            let attempt = row.get("attempt").map(Value::to_string).unwrap_or_default();
            let is_audit_or_ledger = matches!(notification.table.as_str(), "audit" | "ledger");
            if is_audit_or_ledger
                && !self.logged_rows.insert((notification.table.clone(), notification.key.clone(), attempt))
            {
                return events;
            }
            let row = Value::Object(row.clone().into_iter().collect());
            let event = match notification.table.as_str() {
                "audit" => audit_event(row).map(|(at, kind)| (at, store.clone(), kind)),
                "ledger" => self.ledger_event(row).map(|(at, kind)| (at, Source::Sink(SinkName::Ledger), kind)),
                _ => None,
            };
            events.extend(event.map(|(at, source, kind)| (monotonic_us(at).min(now_us), Some(now_us), source, kind)));
        }
        let RowNotification { table, key, row } = notification;
        events.push((now_us, None, store, Kind::Row { table, key, row }));
        events
    }

    fn ledger_event(&mut self, row: Value) -> Option<(DateTime<Utc>, Kind)> {
        let ledger: LedgerRow = parse(row)?;
        let slot = Slot { schedule: ledger.schedule, fire_ms: ledger.fire_at.timestamp_millis() };
        let nth = self.accepted.entry(slot.clone()).or_default();
        *nth += u32::from(ledger.accepted);
        let answer = match ledger.rejected_by {
            Some(guard) => EffectAnswer::Rejected(guard),
            None => EffectAnswer::Accepted,
        };
        let (attempt, lock, epoch, nth) = (ledger.attempt, ledger.lock, ledger.epoch, *nth);
        Some((ledger.at, Kind::EffectSettled { attempt, lock, slot, epoch, answer, nth }))
    }
}

fn audit_event(row: Value) -> Option<(DateTime<Utc>, Kind)> {
    let audit: AuditRow = parse(row)?;
    let slot = Slot { schedule: audit.schedule, fire_ms: audit.fire_at.timestamp_millis() };
    let kind = Kind::Audited { attempt: audit.attempt, slot, outcome: audit.outcome, epoch: audit.epoch };
    Some((audit.at, kind))
}

fn parse<T: serde::de::DeserializeOwned>(row: Value) -> Option<T> {
    serde_json::from_value(row.clone())
        .inspect_err(|error| tracing::error!(%error, %row, "a row in a Postgres notification has unexpected columns"))
        .ok()
}

/// Converts a wall-clock time from Postgres to the monotonic clock. Postgres and this process share a wall clock.
fn monotonic_us(at: DateTime<Utc>) -> u64 {
    let ago_us = (Utc::now() - at).num_microseconds().unwrap_or(0);
    clock::now_us().saturating_sub(u64::try_from(ago_us).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kinds(rows: &mut RowTracker, payload: &str) -> Vec<Kind> {
        rows.events_of(payload).into_iter().map(|(.., kind)| kind).collect()
    }

    #[test]
    fn a_ledger_row_becomes_a_settled_effect() {
        let payload = r#"{"table":"ledger","key":"1","op":"insert","row":{"id":1,"attempt":"A.1.1","lock":"settle-invoices",
            "schedule":"settle-invoices","fire_at":"2026-01-02T03:04:05.678+00:00","replica":"A","epoch":7,"accepted":true,
            "rejected_by":null,"at":"2026-01-02T03:04:05.9+00:00"}}"#;
        let mut rows = RowTracker::default();
        for wanted in 1..=2 {
            let kinds = kinds(&mut rows, &payload.replace("A.1.1", &format!("A.1.{wanted}")));
            let Kind::EffectSettled { slot, nth, answer: EffectAnswer::Accepted, epoch: Some(7), .. } = &kinds[0]
            else {
                panic!("{kinds:?}");
            };
            assert_eq!((slot.fire_ms, *nth), (1_767_323_045_678, wanted));
            assert!(matches!(&kinds[1], Kind::Row { table, .. } if table == "ledger"));
        }
        assert!(kinds(&mut rows, payload).is_empty(), "a row that is read again is no further payment");
    }

    #[test]
    fn an_audit_row_becomes_an_audited_event() {
        let payload = r#"{"table":"audit","key":"1","op":"insert","row":{"id":1,"attempt":"A.1.1",
            "schedule":"settle-invoices","fire_at":"2026-01-02T03:04:05+00:00","replica":"A","epoch":null,
            "outcome":"skipped","at":"2026-01-02T03:04:05.9+00:00"}}"#;
        let mut rows = RowTracker::default();
        let first = kinds(&mut rows, payload);
        assert!(matches!(&first[0], Kind::Audited { outcome: Outcome::Skipped, epoch: None, .. }), "{first:?}");
        assert!(kinds(&mut rows, payload).is_empty(), "a row that is read again is logged only once");
    }

    #[test]
    fn a_deleted_row_has_no_content() {
        let kinds = kinds(&mut RowTracker::default(), r#"{"table":"locks","key":"x","op":"delete","row":null}"#);
        assert!(matches!(&kinds[..], [Kind::Row { row: None, .. }]), "{kinds:?}");
    }
}
