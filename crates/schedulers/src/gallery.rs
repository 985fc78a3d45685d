//! The recorded results of the gallery's applications. `aegis app gallery` writes them, and `/systems` shows them.

pub mod excerpt;

use std::collections::{BTreeMap, BTreeSet};

use locks::application::Trial;
use locks::outcome::{Summary, TickNote, TickOutcome};
use serde::de::IntoDeserializer;
use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize, Serialize};

use crate::verdict::{RULES, Verdict, Word};

/// The tag of a recorded run of the gallery.
pub const TAG: &str = "gallery";

/// The results of each application, by its name.
pub type Gallery = BTreeMap<String, Results>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Results {
    /// The day on which `verdicts` were measured.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub date: String,
    /// Verdicts in the words of `--json`, as the recipes have them, and the gallery before its rules had a version.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub verdicts: BTreeMap<Trial, BTreeSet<String>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub faults: BTreeMap<Trial, Recorded>,
}

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recorded {
    /// The version of the rules that played and judged the run.
    pub rules: u32,
    pub date: String,
    /// Has the counts of ticks and strikes, but not each tick.
    pub verdict: Verdict,
}

impl Recorded {
    pub fn new(verdict: &Verdict, date: String) -> Recorded {
        Recorded { rules: RULES, date, verdict: Verdict { ticks: Vec::new(), ..verdict.clone() } }
    }

    pub fn is_outdated(&self) -> bool {
        self.rules != RULES
    }
}

impl Results {
    /// The latest result of a fault. Of several verdicts in words, the worst counts.
    pub fn get(&self, trial: Trial) -> Option<Recorded> {
        self.faults.get(&trial).cloned().or_else(|| {
            let verdicts = self.verdicts.get(&trial)?.iter().filter_map(|words| from_words(trial, words));
            let harm = |verdict: &Verdict| verdict.outcome.as_ref().map(|all| (all.outcome, all.notes.len()));
            Some(Recorded { rules: 0, date: self.date.clone(), verdict: verdicts.max_by_key(harm)? })
        })
    }

    /// Whether today's rules have given this fault a conclusive result.
    pub fn is_settled(&self, trial: Trial) -> bool {
        self.faults.get(&trial).is_some_and(|one| !one.is_outdated() && !one.verdict.has(Word::Inconclusive))
    }

    /// Replaces the fault's result, but never a settled one by an inconclusive one. Returns whether it did.
    pub fn record(&mut self, trial: Trial, recorded: Recorded) -> bool {
        if recorded.verdict.has(Word::Inconclusive) && self.is_settled(trial) {
            return false;
        }
        self.faults.insert(trial, recorded);
        self.verdicts.remove(&trial);
        if self.verdicts.is_empty() {
            self.date.clear();
        }
        true
    }
}

/// Reads a verdict such as "twice, skipped", which has no counts.
fn from_words(trial: Trial, text: &str) -> Option<Verdict> {
    let word = |name: StrDeserializer<Error>| Word::deserialize(name).ok();
    let words: BTreeSet<Word> = text.split(", ").filter_map(|name| word(name.into_deserializer())).collect();
    let outcome = |word: &Word| match word {
        Word::Stopped => TickOutcome::Stopped,
        Word::Twice => TickOutcome::Twice,
        Word::Lost => TickOutcome::Never,
        Word::Skipped if !trial.strikes_one_tick() => TickOutcome::Never,
        Word::Late => TickOutcome::Late,
        _ => TickOutcome::Once,
    };
    let note = |word: &Word| match word {
        Word::Skipped | Word::Gap => Some(TickNote::TicksSkipped),
        Word::Overlap if trial == Trial::LongJob => Some(TickNote::TicksOverlap),
        Word::Overlap => Some(TickNote::BothRan),
        _ => None,
    };
    let notes = words.iter().filter_map(note).collect();
    let summary = Summary { outcome: words.iter().map(outcome).max()?, notes, count: 1, ticks: 1 };
    Some(Verdict { outcome: Some(summary), words, ..Verdict::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn in_words(verdicts: &[&str]) -> Results {
        let verdicts = [(Trial::Cut, verdicts.iter().map(|text| (*text).to_owned()).collect())].into();
        Results { date: "2026-12-28".to_owned(), verdicts, ..Results::default() }
    }

    fn fresh(word: Word) -> Recorded {
        Recorded::new(&Verdict { words: [word].into(), ..Verdict::default() }, "2027-01-01".to_owned())
    }

    #[test]
    fn verdicts_in_words_are_outdated_and_show_their_worst() {
        let cases = [
            (["gap", "once"], "paid once (ticks skipped)"),
            (["stopped", "twice"], "stopped"),
            (["late", "overlap, late"], "paid late (both ran)"),
        ];
        for (verdicts, label) in cases {
            let recorded = in_words(&verdicts).get(Trial::Cut).unwrap();
            assert!(recorded.is_outdated());
            assert_eq!(recorded.verdict.label(), label);
        }
    }

    #[test]
    fn only_a_conclusive_result_of_todays_rules_settles_a_fault() {
        let mut results = in_words(&["twice"]);
        for open in [fresh(Word::Inconclusive), Recorded { rules: RULES - 1, ..fresh(Word::Twice) }] {
            assert!(results.record(Trial::Cut, open));
            assert!(!results.is_settled(Trial::Cut));
        }
        results.record(Trial::Cut, fresh(Word::Once));
        assert!(!results.record(Trial::Cut, fresh(Word::Inconclusive)));
        assert_eq!(results, Results { faults: [(Trial::Cut, fresh(Word::Once))].into(), ..Results::default() });
    }
}
