//! The recorded results of applications. `/systems` shows those of `aegis app gallery`, and the lesson's last page those
//! of `aegis app recipes`.
//!
//! A result is stored with the version of the rules that judged it, so that only outdated results are measured again.

pub mod excerpt;

use std::collections::BTreeMap;

use domain::application::{Profile, Trial};
use serde::{Deserialize, Serialize};

use crate::history::History;
use crate::verdict::{AppVerdict, FindingKind};
use crate::version::{self, RULES};

/// The tag of a recorded run of the gallery.
pub const TAG: &str = "gallery";

/// The results of each application, by its name.
pub type Gallery = BTreeMap<String, GalleryResults>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GalleryResults {
    /// The SHA-256 of the files that were measured. Only recipes have one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
    pub faults: BTreeMap<Trial, RecordedVerdict>,
}

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedVerdict {
    /// The version of the rules that played and judged the run.
    pub rules: u32,
    pub date: String,
    /// Has the counts of ticks and strikes, but neither each tick nor the requests around an unexplained harm.
    pub verdict: AppVerdict,
}

impl RecordedVerdict {
    pub fn new(verdict: &AppVerdict, date: String) -> RecordedVerdict {
        let mut verdict = AppVerdict { ticks: Vec::new(), ..verdict.clone() };
        if let Some(requests) = verdict.evidence.take_if(|_| verdict.first_cause.is_none()) {
            verdict.sentences.retain(|sentence| *sentence != requests);
        }
        RecordedVerdict { rules: RULES, date, verdict }
    }

    /// Judges a result of older rules again from the `history` of its recorded run. If that gives another outcome, the
    /// result becomes inconclusive, so that it is measured again.
    pub fn judge_again(&mut self, history: &History) {
        if self.rules == RULES || self.is_outdated(history.trial, &history.profile) {
            return;
        }
        let mut verdict = AppVerdict::of(history);
        if verdict.label() != self.verdict.label() {
            verdict = AppVerdict::inconclusive("Today's rules give the recorded run another outcome.");
        } else if !verdict.causes.is_superset(&self.verdict.causes) {
            // The requests that showed a cause may have been cut from the run.
            return;
        }
        *self = RecordedVerdict::new(&verdict, self.date.clone());
    }

    pub fn is_outdated(&self, trial: Trial, profile: &Profile) -> bool {
        !(version::of_fault(trial, profile)..=RULES).contains(&self.rules)
    }
}

impl GalleryResults {
    pub fn get(&self, trial: Trial) -> Option<RecordedVerdict> {
        self.faults.get(&trial).cloned()
    }

    /// Forgets all results, unless they were measured with the files that have this digest.
    pub fn keep_only(&mut self, digest: Option<String>) {
        if self.digest != digest {
            *self = GalleryResults { digest, faults: BTreeMap::new() };
        }
    }

    /// Whether today's rules have given this fault a conclusive result.
    pub fn has_current_result(&self, trial: Trial, profile: &Profile) -> bool {
        self.faults.get(&trial).is_some_and(|recorded| {
            !recorded.is_outdated(trial, profile) && !recorded.verdict.has(FindingKind::Inconclusive)
        })
    }

    /// Replaces the fault's result, but never a settled one by an inconclusive one. Returns whether it did.
    pub fn record(&mut self, trial: Trial, profile: &Profile, recorded: RecordedVerdict) -> bool {
        if recorded.verdict.has(FindingKind::Inconclusive) && self.has_current_result(trial, profile) {
            return false;
        }
        self.faults.insert(trial, recorded);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{PROFILE, UNALIGNED};

    fn fresh(word: FindingKind) -> RecordedVerdict {
        RecordedVerdict::new(&AppVerdict { kinds: [word].into(), ..AppVerdict::default() }, "2027-01-01".to_owned())
    }

    #[test]
    fn new_rules_outdate_only_the_faults_that_they_concern() {
        let older = RecordedVerdict { rules: 2, ..fresh(FindingKind::Once) };
        assert!(older.is_outdated(Trial::Race, &PROFILE) && older.is_outdated(Trial::Cut, &UNALIGNED));
        assert!(!older.is_outdated(Trial::Cut, &PROFILE));
        assert!(Trial::every().all(|trial| !fresh(FindingKind::Once).is_outdated(trial, &UNALIGNED)));
    }

    #[test]
    fn results_of_other_files_are_forgotten() {
        let mut results =
            GalleryResults { digest: Some("a".to_owned()), faults: [(Trial::Cut, fresh(FindingKind::Once))].into() };
        results.keep_only(Some("a".to_owned()));
        assert!(results.has_current_result(Trial::Cut, &PROFILE));
        results.keep_only(Some("b".to_owned()));
        assert_eq!(results, GalleryResults { digest: Some("b".to_owned()), ..GalleryResults::default() });
    }

    #[test]
    fn a_result_is_current_only_if_it_is_conclusive_and_of_the_current_rules() {
        let mut results = GalleryResults::default();
        for open in [fresh(FindingKind::Inconclusive), RecordedVerdict { rules: 1, ..fresh(FindingKind::Twice) }] {
            assert!(results.record(Trial::Cut, &PROFILE, open));
            assert!(!results.has_current_result(Trial::Cut, &PROFILE));
        }
        results.record(Trial::Cut, &PROFILE, fresh(FindingKind::Once));
        assert!(!results.record(Trial::Cut, &PROFILE, fresh(FindingKind::Inconclusive)));
        assert_eq!(
            results,
            GalleryResults { faults: [(Trial::Cut, fresh(FindingKind::Once))].into(), ..GalleryResults::default() }
        );
    }
}
