//! What a scene shows beside its frames.

use domain::outcome::Summary;
use serde::{Deserialize, Serialize};

/// A short summary of a run's result, such as "paid twice".
///
/// It is stored as JSON with the learner's progress, hence the fixed field names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SceneResult {
    pub words: String,
    /// An addition to the summary in `words`, for example that a payment was refused.
    #[serde(default)]
    pub note: String,
    /// Whether the run ended with an overlap, a double payment or a missed slot.
    #[serde(default)]
    pub is_harm: bool,
    /// `None` if the scene asks something else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<Summary>,
    /// Only if the scene compares what its runs have cost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tally: Option<crate::Tally>,
}

/// The measured cost of a strategy. A field is `None` if the run provided no measurement for it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StrategyCost {
    /// The latency of the fastest lock acquisition, from the first request to the reply that grants the lock.
    pub grant_us: Option<u64>,
    /// Commands that replicas sent to stores, per slot.
    pub commands: Option<u64>,
    /// The longest time from a fault that hits the lock holder until another replica gets the lock.
    pub takeover_ms: Option<u64>,
}

impl StrategyCost {
    /// Merges the costs of two runs. Keeps the lower `grant_us`, and prefers `self` for the other fields.
    pub fn or(self, other: StrategyCost) -> StrategyCost {
        StrategyCost {
            grant_us: [self.grant_us, other.grant_us].into_iter().flatten().min(),
            commands: self.commands.or(other.commands),
            takeover_ms: self.takeover_ms.or(other.takeover_ms),
        }
    }
}
