//! The Lease object, the requests of `k8s-lease`, and their effect on a model of etcd.

use domain::event::CommandName;
use domain::ids::At;
use domain::strategy::k8s_lease::{LOOK, WRITE};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::contract::{CommandLanguage, Reply, WireCommand, int, one_row, text};
use crate::recipe::{RecipeAction, RecipeRequest};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LeaseSpec {
    /// The leader's identity. Empty after the leader has resigned.
    pub holder_identity: String,
    pub lease_duration_seconds: u64,
    pub acquire_time: String,
    pub renew_time: String,
    pub lease_transitions: u64,
}

/// A Lease of the API group `coordination.k8s.io`.
#[derive(Deserialize)]
pub struct LeaseObject {
    metadata: Value,
    pub spec: LeaseSpec,
}

impl LeaseObject {
    pub fn parse(json: &str) -> Option<LeaseObject> {
        serde_json::from_str(json).ok()
    }

    /// The id of the leader's latest attempt, from an annotation of the Lease. Only the lab's observer reads it.
    pub fn attempt(&self) -> Option<&str> {
        self.metadata["annotations"]["attempt"].as_str()
    }

    fn to_json(request: &RecipeRequest, spec: &LeaseSpec) -> String {
        let metadata = json!({ "name": request.lock, "annotations": { "attempt": request.attempt } });
        json!({ "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": spec })
            .to_string()
    }
}

/// Formats microseconds since the Unix epoch as an RFC 3339 timestamp. The strings sort in time order.
pub(super) fn timestamp(wall_us: i64) -> String {
    let (seconds, micros) = (wall_us.max(0) / 1_000_000, wall_us.max(0) % 1_000_000);
    let (mut year, mut month, mut day) = (1970, 1, seconds / 86_400);
    loop {
        let days_in_month = match month {
            2 => 28 + i64::from(year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)),
            4 | 6 | 9 | 11 => 30,
            _ => 31,
        };
        if day < days_in_month {
            break;
        }
        (year, month, day) = (year + month / 12, month % 12 + 1, day - days_in_month);
    }
    let (hour, minute, second) = (seconds / 3600 % 24, seconds / 60 % 60, seconds % 60);
    format!("{year}-{month:02}-{:02}T{hour:02}:{minute:02}:{second:02}.{micros:06}Z", day + 1)
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LeaseObjectAction {
    Look,
    /// Writes the Lease if its revision is still `revision`. `name` is `acquire`, `renew` or `release`.
    Write {
        name: CommandName,
        revision: u64,
        spec: LeaseSpec,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct StoredLease {
    /// The Lease's revision in etcd, or 0 if there is no Lease.
    revision: u64,
    json: String,
    pub holder: String,
}

impl RecipeAction for LeaseObjectAction {
    type Store = StoredLease;

    fn wire(&self, request: &RecipeRequest) -> WireCommand {
        let (name, text, params) = match self {
            Self::Look => (CommandName::Look, LOOK, vec![text(&request.lock)]),
            Self::Write { name, revision, spec } => {
                (*name, WRITE, vec![text(&request.lock), int(*revision), text(LeaseObject::to_json(request, spec))])
            }
        };
        WireCommand { name, language: CommandLanguage::Etcd, text, params }
    }

    fn apply(&self, request: &RecipeRequest, stored: &mut StoredLease, _: At) -> Reply {
        if let Self::Write { revision, spec, .. } = self
            && *revision == stored.revision
        {
            let (json, holder) = (LeaseObject::to_json(request, spec), spec.holder_identity.clone());
            *stored = StoredLease { revision: revision + 1, json, holder };
            return one_row(vec![int(stored.revision)]);
        }
        let mut row = vec![int(stored.revision)];
        if stored.revision > 0 {
            row.extend([text(&stored.json), int(stored.revision)]);
        }
        Reply::Rows { affected: (*self == Self::Look).into(), row }
    }
}

#[cfg(test)]
mod tests {
    use super::timestamp;

    #[test]
    fn timestamps_follow_the_calendar() {
        assert_eq!(timestamp(0), "1970-01-01T00:00:00.000000Z");
        assert_eq!(timestamp(1_709_251_199_000_007), "2024-02-29T23:59:59.000007Z");
        assert_eq!(timestamp(1_735_689_600_000_000), "2025-01-01T00:00:00.000000Z");
    }
}
