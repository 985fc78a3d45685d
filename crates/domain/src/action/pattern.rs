//! Event patterns, used by `wait` steps and `[[expect.event]]` in scenario files.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Matches events of one kind by their fields. In a field with nested keys, only the keys that the pattern names are
/// compared.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct EventPattern {
    /// The kind of event, as the log writes it.
    pub kind: String,
    /// Matches only events from or about this replica. `None` matches any event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replica: Option<String>,
    /// Fields that must have these values.
    #[serde(default, flatten)]
    #[borsh(serialize_with = "crate::packed::fields::write", deserialize_with = "crate::packed::fields::read")]
    pub fields: BTreeMap<String, Value>,
}
