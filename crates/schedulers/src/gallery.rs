//! The recorded results of the gallery's applications. `aegis app gallery` writes them, and `/systems` shows them.

use std::collections::{BTreeMap, BTreeSet};

use locks::application::Trial;
use serde::{Deserialize, Serialize};

use crate::verdict::{Verdict, Word};

/// The results of each application, by its name.
pub type Gallery = BTreeMap<String, Results>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Results {
    /// The day of the last measurement.
    pub date: String,
    /// The verdicts that each fault has had. There are several if the result varies.
    pub verdicts: BTreeMap<Trial, BTreeSet<String>>,
}

impl Results {
    pub fn add(&mut self, trial: Trial, verdict: &Verdict) {
        if !verdict.has(Word::NotApplicable) {
            self.verdicts.entry(trial).or_default().insert(verdict.summary());
        }
    }

    /// Adds the verdicts of earlier tests. Two tests in a row often miss that a result varies.
    pub fn keep(&mut self, earlier: Results) {
        for (trial, verdicts) in earlier.verdicts {
            self.verdicts.entry(trial).or_default().extend(verdicts);
        }
    }

    /// Each result with the names of the faults that led to it, in the order of the faults.
    pub fn by_result(&self) -> Vec<(String, Vec<&'static str>)> {
        let mut groups: Vec<(String, Vec<&str>)> = Vec::new();
        for (trial, verdicts) in &self.verdicts {
            let all = Vec::from_iter(verdicts.iter().map(String::as_str)).join(" / ");
            let result = if verdicts.len() > 1 { format!("varies ({all})") } else { all };
            match groups.iter_mut().find(|(other, _)| *other == result) {
                Some((_, names)) => names.push(trial.name()),
                None => groups.push((result, vec![trial.name()])),
            }
        }
        groups
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_that_differs_between_runs_says_so() {
        let mut results = Results::default();
        let runs = [(Trial::Healthy, Word::Once), (Trial::Pause, Word::Once), (Trial::Pause, Word::Twice)];
        for (trial, word) in runs.into_iter().chain([(Trial::Cut, Word::Once), (Trial::Failover, Word::NotApplicable)])
        {
            results.add(trial, &Verdict { words: [word].into(), ..Verdict::default() });
        }
        let expected =
            [("once".to_owned(), vec!["healthy", "cut"]), ("varies (once / twice)".to_owned(), vec!["pause"])];
        assert_eq!(results.by_result(), expected);
    }

    #[test]
    fn a_result_of_an_earlier_test_is_kept() {
        let of = |date: &str, verdict: &str| Results {
            date: date.to_owned(),
            verdicts: [(Trial::Cut, [verdict.to_owned()].into())].into(),
        };
        let mut results = of("2027-01-02", "once");
        results.keep(of("2027-01-01", "twice"));
        assert_eq!(results.by_result(), [("varies (once / twice)".to_owned(), vec!["cut"])]);
        assert_eq!(results.date, "2027-01-02");
    }
}
