//! The expected outcome of each incident, and the reason. They are in `matrix/incidents.toml`, where locks that behave
//! alike share an entry.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use domain::guard::Guard;
use domain::incident::Incident;
use domain::outcome::TickOutcome;
use serde::Deserialize;

/// The length of the longest reason that the page's detail bar should show.
#[cfg(test)]
pub(super) const MAX_WORDS: usize = 36;

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExpectedOutcome {
    locks: Vec<String>,
    /// `None` if the entry holds with and without Retry.
    retry: Option<bool>,
    /// The outcome if the bank checks nothing.
    outcome: TickOutcome,
    /// The outcome with each guard that changes it.
    #[serde(default, rename = "with")]
    outcome_by_guard: BTreeMap<Guard, TickOutcome>,
    /// What the lock does, in words that hold whatever the bank checks.
    pub why: String,
}

impl ExpectedOutcome {
    pub fn outcome(&self, guard: Option<Guard>) -> TickOutcome {
        guard.and_then(|guard| self.outcome_by_guard.get(&guard).copied()).unwrap_or(self.outcome)
    }

    fn is_for(&self, strategy: &str, retry: bool) -> bool {
        self.locks.iter().any(|lock| lock == strategy) && self.retry.is_none_or(|entry_retry| entry_retry == retry)
    }
}

/// A test rules out the error.
static ENTRIES: LazyLock<Result<BTreeMap<Incident, Vec<ExpectedOutcome>>, toml::de::Error>> =
    LazyLock::new(|| toml::from_str(include_str!("../../matrix/incidents.toml")));

/// `None` if the incident cannot happen to the strategy.
pub fn expected(incident: Incident, strategy: &str, retry: bool) -> Option<&'static ExpectedOutcome> {
    ENTRIES.as_ref().ok()?.get(&incident)?.iter().find(|entry| entry.is_for(strategy, retry))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::matrix::cell::Cell;
    use crate::matrix::faults;

    #[test]
    fn every_cell_has_one_entry_with_a_short_reason() {
        for incident in Incident::ALL {
            let entries = &ENTRIES.as_ref().unwrap()[&incident];
            for (info, retry) in domain::strategy::ALL.iter().flat_map(|info| [(info, false), (info, true)]) {
                let count = entries.iter().filter(|entry| entry.is_for(info.name, retry)).count();
                let cell = Cell::new(faults::find(incident.name()).unwrap(), info.name.into(), None).with_retry(retry);
                let applies = cell.trial().unwrap().is_some();
                assert_eq!(cell.fault.concerns(info), applies, "{cell:?}");
                assert_eq!(count, usize::from(applies), "{incident:?} under {}, retry {retry}", info.name);
            }
            for entry in entries {
                assert!(entry.why.split_whitespace().count() <= MAX_WORDS, "{}", entry.why);
            }
        }
    }
}
