//! Which results count.

use domain::application::JobPromise::{self, AtLeastOnce, AtMostOnce, ExactlyOnce};
use domain::application::ReportSection;

use super::*;
use crate::requirement::Standing::{self, Failed, Inconclusive, NotCounted, Passed};
use crate::verdict::FindingKind::{self, Gone, Lost, Once, Overlap, Stopped, Twice};

fn with(kinds: &[FindingKind]) -> AppVerdict {
    AppVerdict { kinds: kinds.iter().copied().collect(), ..AppVerdict::default() }
}

/// Without a promise, and then with exactly-once, at-least-once and at-most-once.
fn standings(trial: Trial, verdict: &AppVerdict) -> [Standing; 4] {
    let promises: [Option<JobPromise>; 4] = [None, Some(ExactlyOnce), Some(AtLeastOnce), Some(AtMostOnce)];
    promises.map(|promise| Requirement::new(promise, &[]).standing(trial, verdict))
}

#[test]
fn a_promise_only_adds_to_the_default() {
    for (trial, kinds, expected) in [
        (Trial::Race, &[Twice][..], [Failed; 4]),
        (Trial::RollingRestart, &[Lost], [Failed; 4]),
        (Trial::Cut, &[Stopped], [Failed; 4]),
        (Trial::KillInJob, &[Gone], [Failed; 4]),
        (Trial::StoreEmptied, &[Stopped], [Failed; 4]),
        (Trial::Pause, &[Once], [Passed; 4]),
        (Trial::Pause, &[Twice], [NotCounted, Failed, Passed, Failed]),
        (Trial::Pause, &[Lost], [NotCounted, Failed, Failed, Passed]),
        (Trial::Pause, &[Twice, Lost], [NotCounted, Failed, Failed, Failed]),
        (Trial::LongJob, &[Overlap], [NotCounted, Passed, Passed, Passed]),
        (Trial::Failover, &[Twice, Lost], [NotCounted; 4]),
        (Trial::Pause, &[FindingKind::Inconclusive], [Inconclusive; 4]),
    ] {
        assert_eq!(standings(trial, &with(kinds)), expected, "{kinds:?} under {trial:?}");
    }
}

#[test]
fn a_promise_does_not_hold_on_what_was_not_seen() {
    let unknown_items = AppVerdict { has_unknown_items: true, ..with(&[Once]) };
    assert_eq!(standings(Trial::Pause, &unknown_items), [Passed, Inconclusive, Inconclusive, Passed]);

    let missed_strike = AppVerdict { is_partly_tried: true, ..with(&[Lost]) };
    assert_eq!(standings(Trial::Pause, &missed_strike), [NotCounted, Failed, Failed, Inconclusive]);
}

#[test]
fn an_owner_that_is_the_process_id_fails_a_good_run() {
    let verdict = named(Trial::Healthy, &[]).app_problem(AppProblem::OwnerIsProcessId, "A sent its id.").verdict();
    assert_eq!(standings(Trial::Healthy, &verdict), [Failed; 4]);
    assert_report_has(Trial::Healthy, verdict, &["paid once (but", "will not work in pods", "A sent its id."]);
}

#[test]
fn required_faults_override_the_default_and_the_promise() {
    let requirement = Requirement::new(Some(ExactlyOnce), &[Trial::Failover]);
    assert_eq!(requirement.standing(Trial::Race, &with(&[Twice])), NotCounted);
    assert_eq!(requirement.standing(Trial::Failover, &with(&[Twice])), Failed);
    assert_eq!(requirement.standing(Trial::Failover, &with(&[FindingKind::NotApplicable])), Failed);
}

#[test]
fn the_conclusion_says_whether_the_promise_held() {
    let verdicts =
        [(Trial::Race, with(&[Once])), (Trial::Pause, with(&[Twice])), (Trial::Failover, with(&[Lost]))].into();
    let text = |promise| Requirement::Promise(promise).conclusion(&verdicts).text;
    assert_eq!(text(AtLeastOnce), "PASSED: The promise at-least-once held in both runs.");
    assert_eq!(text(AtMostOnce), "FAILED: The promise at-most-once was broken under pause.");

    let section = Requirement::Promise(AtLeastOnce).section(Trial::Failover, verdicts.get(&Trial::Failover));
    assert_eq!(section, ReportSection::LostWrites);
}
