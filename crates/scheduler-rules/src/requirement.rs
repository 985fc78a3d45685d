//! Decides which results of a test count, and whether the job has passed. The exit code, JUnit and the first line of each
//! report follow from this.
//!
//! By default, a job must survive what any job should, and come to no harm that does not end. A promise adds the other
//! faults, except those that lose the store's writes. A list of required faults replaces both.

use std::collections::BTreeMap;

use domain::application::{JobPromise, ReportSection, Trial};

use crate::verdict::{AppRunResult, AppVerdict, FindingKind};
use crate::wording::join_with_and;

const UNKNOWN_ITEMS: &str = "Aegis could not judge whether a tick was complete";

#[derive(Clone, Copy, Debug)]
pub enum Requirement<'a> {
    Default,
    Promise(JobPromise),
    Faults(&'a [Trial]),
}

/// What one result means for the test. The worst come last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    Passed,
    /// The fault does not apply, or its bad result does not count.
    NotCounted,
    Inconclusive,
    Failed,
}

/// What all results come to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conclusion {
    /// Never [`Standing::NotCounted`].
    pub standing: Standing,
    /// Begins with PASSED, FAILED or INCONCLUSIVE, and quotes nothing of the application.
    pub text: String,
}

impl<'a> Requirement<'a> {
    pub fn new(promise: Option<JobPromise>, required: &'a [Trial]) -> Requirement<'a> {
        match promise {
            _ if !required.is_empty() => Requirement::Faults(required),
            Some(promise) => Requirement::Promise(promise),
            None => Requirement::Default,
        }
    }

    /// Where a report lists this result.
    pub fn section(self, trial: Trial, verdict: Option<&AppVerdict>) -> ReportSection {
        match verdict.map_or(trial.section(), |verdict| verdict.section(trial)) {
            ReportSection::Store if self.sets_apart(trial) => ReportSection::LostWrites,
            section => section,
        }
    }

    fn sets_apart(self, trial: Trial) -> bool {
        matches!(self, Requirement::Promise(_)) && trial.loses_data()
    }

    pub fn standing(self, trial: Trial, verdict: &AppVerdict) -> Standing {
        let has_failed = match self {
            // A required fault that does not apply was not tested, so it fails too.
            Requirement::Faults(required) => {
                required.contains(&trial) && (has_finding(verdict) || verdict.has(FindingKind::NotApplicable))
            }
            Requirement::Default | Requirement::Promise(_) => fails_default(trial, verdict),
        };
        if has_failed {
            return Standing::Failed;
        }

        match (self, verdict.result()) {
            (_, AppRunResult::NotApplicable) => Standing::NotCounted,
            (Requirement::Promise(promise), _) if !self.sets_apart(trial) => against(promise, verdict),
            (_, AppRunResult::Inconclusive) if !self.sets_apart(trial) => Standing::Inconclusive,
            _ if verdict.is_good() && !has_finding(verdict) => Standing::Passed,
            _ => Standing::NotCounted,
        }
    }

    pub fn conclusion(self, verdicts: &BTreeMap<Trial, AppVerdict>) -> Conclusion {
        let results = Results { requirement: self, verdicts };
        let worst = verdicts.iter().map(|(trial, verdict)| self.standing(*trial, verdict)).max();
        let (standing, word) = match worst {
            Some(Standing::Failed) => (Standing::Failed, "FAILED"),
            Some(Standing::Inconclusive) => (Standing::Inconclusive, "INCONCLUSIVE"),
            _ if !verdicts.values().any(AppVerdict::is_measured) => {
                let text = "INCONCLUSIVE: No fault was tried.".to_owned();
                return Conclusion { standing: Standing::Inconclusive, text };
            }
            _ => (Standing::Passed, "PASSED"),
        };

        let mut sentences = match self {
            Requirement::Default => results.of_default(standing),
            Requirement::Promise(promise) => results.of_promise(promise),
            Requirement::Faults(required) => results.of_required(required),
        };
        if verdicts.values().any(|verdict| verdict.has_unknown_items) {
            sentences.push(format!("{UNKNOWN_ITEMS}."));
        }
        let without_result = results.names(|trial, verdict| {
            let is_open = verdict.has(FindingKind::Inconclusive) || verdict.is_partly_tried;
            is_open && self.standing(trial, verdict) == Standing::Inconclusive
        });
        if let Some(names) = without_result.filter(|_| standing == Standing::Inconclusive) {
            sentences.push(format!("There is no full result for {names}."));
        }

        Conclusion { standing, text: format!("{word}: {}", sentences.join(" ")) }
    }
}

fn has_finding(verdict: &AppVerdict) -> bool {
    matches!(verdict.result(), AppRunResult::Failed(_)) || verdict.owner_is_process_id.is_some()
}

fn fails_default(trial: Trial, verdict: &AppVerdict) -> bool {
    has_finding(verdict) && matches!(verdict.section(trial), ReportSection::Everyday | ReportSection::Lasting)
}

/// Looks at every finding, because a run's worst outcome may be one that the promise allows. An overlap breaks none.
fn against(promise: JobPromise, verdict: &AppVerdict) -> Standing {
    let has_repeat = verdict.has(FindingKind::Twice) || verdict.repeated_during_start;
    let has_miss = verdict.has(FindingKind::Stopped) || FindingKind::MISSES.iter().any(|kind| verdict.has(*kind));
    if (has_repeat && !promise.allows_repeats()) || (has_miss && !promise.allows_misses()) {
        return Standing::Failed;
    }

    let may_hide_misses = verdict.has_unknown_items && !promise.allows_misses();
    if verdict.has(FindingKind::Inconclusive) || verdict.is_partly_tried || may_hide_misses {
        return Standing::Inconclusive;
    }
    Standing::Passed
}

struct Results<'a> {
    requirement: Requirement<'a>,
    verdicts: &'a BTreeMap<Trial, AppVerdict>,
}

impl Results<'_> {
    /// `None` if no result matches.
    fn names(&self, matches: impl Fn(Trial, &AppVerdict) -> bool) -> Option<String> {
        let found = self.verdicts.iter().filter(|(trial, verdict)| matches(**trial, verdict));
        Some(join_with_and(found.map(|(trial, _)| trial.name()))).filter(|names| !names.is_empty())
    }

    fn count(&self, matches: impl Fn(Trial, &AppVerdict) -> bool) -> usize {
        self.verdicts.iter().filter(|(trial, verdict)| matches(**trial, verdict)).count()
    }

    /// The failures that count for every job.
    fn default_failures(&self) -> Vec<String> {
        let failed_in = |section| {
            self.names(|trial, verdict| {
                !verdict.is_good() && verdict.is_measured() && verdict.section(trial) == section
            })
        };

        let mut sentences = Vec::new();
        if let Some(names) = failed_in(ReportSection::Everyday) {
            sentences.push(format!("The job did not survive {names}, although any job should."));
        }
        if let Some(names) = failed_in(ReportSection::Lasting) {
            sentences.push(format!("The harm did not end under {names}."));
        }
        sentences.extend(self.owner_failure());
        sentences
    }

    fn owner_failure(&self) -> Option<String> {
        let has_finding = self.verdicts.values().any(|verdict| verdict.owner_is_process_id.is_some());
        has_finding.then(|| "The job's lock will not work in pods.".to_owned())
    }

    fn of_default(&self, standing: Standing) -> Vec<String> {
        if standing == Standing::Failed {
            return self.default_failures();
        }

        let measured = self.count(|_, verdict| verdict.is_measured());
        vec![match self.names(|_, verdict| has_finding(verdict)) {
            None if measured == 0 => "Nothing was measured.".to_owned(),
            None => format!("The job survived {}.", all_runs(measured)),
            Some(names) => format!(
                "Nothing failed that any job should survive. The harm under {names} does not count without a `promise` \
                 in aegis.toml."
            ),
        }]
    }

    fn of_promise(&self, promise: JobPromise) -> Vec<String> {
        let counts =
            |trial: Trial, verdict: &AppVerdict| !trial.loses_data() && !verdict.has(FindingKind::NotApplicable);
        let with =
            |standing| self.names(|trial, verdict| counts(trial, verdict) && against(promise, verdict) == standing);

        let outcome = match (with(Standing::Failed), with(Standing::Inconclusive), self.count(counts)) {
            (Some(names), ..) => format!("was broken under {names}"),
            (None, Some(_), _) => "was not broken, but this test does not show that it holds".to_owned(),
            (None, None, 0) => "was not tested".to_owned(),
            (None, None, count) => format!("held in {}", all_runs(count)),
        };
        [vec![format!("The promise {} {outcome}.", promise.name())], self.default_failures()].concat()
    }

    fn of_required(&self, required: &[Trial]) -> Vec<String> {
        let failed = |trial, verdict: &AppVerdict| self.requirement.standing(trial, verdict) == Standing::Failed;
        let mut sentences = Vec::new();
        if let Some(names) = self.names(|trial, verdict| failed(trial, verdict) && verdict.is_measured()) {
            sentences.push(format!("The job must survive {names}, but did not."));
            sentences.extend(self.owner_failure());
        }
        if let Some(names) = self.names(|trial, verdict| failed(trial, verdict) && !verdict.is_measured()) {
            sentences.push(format!("--require names {names}, which cannot be tried on this application."));
        }
        if !sentences.is_empty() {
            return sentences;
        }

        let survived = self.names(|trial, verdict| required.contains(&trial) && verdict.is_good());
        Vec::from_iter(survived.map(|names| format!("The job survived {names}, as required.")))
    }
}

fn all_runs(count: usize) -> String {
    match count {
        1 => "its one run".to_owned(),
        2 => "both runs".to_owned(),
        _ => format!("all {count} runs"),
    }
}
