//! The result of testing one lock against one failure (a cell of the failure matrix): the measured numbers, and whether
//! the lock withstands the failure. The command line and the web UI share these types. This module runs nothing.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::judge::{Finding, Verdict};
use crate::outcome::Summary;

/// Whether a lock, together with the sink's check on writes (the guard), withstands a failure. This decides
/// `--require`, and is `measured` in JSON. People are shown [`Figures::summary`] instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Coverage {
    /// Every scheduled firing of the job took effect exactly once.
    Covered,
    /// A firing of the job took effect twice, did not take effect at all, or took effect under an outdated grant. If
    /// there is no guard, overlapping critical sections also count as not covered.
    NotCovered,
    /// The failure cannot happen to this strategy.
    NotApplicable,
    /// The run proves nothing: it did not meet a precondition, or the order of two events is unknown.
    Inconclusive,
}

impl Coverage {
    pub fn is_conclusive(self) -> bool {
        matches!(self, Coverage::Covered | Coverage::NotCovered)
    }

    pub fn name(self) -> &'static str {
        match self {
            Coverage::Covered => "covered",
            Coverage::NotCovered => "not covered",
            Coverage::NotApplicable => "n/a",
            Coverage::Inconclusive => "inconclusive",
        }
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// A time limit on a lock's protection against a failure. It is given in multiples of the lease, because the lease
/// length is configurable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Limit {
    /// The lock withstands a fault that lasts up to this many lease durations.
    UpToLeases(u64),
    /// Another replica can take over the lock only after this many lease durations.
    AfterLeases(u64),
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (word, leases) = match self {
            Limit::UpToLeases(leases) => ("up to", leases),
            Limit::AfterLeases(leases) => ("after", leases),
        };
        write!(f, "{word} {leases} {}", if *leases == 1 { "lease" } else { "leases" })
    }
}

/// The figures measured in the run of one matrix cell.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Figures {
    /// How the run's ticks were paid. `None` if no tick has an outcome.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<Summary>,
    /// The number of pairs of attempts that were in their critical sections at the same time.
    pub overlaps: usize,
    /// The highest number of accepted effects for a single slot.
    pub effects_per_slot: u32,
    /// The number of stale writes: those that were accepted although a replica had already received a newer grant.
    pub stale_effects: usize,
    /// The longest time from a fault on the holder until another replica got the lock. `None` if nobody took over.
    pub takeover_ms: Option<u64>,
    /// Slots without an accepted effect.
    pub missed_slots: usize,
    /// Possible overlaps and stale effects that the log can neither confirm nor rule out.
    pub undecided: usize,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<Limit>,
    /// The id of the stored run in which the fault lasted longer than the lock can tolerate (see [`Limit`]).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit_run: Option<String>,
    /// Failures of the adapter program during the run, if the lock is user-supplied.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub adapter_failures: Vec<String>,
    /// Set if a user-supplied lock does not cover the fault. Describes the consequences and suggests a fix.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<Advice>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Advice {
    pub cost: String,
    pub remedy: String,
    /// `None` if there is no built-in strategy to compare with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap: Option<Gap>,
}

/// Whether an own lock shares a gap with the built-in strategy of its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Gap {
    EveryLockOfThisKind,
    OnlyThisLock,
}

impl Gap {
    pub fn name(self) -> &'static str {
        match self {
            Gap::EveryLockOfThisKind => "every lock of this kind",
            Gap::OnlyThisLock => "only this lock",
        }
    }

    pub fn sentence(self) -> &'static str {
        match self {
            Gap::EveryLockOfThisKind => "Every lock of this kind has this gap, so it is not a bug in yours.",
            Gap::OnlyThisLock => "Only this lock has this gap: the built-in strategy of its kind withstands the fault.",
        }
    }
}

impl Figures {
    pub fn of(verdict: &Verdict) -> Figures {
        let certain = |findings: &[Finding]| findings.iter().filter(|finding| finding.certain).count();
        let (overlaps, stale_effects) = (certain(&verdict.overlaps), certain(&verdict.stale_effects));
        Figures {
            summary: verdict.summary(),
            overlaps,
            effects_per_slot: verdict.most_effects(),
            stale_effects,
            takeover_ms: verdict.takeover_with_skips_ms.iter().flatten().max().copied(),
            missed_slots: verdict.missed_slots.len(),
            undecided: verdict.overlaps.len() + verdict.stale_effects.len() - overlaps - stale_effects,
            ..Figures::default()
        }
    }

    /// Decides whether the lock withstood the failure. Overlapping critical sections count against it only if no guard
    /// checks the writes. With a guard, only the accepted writes matter.
    pub fn coverage(&self, is_guarded: bool) -> Coverage {
        let has_harm = self.effects_per_slot > 1 || self.stale_effects > 0 || self.missed_slots > 0;
        if has_harm || (!is_guarded && self.overlaps > 0) {
            Coverage::NotCovered
        } else if self.undecided > 0 {
            Coverage::Inconclusive
        } else {
            Coverage::Covered
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one_effect() -> Figures {
        Figures { effects_per_slot: 1, ..Figures::default() }
    }

    #[test]
    fn second_stale_and_missing_effects_are_not_covered() {
        assert_eq!(one_effect().coverage(false), Coverage::Covered);
        for figures in [
            Figures { effects_per_slot: 2, ..one_effect() },
            Figures { stale_effects: 1, ..one_effect() },
            Figures { missed_slots: 1, ..one_effect() },
        ] {
            assert_eq!(figures.coverage(true), Coverage::NotCovered, "{figures:?}");
        }
    }

    #[test]
    fn figures_without_a_limit_keep_their_stored_form() {
        let text = r#"{"overlaps":0,"effects_per_slot":1,"stale_effects":0,"takeover_ms":null,"missed_slots":0,"undecided":0}"#;
        assert_eq!(serde_json::from_str::<Figures>(text).unwrap(), one_effect());
        assert_eq!(serde_json::to_string(&one_effect()).unwrap(), text);
        let limited = Figures { limit: Some(Limit::UpToLeases(3)), ..one_effect() };
        let value = serde_json::to_value(&limited).unwrap();
        assert_eq!(value["limit"], serde_json::json!({ "up-to-leases": 3 }));
        assert_eq!(serde_json::from_value::<Figures>(value).unwrap(), limited);
    }

    #[test]
    fn limits_are_shown_in_leases() {
        assert_eq!(Limit::UpToLeases(3).to_string(), "up to 3 leases");
        assert_eq!(Limit::AfterLeases(1).to_string(), "after 1 lease");
    }

    #[test]
    fn overlap_is_harmless_only_with_a_guard() {
        let figures = Figures { overlaps: 1, ..one_effect() };
        assert_eq!(figures.coverage(false), Coverage::NotCovered);
        assert_eq!(figures.coverage(true), Coverage::Covered);
    }

    #[test]
    fn undecided_findings_are_inconclusive_unless_there_is_certain_harm() {
        assert_eq!(Figures { undecided: 1, ..one_effect() }.coverage(true), Coverage::Inconclusive);
        assert_eq!(Figures { undecided: 1, missed_slots: 1, ..one_effect() }.coverage(true), Coverage::NotCovered);
    }
}
