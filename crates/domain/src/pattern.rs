//! Compares events with an [`EventPattern`].

use serde_json::{Map, Value};

use crate::action::EventPattern;
use crate::event::Event;

impl EventPattern {
    pub fn matches(&self, event: &Event) -> bool {
        if self.replica.as_deref().is_some_and(|name| event.replica() != Some(name)) {
            return false;
        }
        // Patterns use the field names of the event's JSON form.
        let Ok(Value::Object(actual)) = serde_json::to_value(&event.kind) else { return false };
        actual.get("kind").and_then(Value::as_str) == Some(&self.kind)
            && self.fields.iter().all(|(field, value)| field_matches(field, value, &actual))
    }

    /// Scores a partial match: counts the pattern's fields (including `replica`) that the event matches. Returns `None`
    /// if the event is of another kind.
    pub fn match_score(&self, event: &Event) -> Option<usize> {
        let Ok(Value::Object(actual)) = serde_json::to_value(&event.kind) else { return None };
        if actual.get("kind").and_then(Value::as_str) != Some(&self.kind) {
            return None;
        }
        let matching_fields = self.fields.iter().filter(|(field, value)| field_matches(field, value, &actual));
        let matches_replica = self.replica.is_some() && event.replica() == self.replica.as_deref();
        Some(matching_fields.count() + usize::from(matches_replica))
    }
}

fn field_matches(field: &str, expected: &Value, event: &Map<String, Value>) -> bool {
    event.get(field).is_some_and(|actual| value_matches(expected, actual))
}

fn value_matches(expected: &Value, actual: &Value) -> bool {
    match (expected, actual) {
        (Value::Object(expected), Value::Object(actual)) => {
            expected.iter().all(|(key, value)| actual.get(key).is_some_and(|actual| value_matches(value, actual)))
        }
        _ => expected == actual,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::event::{CommandName, Kind, Source, Why};

    fn left(replica: &str) -> Event {
        let kind = Kind::Left {
            attempt: format!("{replica}.1.1").parse().unwrap(),
            lock: "settle-invoices".to_owned(),
            why: Why::EffectAccepted.into(),
        };
        Event {
            seq: 1,
            at_us: 1,
            until_us: None,
            source: Source::Replica { name: replica.to_owned(), incarnation: 1 },
            kind,
        }
    }

    fn pattern(kind: &str, replica: Option<&str>, fields: &[(&str, &str)]) -> EventPattern {
        let fields: BTreeMap<_, _> =
            fields.iter().map(|(field, value)| ((*field).to_owned(), Value::from(*value))).collect();
        EventPattern { kind: kind.to_owned(), replica: replica.map(str::to_owned), fields }
    }

    #[test]
    fn kind_replica_and_fields_must_all_match() {
        assert!(pattern("left", None, &[]).matches(&left("A")));
        assert!(pattern("left", Some("A"), &[("why", "effect accepted"), ("attempt", "A.1.1")]).matches(&left("A")));
        assert!(!pattern("left", Some("B"), &[]).matches(&left("A")));
        assert!(!pattern("entered", Some("A"), &[]).matches(&left("A")));
        assert!(!pattern("left", None, &[("why", "grant over")]).matches(&left("A")));
        assert!(!pattern("left", None, &[("epoch", "1")]).matches(&left("A")), "the event has no such field");
    }

    #[test]
    fn only_the_named_keys_of_a_table_are_compared() {
        let kind = Kind::Answered {
            attempt: None,
            lock: "s".to_owned(),
            command: crate::ids::CommandId(1),
            name: CommandName::Release.into(),
            reply: crate::event::Reply::Rows { affected: 0, row: Vec::new() },
            took_us: 1,
        };
        let event = Event { kind, ..left("A") };
        let rows = |affected: u64| EventPattern {
            kind: "answered".to_owned(),
            replica: None,
            fields: BTreeMap::from([("reply".to_owned(), serde_json::json!({ "rows": { "affected": affected } }))]),
        };
        assert!(rows(0).matches(&event));
        assert!(!rows(1).matches(&event));
    }
}
