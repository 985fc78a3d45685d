//! Measures the parts of an exported run without building them, because parsing a part takes many times its size.

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

/// The largest real event names the thousand items of an application's tick.
const MAX_EVENT_BYTES: usize = 2 << 20;
const MAX_SCENARIO_BYTES: usize = 8 << 20;
/// An event's `row` and `action` may hold any JSON, and each object in them is kept as a map of about 700 bytes. A real
/// row is one object.
const MAX_MAPS: usize = 300_000;
const MAX_MAPS_PER_ROW: usize = 100;

#[derive(Deserialize)]
pub(super) struct PartSizes {
    #[serde(default)]
    scenario: JsonSize,
    events: Vec<EventSize>,
}

impl PartSizes {
    pub(super) fn is_too_large(&self) -> bool {
        let is_large = |event: &EventSize| event.bytes > MAX_EVENT_BYTES || event.parts.row.objects > MAX_MAPS_PER_ROW;
        let maps: usize = self.events.iter().map(|event| event.parts.row.objects + event.parts.action.objects).sum();
        self.scenario.bytes > MAX_SCENARIO_BYTES || maps > MAX_MAPS || self.events.iter().any(is_large)
    }
}

struct EventSize {
    bytes: usize,
    parts: FreeParts,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct FreeParts {
    row: JsonSize,
    action: JsonSize,
}

#[derive(Default)]
struct JsonSize {
    bytes: usize,
    /// Braces in strings count too.
    objects: usize,
}

impl<'de> Deserialize<'de> for EventSize {
    fn deserialize<D: Deserializer<'de>>(json: D) -> Result<Self, D::Error> {
        let text = <&RawValue>::deserialize(json)?.get();
        Ok(EventSize { bytes: text.len(), parts: serde_json::from_str(text).map_err(D::Error::custom)? })
    }
}

impl<'de> Deserialize<'de> for JsonSize {
    fn deserialize<D: Deserializer<'de>>(json: D) -> Result<Self, D::Error> {
        let text = <&RawValue>::deserialize(json)?.get();
        Ok(JsonSize { bytes: text.len(), objects: text.matches('{').count() })
    }
}
